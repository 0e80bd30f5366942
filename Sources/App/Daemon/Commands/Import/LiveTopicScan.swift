// Looks through the live topics before history is sent: whether customers and orders are the same there, and where they lie.
import Codec
import Import
import KafkaTransport
import Model
import Worker

final class LiveTopicScan {
    /// An order as both sides know it, whatever its number.
    private struct Purchase: Hashable {
        var customer: String
        var day: Int64
        var amount: Int64
    }

    private let importer: Importer
    private let money: MoneyRules
    private let records: LiveRecords
    private var keys: [(id: [UInt8], partition: Int32)] = []
    /// Live orders that the files do not have: one number of each.
    private var others: [Purchase: String] = [:]

    /// Of each partition: enough to see how producers place customers.
    private static let mostKeys = 1_000
    private static let mostOthers = 100_000

    init(_ importer: Importer, _ money: MoneyRules) {
        (self.importer, self.money, records) = (importer, money, LiveRecords(importer))
    }

    /// All that the topic holds. `progress` hears how many records were read.
    func read(_ topic: String, of live: LiveTopics, by mapping: Mapping, _ progress: (Int) -> Void) throws(FileFailure)
    {
        let decoder = RecordDecoder(mapping, money: money)
        var count = 0
        var (partition, looked) = (Int32(-1), 0)
        let isCutOff = try live.forEachRecord(of: topic) { record, index, headers in
            count += 1
            if count % 10_000 == 0 { progress(count) }
            guard let key = record.key else { return }
            if index != partition { (partition, looked) = (index, 0) }
            if looked < LiveTopicScan.mostKeys {
                looked += 1
                keys.append((Array(key), partition))
            }
            take(record.value, String(decoding: key, as: UTF8.self), headers, decoder)
        }
        if isCutOff { records.isCutOff = true }
    }

    private func take(
        _ value: UnsafeRawBufferPointer?, _ customer: String, _ headers: [RecordHeader], _ decoder: RecordDecoder
    ) {
        let isImported = headers.contains { $0.name == "rfm-backfill" }
        guard case .event = decoder.decode(value), let (purchase, id) = LiveTopicScan.purchase(decoder) else {
            records.add(customer: customer, order: nil, isImported: isImported)
            let event = decoder.event.pointee
            if !isImported, event.kind == .refund {
                records.addRefund(of: String(decoding: event.order, as: UTF8.self), at: event.occurredAt)
            }
            return
        }
        let order = (id, decoder.event.pointee.occurredAt)
        if !isImported, decoder.event.pointee.kind == .order, let told = decoder.standing.pointee.updatedAt {
            records.addStanding(of: id, at: told)
        }
        let isInFiles = records.add(customer: customer, order: order, isImported: isImported)
        if !isInFiles && !isImported && others.count < LiveTopicScan.mostOthers { others[purchase] = id }
    }

    private static func purchase(_ decoder: RecordDecoder) -> (what: Purchase, id: String)? {
        let event = decoder.event.pointee
        guard event.kind == .purchase || event.kind == .order, !event.order.isEmpty, let amount = event.amount else {
            return nil
        }
        let customer = String(decoding: event.customer, as: UTF8.self)
        let day = event.occurredAt / CivilTime.millisecondsPerDay
        return (Purchase(customer: customer, day: day, amount: amount), String(decoding: event.order, as: UTF8.self))
    }

    /// Names the customers of the files as the live records do, and returns what is to be told of that. Fails where one person, or one order,
    /// would become two.
    func join() throws(FileFailure) -> String {
        let told: String
        do throws(Refusal) { told = try records.join() } catch {
            throw FileFailure(message: "nothing is sent: \(error.message)")
        }
        if let problem = renumbered() { throw FileFailure(message: "nothing is sent: \(problem)") }
        return told
    }

    /// Orders that live records have under other numbers; nil if nothing speaks for it.
    private func renumbered() -> String? {
        if others.isEmpty { return nil }
        let decoder = RecordDecoder(.native(topic: ""), money: money)
        var count = 0
        var example = ("", "")
        importer.forEachEvent { event in
            guard !event.isTold, case .event = decoder.decode(event.json),
                let (purchase, id) = LiveTopicScan.purchase(decoder), let known = others[purchase]
            else { return }
            count += 1
            example = (id, known)
        }
        if count <= records.sharedOrders { return nil }
        return
            "the order '\(example.0)' of the files is '\(example.1)' in the live records: it would count twice. Have the live input name orders as "
            + "the files do (order_id, docs/mapping.md), and count anew (rfmd recount)"
    }

    /// Whoever is there already must stay on his partition: his state lies there. nil if it is neither way.
    func placement(among partitions: Int32) -> KeyPlacement? {
        KeyPlacement.allCases.first { placement in
            keys.allSatisfy { key in
                key.id.withUnsafeBytes { placement.partition(of: $0, among: partitions) } == key.partition
            }
        }
    }
}
