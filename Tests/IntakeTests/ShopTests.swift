// Tests a shop whose orders and refunds arrive in separate topics.
import Intake
import Settings
import Testing

@testable import Config

@Suite struct ShopTests {
    private static let text = """
        kafka: { bootstrap: "localhost:9092" }
        money: { currency: EUR }
        inputs:
          - topic: orders
            format: mapped
            shop: north
            events: [{ type: purchase, fields: { customer_id: /buyer, amount: /total } }]
            fields: { order_id: /no, occurred_at: /at }
          - topic: refunds
            format: mapped
            shop: north
            events: [{ type: refund, fields: { customer_id: { of: order } } }]
            fields: { order_id: /no, occurred_at: /at }
          - topic: others
            format: mapped
            events: [{ type: purchase, fields: { customer_id: /buyer, amount: /total } }]
            fields: { order_id: /no, occurred_at: /at }
        """

    private func read(_ mapper: RecordMapper, _ json: String) -> [String] {
        Array(json.utf8).withUnsafeBytes { value in
            let record = SourceRecord(
                topic: "t", partition: 0, offset: 0, timestamp: 1_760_000_000_000, key: nil, value: value)
            guard case .events = mapper.read(record) else { return [] }
            return mapper.events.map { String(decoding: $0.customer, as: UTF8.self) }
        }
    }

    @Test func refundIsAttributedThroughAnOrderInAnotherTopic() throws {
        let configuration = try Configuration.load(
            text: Array(ShopTests.text.utf8), file: "test", origin: .operatorFile, usesTopics: false)
        #expect(configuration.sources.map(\.tracksOwners) == [true, true, false])
        let owners = TestOwners()
        let mappers = configuration.sources.map { RecordMapper($0, owners: owners) }
        let at = "\"at\":\"2025-09-14T08:00:00Z\""
        #expect(read(mappers[0], "{\"no\":\"1\",\"buyer\":\"ann\",\"total\":\"5.00\",\(at)}") == ["ann"])
        #expect(read(mappers[1], "{\"no\":\"1\",\(at)}") == ["ann"])
        #expect(read(mappers[1], "{\"no\":\"2\",\(at)}") == [])
    }
}
