// Tests what the mapper reads from a record that came through a route limited to clicks, which anybody may have sent.
import Intake
import Settings
import Testing

@testable import Config

@Suite struct ClicksOnlyTests {
    private static let person =
        #""userId":"ann","anonymousId":"bo@example.org","messageId":"m","timestamp":"2025-09-01T10:00:00Z","#
        + #""context":{"traits":{"email":"eve@example.org","marketing":false}},"#
        + #""properties":{"order_id":"1","total":5,"campaign_name":"spring"}"#

    private func read(_ record: String, format: String = "segment", isLimited: Bool) throws
        -> (texts: [String], mapper: RecordMapper)
    {
        let text = """
            inputs: [{ topic: shop, format: \(format), intake: true }]
            attributes: { marketing: consent, email: contact }
            actions: [view]
            identity: {}
            erasure: { within: 30d }
            """
        let configuration = try Configuration.load(
            text: Array(text.utf8), file: "test", origin: .operatorFile, usesTopics: false)
        let mapper = RecordMapper(try #require(configuration.sources.first), owners: TestOwners())
        return (mapper.texts(record, headers: isLimited ? [("rfm-only", "clicks")] : []).events, mapper)
    }

    #if SLOW_TESTS
    @Test(arguments: [
        #""type":"track","event":"Order Completed""#, #""type":"track","event":"Order Refunded""#,
        #""type":"track","event":"Order Cancelled""#, #""type":"track","event":"Unsubscribed""#, #""type":"identify""#,
        #""type":"alias","previousId":"bo""#, #""type":"delete""#, #""type":"page""#,
    ])
    func nothingButAClickHasAnEffect(call: String) throws {
        let record = "{\(call),\(Self.person)}"
        let (trusted, limited) = (try read(record, isLimited: false), try read(record, isLimited: true))
        #expect(trusted.texts.count + trusted.mapper.refusals.count > 0)
        #expect(limited.texts.isEmpty && limited.mapper.refusals.isEmpty)
    }
    #endif

    @Test func aClickLinksNoIDsAndChangesNoContactOrConsent() throws {
        let record = #"{"type":"track","event":"Product Viewed",\#(Self.person)}"#
        #expect(try read(record, isLimited: false).mapper.events.first?.also.isEmpty == false)
        let (texts, mapper) = try read(record, isLimited: true)
        #expect(
            texts == [
                #"{"type":"click","event_id":"m","customer_id":"ann","occurred_at":"2025-09-01T10:00:00.000Z","action":"view"}"#
            ])
        #expect(mapper.events.allSatisfy { $0.also.isEmpty && $0.addresses.isEmpty } && mapper.refusals.isEmpty)
    }

    @Test(arguments: ["purchase", "refund", "order", "profile", "erase", "merge", "click"])
    func nativeRecordsAreLimitedToo(type: String) throws {
        let record =
            #"{"type":"\#(type)","event_id":"e","customer_id":"ann","into":"bo","order_id":"1","amount":"5","#
            + #""status":"counts","occurred_at":"2025-09-01T10:00:00Z","attributes":{"marketing":false}}"#
        #expect(try read(record, format: "native", isLimited: false).texts.count == 1)
        let (texts, mapper) = try read(record, format: "native", isLimited: true)
        #expect(texts.count == (type == "click" ? 1 : 0) && !texts.joined().contains("marketing"))
        #expect(mapper.refusals.isEmpty)
    }
}
