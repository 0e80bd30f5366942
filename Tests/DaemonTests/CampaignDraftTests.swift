// Tests the drafts of playbooks and one-off campaigns: confirmations, labels, phases, schedules and test messages.
import Analysis
import Codec
import Foundation
import HTTPServer
import Model
import Queries
import Rules
import Synchronization
import TestSupport
import Testing

@testable import Cockpit
@testable import Daemon
@testable import Reporting

@Suite struct CampaignDraftTests {
    private let shop: EditedShop
    private let folder: TemporaryFolder
    private let confirm = #","confirm":true"#

    init() throws {
        (shop, folder) = (try EditedShop(), try TemporaryFolder())
        let recorder = try CampaignRecorder(folder.url("db").path, CampaignSettings()) { _ in }
        shop.recorder.withLock { $0 = recorder }
    }

    /// `crm` gets every change of tier, and `falls` only those to `rest`.
    private func playbook(named name: String = "p", rung: String = "top", _ settings: String) -> String {
        change("playbook", name, #"{"trigger":{"ladder":"tier","to":"\#(rung)"},\#(settings)}"#)
    }

    private func oneOff(_ name: String, at time: String, _ settings: String = #""to":"crm""#) -> String {
        change("playbook", name, #"{"trigger":{"once":"\#(time)"},\#(settings)}"#)
    }

    private func labels() throws -> [String: String] {
        let rows = try shop.send(HTTPRequest("/v1/names", [:])).rows("campaigns")
        return rows.reduce(into: [:]) { $0[$1["playbook"] as? String ?? ""] = $1["name"] as? String }
    }

    #if SLOW_TESTS
    @Test func everyEditThatExposesAHoldoutNeedsAConfirmation() throws {
        func expose(_ draft: String) throws {
            let preview = try shop.post(draft, to: "/preview")
            #expect(preview["needs_confirmation"] as? Bool == true && preview["moves_too_many"] as? Bool == false)
            #expect(preview.rows("exposed_holdouts").map { $0["events"] as? String } == ["tier"])
            let refusal = try shop.post(draft, expecting: 428)
            #expect((refusal["detail"] as? String)?.contains("'events' without 'tier'") == true)
            try shop.post(draft + confirm)
        }
        try expose(playbook(#""to":"crm","holdout":"20%""#))
        try shop.post(playbook(#""to":"crm","holdout":"30%""#))
        try expose(playbook(rung: "rest", #""to":"crm","holdout":"30%""#))
        try shop.post(change("pause", "p", "{}"))
        try expose(change("pause", "p", "null"))
        try shop.post(playbook(#""to":"falls","holdout":"30%""#))
        try expose(#""undo":\#(shop.head)"#)
        try shop.post(playbook(#""to":"falls","holdout":"30%""#))
        try expose(playbook(#""holdout":"30%","arms":[{"name":"a","to":"falls"},{"name":"b","to":"crm"}]"#))
        try expose(playbook(named: "back", #""to":"crm","holdout":"10%""#))
    }
    #endif

    @Test func aLabelBeginsNoPhaseAndOutlastsItsPlaybook() throws {
        func newPhases(_ settings: String) throws -> [String]? {
            try shop.post(playbook(settings), to: "/preview")["new_phase"] as? [String]
        }
        try shop.post(playbook(#""label":"贵宾 ${HOME}""#))
        #expect(try labels() == ["p": "贵宾 ${HOME}"])
        try shop.post(playbook(named: "q", #""label":"贵宾 ${HOME}""#), expecting: 409)
        try shop.post(playbook(named: "q", #""label":"back""#), expecting: 409)
        #expect(try newPhases(#""label":"VIP","cost":"2","wait":"1d""#) == [])
        try shop.post(change("pause", "p", "{}"))
        #expect(try newPhases(#""label":"VIP","with":{"code":"A"}"#) == ["p"])
        try shop.post(playbook(#""label":"VIP""#))
        try shop.post(change("playbook", "p", "null"))
        #expect(try labels() == ["p": "VIP"])
        try shop.post(playbook(named: "q", #""label":"VIP""#))
    }

    @Test func aCampaignCanBeChangedOnlyUntilItIsSent() throws {
        let named = #""to":"crm","with":{"label":"Sale"}"#
        try shop.post(oneOff("sale", at: "2001-01-01T00:00:00Z"), expecting: 422)
        try shop.post(oneOff("back", at: "now"), expecting: 422)
        try shop.post(oneOff("sale", at: "2099-01-01T00:00:00Z", named))
        try shop.post(oneOff("other", at: "now", named), expecting: 409)
        try shop.post(change("pause", "sale", "{}"), as: .editor)
        #expect(try labels().isEmpty)
        try shop.post(oneOff("sale", at: "2099-01-01T00:00:00Z", named))
        try shop.post(oneOff("sale", at: "now", named))
        #expect(shop.cockpit.sentCampaigns.count == 1)
        #expect(shop.version.playbooks.last?.onceTime == shop.shards.query { _ in }.latestTime)
        for time in ["now", "2099-01-01T00:00:00Z"] { try shop.post(oneOff("sale", at: time, named), expecting: 409) }
        try shop.post(#""undo":\#(shop.head)"#, expecting: 422)
        try shop.post(change("pause", "sale", "{}"))
        try shop.post(oneOff("sale", at: "now"), expecting: 409)
    }

    @Test func aCampaignWithoutANameIsNamedAfterItsLabelAndReplacesNothing() throws {
        func draft(_ label: String) -> String {
            oneOff("", at: "2099-01-01T00:00:00Z", #""to":"crm","with":{"label":"\#(label)"}"#)
                .replacing(#""name":"","#, with: "")
        }
        let name = try #require(
            try shop.post(draft("双11 sale"), to: "/preview").rows("changes").first?["name"] as? String)
        #expect(name == "11_sale-\(Digest(of: Array("双11 sale".utf8)).short)")
        try shop.post(draft("双11 sale"))
        try shop.post(oneOff(name, at: "2099-01-01T00:00:00Z", #""to":"crm","with":{"label":"Renamed"}"#))
        for label in ["双11 sale", "Renamed", "back"] { try shop.post(draft(label), expecting: 409) }
        #expect(try labels() == [name: "Renamed"])
    }

    @Test func anAudienceCannotReadAFitThatTheDaemonsLack() throws {
        try shop.rewriteFile(EditedShop.text + "warnings: [{ name: risky, severity: low, when: churn_risk > 0.9 }]\n")
        let draft = oneOff("sale", at: "now", #""to":"crm","when":"churn_risk > 0.5""#)
        let request = HTTPRequest(
            "/v1/campaigns", ["name": "sale", "to": "crm", "where": "churn_risk > 0.5"], post: [])
        let refusals = try ["/preview", ""].map { try shop.post(draft, to: $0, expecting: 422) }
        for refusal in try refusals + [shop.send(request, expecting: 422)] {
            #expect(refusal["title"] as? String == "the rule needs a fit that the daemons lack")
        }
        try shop.post(oneOff("sale", at: "now", #""to":"crm","when":"recency > 5""#))
    }

    @Test func aTestGoesToEachArmsDestinationAndPublishesNothing() throws {
        let sent = Mutex<[SampleAction]>([])
        func test(_ settings: String, failing: Bool = false) -> UInt32 {
            var options = Cockpit.Options()
            options.editor = shop
            options.sendSample = { sample throws(TextFailure) in
                if failing { throw TextFailure(text: "refused") }
                sent.withLock { $0.append(sample) }
            }
            let body = Array(#"{"revision":0,\#(playbook(named: "back", settings))}"#.utf8)
            return Cockpit(shop.shards, options).handle(HTTPRequest("/v1/edits/test", [:], post: body)).status
        }
        try shop.post(change("pause", "back", "{}"))
        #expect(test(#""to":"crm","with":{"code":"${HOME}"},"arms":[{"name":"A"},{"name":"B","to":"falls"}]"#) == 200)
        let wanted = [("crm", "A"), ("falls", "B")].map {
            SampleAction(destination: $0, playbook: "back", arm: $1, parameters: ["code": "${HOME}"])
        }
        #expect(test(#""to":"nowhere""#) == 422 && test(#""wait":"1d""#) == 422)
        #expect(test(#""to":"crm""#, failing: true) == 502)
        #expect(sent.withLock { $0 } == wanted && shop.head == 1)
    }
}
