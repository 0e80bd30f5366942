// Runs each source system's records through the mapping and the engine, and checks the resulting customers.
import Codec
import Engine
import Intake
import Model
import Settings
import Testing
import Worker

@testable import Config

@Suite struct EngineTopicTests {
    private static let text = """
        kafka: { bootstrap: "localhost:9092" }
        inputs: [{ topic: rfm.events }]
        time: { clock: event }
        money: { currency: EUR, rates: { USD: "1", JPY: "1", GBP: "1", CNY: "1" } }
        """

    /// Returns each customer's expected order count and spend, in the same form as `customers`. Amounts in different
    /// currencies are simply added up, because all exchange rates are 1 here.
    private func expected(_ topic: TopicCase) -> [String] {
        topic.customers.compactMap { customer, value in
            let state = value as? [String: Any] ?? [:]
            let sums = (state["spend"] as? [String: String] ?? [:]).values.compactMap { try? Decimal($0) }
            let cents = sums.compactMap { try? $0.minorUnits(exponent: 2) }.reduce(0, +)
            return "\(customer): \(state["orders"] as? Int ?? 0) orders, \(cents)"
        }.sorted()
    }

    /// Returns the reason for each rejected record, followed by a line such as `ann: 2 orders, 12345` for each
    /// customer. The last number is the customer's total spend in cents.
    static func customers(_ topic: TopicCase) throws -> [String] {
        let configuration = try Configuration.load(
            text: Array(EngineTopicTests.text.utf8), file: "test", origin: .operatorFile, usesTopics: false)
        let engine = Engine(rules: configuration.rules, limits: configuration.version.limits, hashKey: 0)
        let applier = RecordApplier(engine: engine, version: configuration.version)
        let mapper = RecordMapper(topic.mapping, owners: TestOwners(), schemas: topic.schemas)
        var found: [String] = []
        for record in topic.records {
            if case .rejected(let rejection) = mapper.texts(record).outcome { found.append(rejection.reason.name) }
            for event in mapper.events {
                var context = RecordContext(input: 0, key: nil, timestamp: nil, wallTime: record.timestamp)
                context.addsToOrder = event.addsToOrder
                if case .rejected(let rejection) = applier.applyStandalone(event.json, context, isKeyed: false) {
                    Issue.record("\(rejection.message): \(String(decoding: event.json, as: UTF8.self))")
                }
            }
            engine.finishSlice(advancingTo: nil)
        }
        for ordinal in CustomerReader(engine).sortedByID() {
            CustomerReader(engine).withCustomer(ordinal) {
                found.append("\(String(decoding: $0.id, as: UTF8.self)): \($0.ordersTotal) orders, \($0.spendTotal)")
            }
        }
        return found
    }

    #if SLOW_TESTS
    @Test(arguments: try TopicCase.names)
    func customerTotalsMatchTheFixture(name: String) throws {
        let topic = try TopicCase(name)
        let found = try EngineTopicTests.customers(topic).filter { $0.contains(": ") }
        // The engine may also know customers who never paid.
        let known = Set(topic.customers.keys)
        #expect(
            found.filter { line in known.contains { line.hasPrefix("\($0): ") } }.sorted() == expected(topic), "\(name)"
        )
        #expect(
            found.allSatisfy { line in known.contains { line.hasPrefix("\($0): ") } || line.hasSuffix(" 0 orders, 0") })
    }
    #endif
}
