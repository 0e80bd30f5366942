// Builds the records of a shop, its payment provider and its tracker, and replays them in a chosen order.
import Engine
import Foundation
import Intake
import Model
import Offline
import Settings
import TestSupport
import TextIO
import Worker

@testable import Config

struct SeveralSources {
    struct Record {
        var topic: String
        var json: String
    }

    typealias Customer = (id: String, orders: Int, spend: Int)

    struct Result {
        /// Each customer's id, orders and spend in cents.
        var customers: [String] = []
        /// The highest number of orders that all customers had together after any record.
        var peak = 0
        var rejected: UInt64 = 0
        var suspected: [String] = []
    }

    static let start = 1_750_000_000
    static let day = 86_400
    var settings = "identity: {}"
    var inputs = [
        "{ topic: shop, format: woocommerce }", "{ topic: stripe, format: stripe }", "{ topic: web, format: segment }",
    ]

    static func time(_ seconds: Int) -> String { Date(timeIntervalSince1970: Double(start + seconds)).ISO8601Format() }

    static func order(
        _ id: Int = 600_195, number: String = "2502", customer: Int = 7, email: String = "ann@example.org",
        total: String = "42.95", status: String = "processing", charge: String = "ch_1", refunded: String? = nil,
        placed: Int = 0, updated: Int = 20, topic: String = "shop"
    ) -> Record {
        let refunds = refunded.map { #"{"total":"-\#($0)"}"# } ?? ""
        return Record(
            topic: topic,
            json:
                #"{"id":\#(id),"number":"\#(number)","order_key":"wc_order_\#(topic)\#(id)","status":"\#(status)","customer_id":\#(customer),"billing":{"email":"\#(email)"},"total":"\#(total)","currency":"EUR","transaction_id":"\#(charge)","refunds":[\#(refunds)],"date_created_gmt":"\#(time(placed).dropLast())","date_modified_gmt":"\#(time(updated).dropLast())"}"#
        )
    }

    static func charge(
        _ id: String = "ch_1", number: String? = "2502", customer: String? = "cus_1",
        email: String? = "ann@example.org",
        cents: Int = 4_295, refunded: Int = 0, created: Int = 10, at: Int? = nil
    ) -> Record {
        func text(_ value: String?) -> String { value.map { "\"\($0)\"" } ?? "null" }
        let type = refunded == 0 ? "charge.succeeded" : "charge.refunded"
        return Record(
            topic: "stripe",
            json:
                #"{"type":"\#(type)","api_version":"2025-06-30.basil","created":\#(start + (at ?? created)),"data":{"object":{"id":"\#(id)","captured":true,"status":"succeeded","customer":\#(text(customer)),"billing_details":{"email":\#(text(email))},"amount":\#(cents),"amount_captured":\#(cents),"amount_refunded":\#(refunded),"currency":"eur","created":\#(start + created),"metadata":{"order_id":\#(text(number))}}}}"#
        )
    }

    static func lostDispute(cents: Int = 4_295, at: Int) -> Record {
        Record(
            topic: "stripe",
            json:
                #"{"type":"charge.dispute.closed","created":\#(start + at),"data":{"object":{"id":"dp_1","charge":"ch_1","status":"lost","amount":\#(cents),"currency":"eur"}}}"#
        )
    }

    static func payer(_ id: String = "cus_1", email: String = "ann@example.org") -> Record {
        Record(
            topic: "stripe",
            json:
                #"{"type":"customer.updated","created":\#(start),"data":{"object":{"id":"\#(id)","email":"\#(email)"}}}"#
        )
    }

    static func tracked(
        _ event: String = "Order Completed", order: String = "2502", user: String? = nil, total: String = "38.00",
        at: Int = 15
    ) -> Record {
        let account = user.map { #""userId":"\#($0)","# } ?? ""
        return Record(
            topic: "web",
            json:
                #"{"type":"track","event":"\#(event)","messageId":"m\#(at)",\#(account)"anonymousId":"cookie","properties":{"order_id":"\#(order)","total":\#(total),"currency":"EUR"},"timestamp":"\#(time(at))"}"#
        )
    }

    static func permutations(_ records: [Record]) -> [[Record]] {
        if records.count < 2 { return [records] }
        return records.indices.flatMap { index -> [[Record]] in
            var rest = records
            let first = rest.remove(at: index)
            return permutations(rest).map { [first] + $0 }
        }
    }

    var configuration: Configuration {
        get throws {
            let text = "money: { currency: EUR }\n\(settings)\ninputs: [\(inputs.joined(separator: ", "))]\n"
            return try Configuration.load(
                text: Array(text.utf8), file: "test", origin: .operatorFile, usesTopics: false)
        }
    }

    /// Replays the records once in each of these orders. `prepare` may fill the intake's state, as an import does.
    func replay(_ orders: [[Record]], prepare: (Replayer) -> Void = { _ in }) throws -> [Result] {
        let (configuration, folder) = (try configuration, try TemporaryFolder())
        defer { withExtendedLifetime(folder) {} }
        return try orders.map { records in
            // A replay sorts by the Kafka timestamp where that is earlier than the event.
            var files: [String: String] = [:]
            for (index, record) in records.enumerated() {
                files[record.topic, default: ""] += "CreateTime:\((Self.start - 60 + index) * 1_000)\t\(record.json)\n"
            }
            let options = try files.map { "\($0.key)=\(try folder.write($0.value, to: $0.key))" }
            let plan = try ReplayPlan(configuration, .terminal, command: "replay", config: nil, paths: []) {
                $0 == "input" ? options : []
            }
            let replayer = Replayer(configuration, plan)
            var result = Result()
            replayer.recordsPerSlice = .max
            replayer.isCancelled = { [engine = replayer.engine] in
                result.peak = max(result.peak, Self.customers(engine).reduce(0) { $0 + $1.orders })
                return false
            }
            prepare(replayer)
            try replayer.run(until: nil)
            result.customers = Self.customers(replayer.engine).map { "\($0.id) \($0.orders) \($0.spend)" }
            result.rejected = replayer.counts.rejected
            result.suspected = replayer.owners.sales?.suspectedSales.map(\.orderID) ?? []
            return result
        }
    }

    static func customers(_ engine: Engine) -> [Customer] {
        var found: [Customer] = []
        for ordinal in CustomerReader(engine).sortedByID() {
            CustomerReader(engine).withCustomer(ordinal) {
                found.append((String(decoding: $0.id, as: UTF8.self), Int($0.ordersTotal), Int($0.spendTotal)))
            }
        }
        return found
    }
}
