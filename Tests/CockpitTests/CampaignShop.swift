// A test fixture that adds a campaign store to a `TestShop`'s cockpit (rfmd's web dashboard and query API).
import Analysis
import Foundation
import HTTPServer
import History
import Intake
import Testing

@testable import Cockpit
@testable import Reporting

struct CampaignShop {
    let cockpit: Cockpit
    let recorder: CampaignRecorder

    init(
        _ shop: TestShop, path: String = Database.inMemory, _ settings: CampaignSettings = CampaignSettings(),
        senderStatus: String? = nil, now: Int64? = nil, identity: IdentityPolicy? = nil
    ) throws {
        recorder = try CampaignRecorder(path, settings) { Issue.record("\($0)") }
        var options = shop.cockpit.options
        options.identity = identity
        if let now { options.now = { now } }
        if let senderStatus { options.senderStatus = { .success(senderStatus) } }
        cockpit = Cockpit(shop.cockpit.shards, options, campaignRecorder: recorder)
    }

    static func time(daysAgo: Int64) -> Int64 { TestShop.now - daysAgo * TestShop.day }

    static func member(_ customer: String, _ arm: String, daysAgo: Int64) -> CampaignMember {
        CampaignMember(customer: Array(customer.utf8), arm: arm, rung: "top", enteredAt: time(daysAgo: daysAgo))
    }

    /// Returns the event for a customer who enters `win_back`, a playbook (automated campaign) with a 30-day
    /// measurement window. `arm` is the customer's group in the experiment.
    static func entry(_ customer: String, _ arm: String = "action", daysAgo: Int64, phase: String = "p1") -> TrialEvent
    {
        let campaign = CampaignRecord(
            name: "win_back", kind: .playbook, phase: phase, window: 30 * TestShop.day,
            shares: ["action": 0.5, "holdout": 0.5])
        return .entered(campaign, member(customer, arm, daysAgo: daysAgo))
    }

    static func feedback(_ campaign: String, _ customer: String, _ mark: CampaignMark?, daysAgo: Int64) -> TrialEvent {
        .feedback(
            campaign: campaign, member(customer, mark == nil ? "holdout" : "action", daysAgo: daysAgo), mark: mark,
            joins: mark == nil || mark == .sent)
    }

    func record(_ events: TrialEvent...) throws { try recorder.record(events, offsets: [0: 7], of: "trials") }

    func campaign(_ name: String = "win_back") throws -> Campaign {
        try #require(try cockpit.campaigns().first { $0.name == name })
    }

    /// Sends a request such as "GET /v1/campaigns".
    func send(_ line: String, _ parameters: [String: String] = [:], body: String = "") -> (status: UInt32, text: String)
    {
        let parts = line.split(separator: " ", maxSplits: 1)
        var request = HTTPRequest(String(parts[1]), parameters, post: Array(body.utf8))
        request.method = String(parts[0])
        let response = cockpit.handle(request)
        var bytes: [UInt8] = []
        if case .whole(let whole) = response.body { bytes = whole }
        if case .parts(let next) = response.body { while case .bytes(let part) = next() { bytes += part } }
        return (response.status, String(decoding: bytes, as: UTF8.self))
    }

    func listed() throws -> [TestShop.JSON] {
        let text = send("GET /v1/campaigns").text
        return try #require(try JSONSerialization.jsonObject(with: Data(text.utf8)) as? TestShop.JSON)
            .objects("campaigns")
    }
}
