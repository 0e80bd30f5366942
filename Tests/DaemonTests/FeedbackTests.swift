// Tests how campaign feedback such as `sent`, `opened` or `unsubscribed` is read, both directly and through the intake
// (the mapping stage). The tests use `rfmd validate`, `rfmd replay` and the daemon's `RecordApplier`.
import Codec
import Engine
import Foundation
import Model
import Rules
import Settings
import TestSupport
import Testing
import Worker

@testable import Config

@Suite struct FeedbackTests {
    private let folder: TemporaryFolder
    private static let declarations = "attributes: { marketing: consent, sms: consent }\n"
    private static let enabled = "campaigns: { feedback: true }\n"
    private static let time = #""occurred_at":"2025-09-01T10:00:00Z""#
    private static let purchase = #"{"type":"purchase","event_id":"p","customer_id":"c",\#(time),"amount":"5"}"#

    init() throws { folder = try TemporaryFolder() }

    private func feedback(_ members: String) -> String { #"{"type":"feedback","customer_id":"c",\#(members)}"# }

    private func run(_ command: [String], _ input: String, _ records: [String], settings: String) throws -> Command {
        let path = try folder.write(
            Self.declarations + settings + "inputs: [{ topic: t, \(input) }]\n", to: "rfmd.yaml")
        return try Command.run(
            try Repository.binary(), command.map { $0 == "FILE" ? path : $0 },
            input: Data(records.joined(separator: "\n").utf8))
    }

    /// Returns the report of `rfmd validate`, with single spaces between its columns.
    private func validate(_ input: String, _ records: String..., settings: String = enabled) throws -> String {
        let result = try run(["validate", "FILE", "--sample", "-"], input, records, settings: settings)
        return (result.outputText + result.errorText).split(separator: " ").joined(separator: " ")
    }

    private func replay(_ input: String, _ records: [String], settings: String = enabled) throws -> (
        events: String, state: String
    ) {
        let state = folder.url("state.ndjson")
        let result = try run(["replay", "-c", "FILE", "--state", state.path, "-"], input, records, settings: settings)
        try #require(result.status == 0, "\(result.errorText)")
        return (result.outputText, try String(contentsOf: state, encoding: .utf8))
    }

    private func version(_ text: String) throws -> Version {
        try Configuration.load(
            text: Array((Self.declarations + text).utf8), file: "rfmd.yaml", origin: .operatorFile, usesTopics: false
        )
        .version
    }

    @Test(arguments: ["intake: false", "intake: true"]) func validateShowsTheFieldsAndTheirPaths(input: String) throws {
        let record = feedback(#""event_id":"e",\#(Self.time),"campaign":" spring ","feedback":"Held_Out","arm":2"#)
        let report = try validate(input, record)
        for line in ["feedback held_out /feedback", "campaign spring /campaign", "arm 2 /arm", "1 feedback"] {
            #expect(report.contains(line), "\(report)")
        }
        #expect(!report.contains("marketing refused"))
    }

    #if SLOW_TESTS
    @Test(arguments: ["intake: false", "intake: true"]) func badFeedbackNamesItsField(input: String) throws {
        let long = String(repeating: "x", count: 256)
        for (members, message) in [
            (#""campaign":"a""#, "missing_field: feedback: expected one of sent, opened"),
            (#""campaign":"a","feedback":"bounced""#, "wrong_field: feedback: expected one of sent, opened"),
            (#""campaign":" ","feedback":"sent""#, "missing_field: campaign: expected the campaign name"),
            (#""campaign":"\#(long)","feedback":"sent""#, "wrong_field: campaign: expected the campaign name"),
            (#""campaign":"a","feedback":"sent","arm":{"a":1}"#, "wrong_field: arm: expected the arm name"),
        ] {
            let report = try validate(input, feedback(#""event_id":"e",\#(Self.time),\#(members)"#))
            #expect(report.contains(message), "\(report)")
        }
        let undated = try validate(input, feedback(#""event_id":"e","campaign":"a","feedback":"sent""#))
        #expect(undated.contains("missing_field: occurred_at"), "\(undated)")
    }
    #endif

    @Test(arguments: ["intake: false", "intake: true"]) func feedbackIsPassedOnAndIsNotActivity(input: String) throws {
        let click = feedback(
            #""event_id":"e","occurred_at":"2025-09-20T10:00:00Z","campaign":"spring","feedback":"clicked""#)
        let (events, state) = try replay(input, [Self.purchase, click])
        #expect(events.contains("rfm.trial.feedback.v1") && events.contains(#""feedback":"clicked""#), "\(events)")
        #expect(state.contains(#""last_event":"2025-09-01T10:00:00"#), "\(state)")
        #expect(try !replay(input, [Self.purchase, click], settings: "").events.contains("feedback"))
    }

    #if SLOW_TESTS
    @Test(
        arguments: ["intake: false", "intake: true"],
        [
            #""other":1"#, #""event_id":1.5,"occurred_at":"soon","campaign":{}"#,
            #""event_id":"e","occurred_at":"2150-01-01T00:00:00Z","campaign":"a","arm":[]"#,
        ])
    func anUnsubscribeSurvivesUnusableFields(input: String, members: String) throws {
        let grant =
            #"{"type":"profile","event_id":"g","customer_id":"c",\#(Self.time),"attributes":{"marketing":true,"sms":true}}"#
        let unsubscribe = feedback(#""feedback":"unsubscribed",\#(members)"#)
        // The event for the last record shows the consents.
        let opened = feedback(#""event_id":"o",\#(Self.time),"campaign":"a","feedback":"opened""#)
        for (contact, marketing) in [("", false), ("contact: { consent: sms }\n", true)] {
            let (events, state) = try replay(
                input, [Self.purchase, grant, unsubscribe, opened], settings: Self.enabled + contact)
            let last = try #require(events.split(separator: "\n").last)
            #expect(last.contains(#""consents":{"marketing":\#(marketing),"sms":false}"#), "\(last)")
            // The unsubscribe must not move the event clock to the present.
            #expect(state.contains(#""recency":0"#), "\(state)")
        }
        #expect(try validate(input, unsubscribe).contains("marketing refused /feedback"))
    }
    #endif

    @Test func theDaemonDatesAnUnsubscribeByItsRecord() throws {
        let version = try version(Self.enabled + "inputs: [{ topic: t }]\n")
        let applier = RecordApplier(engine: Engine(rules: try version.ruleset(), hashKey: 1), version: version)
        let timestamp: Int64 = 1_800_000_000_000
        func isAccepted(_ kind: String) -> Bool {
            let record = feedback(
                #""event_id":"e","occurred_at":"2150-01-01T00:00:00Z","campaign":"a","feedback":"\#(kind)""#)
            return Array("c\(record)".utf8).withUnsafeBytes { bytes in
                let context = RecordContext(
                    input: 0, key: .init(rebasing: bytes[..<1]), timestamp: timestamp, wallTime: timestamp + 5)
                if case .accepted = applier.apply(.init(rebasing: bytes[1...]), context) { return true }
                return false
            }
        }
        #expect(isAccepted("unsubscribed") && applier.decoders[0].event.pointee.occurredAt == timestamp)
        #expect(!isAccepted("opened"))
    }

    #if SLOW_TESTS
    @Test(arguments: ["intake: false", "intake: true"]) func segmentsEmailEventsAreFeedback(input: String) throws {
        for (event, kind) in [
            ("Email Delivered", "sent"), ("Email Opened", "opened"), ("Email Link Clicked", "clicked"),
            ("Unsubscribed", "unsubscribed"),
        ] {
            let record =
                #"{"type":"track","event":"\#(event)","messageId":"m","userId":"u","timestamp":"2025-09-01T10:00:00Z","properties":{"campaign_id":"7"}}"#
            let report = try validate("format: segment, \(input)", record)
            #expect(report.contains("feedback \(kind) /event"), "\(report)")
            #expect(report.contains("campaign 7 /properties/campaign_id"), "\(report)")
        }
    }
    #endif

    @Test func feedbackIsNotRepeatedWithTheNextRecord() throws {
        let sent = feedback(#""event_id":"e",\#(Self.time),"campaign":"spring","feedback":"sent""#)
        let events = try replay("intake: false", [sent, Self.purchase]).events
        #expect(events.ranges(of: "rfm.trial.feedback.v1").count == 1)
    }

    @Test func anInputCanMapItsOwnFieldsAndValues() throws {
        let record = #"{"type":"mail","event_id":"e","customer_id":"c",\#(Self.time),"what":"Spam","name":"june"}"#
        let words =
            "kind: { feedback: [mail] }, fields: { campaign: /name, feedback: { at: /what, values: { %: spam } } }"
        let mapped = try validate(words.replacing("%", with: "unsubscribed"), record)
        #expect(mapped.contains("feedback unsubscribed /what") && mapped.contains("campaign june /name"), "\(mapped)")
        #expect(try validate(words.replacing("%", with: "opend"), record).contains("did you mean 'opened'"))
        let constant = "kind: { feedback: [mail] }, fields: { campaign: /name, feedback: { value: % } }"
        let direct = try validate(constant.replacing("%", with: "sent"), record)
        #expect(
            direct.contains("feedback sent a constant in the mapping") && direct.contains("campaign june /name"),
            "\(direct)")
        #expect(try validate(constant.replacing("%", with: "opend"), record).contains("did you mean 'opened'"))
    }

    @Test(arguments: ["intake: false", "intake: true"]) func aDimensionMayBeNamedCampaign(input: String) throws {
        let record = #"{"type":"purchase","event_id":"p","customer_id":"c",\#(Self.time),"amount":"5","utm":"june"}"#
        let report = try validate(
            "fields: { campaign: /utm }, \(input)", record, settings: Self.enabled + "dimensions: [campaign]\n")
        #expect(report.contains("campaign june /utm"), "\(report)")
    }

    @Test func theMappingIsStoredOnlyWhileFeedbackIsRead() throws {
        let named = "inputs: [{ topic: t, format: segment, kind: { feedback: [mail] }, fields: { arm: /a } }]\n"
        let withoutConsents = try Configuration.load(
            text: Array(named.utf8), file: "test", origin: .operatorFile, usesTopics: false
        ).version
        #expect(withoutConsents.mappings[0].feedback.isEmpty)
        #expect(try version(named).mappings == version(Self.enabled + named).mappings)
        let enabled = try version(Self.enabled + named)
        #expect(enabled.mappings[0].feedback.sources[.arm] == .pointers(["/a"]))
        #expect(enabled.encoded.withUnsafeBytes { Version(encoded: $0) } == enabled)
    }
}
