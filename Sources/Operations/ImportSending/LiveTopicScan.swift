// Scans the live topics (the daemon's inputs) before an import is sent. It checks that they use the same customer and
// order ids as the imported files, and detects which partitioner their producers use.
import Codec
import Config
import Import
import Model
import Offline
import Tables
import Topics
import Worker

final class LiveTopicScan {
    /// Identifies an order without its id, so that it can be matched between the files and the live topics.
    private struct Purchase: Hashable {
        var customer: String
        var day: Int64
        var amount: Int64
    }

    private let importer: Importer
    private let money: MoneyRules
    private let records: LiveRecords
    private let hasIdentity: Bool
    private var truncatedTopics: Set<String> = []
    private(set) var keys = KeySample()
    /// The live orders that are not in the files. Maps each purchase to one of its orders.
    private var liveOnlyOrders: [Purchase: (id: String, time: Int64)] = [:]

    private static let maxLiveOnlyOrders = 100_000

    init(_ importer: Importer, _ money: MoneyRules, hasIdentity: Bool) {
        self.hasIdentity = hasIdentity
        (self.importer, self.money, records) = (importer, money, LiveRecords(importer))
    }

    /// Scans the whole topic. `progress` is called with the number of records read so far.
    func read(_ topic: String, of live: LiveTopics, by mapping: Mapping, _ progress: (Int) -> Void)
        throws(TextFailure)
    {
        let decoder = RecordDecoder(mapping, money: money)
        var count = 0
        try live.forEachRecord(of: topic) { record, index in
            count += 1
            if count % 10_000 == 0 { progress(count) }
            guard let key = record.key, ControlRecord(record.value) == nil else { return }
            keys.add(key, TopicPartition(topic: topic, partition: index))
            process(record.value, String(decoding: key, as: UTF8.self), live.reader.headers(of: record), decoder)
        }
        // The first deletion may have happened during the scan.
        if try live.ranges(of: topic).contains(where: { $0.first > 0 }) { truncatedTopics.insert(topic) }
        records.isTruncated = !truncatedTopics.isEmpty
    }

    /// Scans the requests topic for events from an earlier import. The intake (the mapping and repartition stage) may
    /// not have forwarded them to its output topic yet.
    func readRequests(_ topic: String, of live: LiveTopics) throws(TextFailure) {
        let decoder = RecordDecoder(.native(topic: topic), money: money)
        // This user need not be allowed to read the versions.
        var published = PublishedState(group: live.brokers.group)
        if live.counts[live.outputs.versions] != nil { try? published.read(live.outputs.versions, live.reader) }
        let starts = try firstNeededOffsets(of: topic, live)
        try live.forEachRecord(of: topic, from: starts) { record, _ in
            let headers = live.reader.headers(of: record)
            if published.isUndone(offset: record.offset, timestamp: record.timestamp, headers: headers) { return }
            guard headers.contains(where: { $0.name == "rfm-backfill" }), case .event = decoder.decode(record.value)
            else { return }
            process(record.value, String(decoding: decoder.event.pointee.customer, as: UTF8.self), headers, decoder)
        }
    }

    /// The requests that the intake has forwarded need no second look, as long as its output topic is complete.
    private func firstNeededOffsets(of topic: String, _ live: LiveTopics) throws(TextFailure) -> [Int64] {
        let (events, requests) = (try live.ranges(of: live.outputs.events), try live.ranges(of: topic))
        let partitions = live.counts.partitions(of: topic)
        guard events.allSatisfy({ $0.first == 0 }), events.contains(where: { $0.end > 0 }),
            let unread = try? live.brokers.ofIntake.reader().lag(in: partitions, timeout: 0)
        else { return [] }
        return zip(partitions, requests).map { partition, range in
            min(range.end, unread[partition]?.lowerBound ?? .max)
        }
    }

    /// Reads the intake's owners of orders, if records have been deleted from its output topic, `events`.
    func readStoredOwners(
        _ registration: ImportOwnerRegistration, events: String, hasOnlyImports: (_ hasNoOwners: Bool) -> Bool
    )
        throws(TransportFailure)
    {
        guard truncatedTopics.contains(events) else { return }
        let owners = try registration.storedOwners()
        records.hasOnlyImports = hasOnlyImports(registration.shop != nil && owners.isEmpty)
        for (order, owner) in owners {
            records.addStoredOwner(owner.customer, of: order, updatedAt: owner.updatedAt)
        }
    }

    private func process(
        _ value: UnsafeRawBufferPointer?, _ customer: String, _ headers: [RecordHeader], _ decoder: RecordDecoder
    ) {
        var context = RecordContext(input: 0, key: nil, timestamp: nil, wallTime: 0)
        context.readHeaders(headers, decoder.mapping)
        let isImported = context.isBackfill
        switch decoder.decode(value, headers: context.attributes) {
        case .event where [.purchase, .order, .refund].contains(decoder.event.pointee.kind): break
        // With `identity`, an account is linked to its address only once the order has been paid.
        case .pendingOrder where !hasIdentity:
            records.add(customer: customer, order: nil, isImported: isImported)
            return
        default: return records.addActivity(of: customer, isImported: isImported)
        }
        guard let (purchase, id) = self.purchase(decoder) else {
            records.add(customer: customer, order: nil, isImported: isImported)
            let event = decoder.event.pointee
            if !isImported, event.kind == .refund {
                records.addRefund(of: String(decoding: event.order, as: UTF8.self), at: event.occurredAt)
            }
            return
        }
        // When an order moves to another customer, the intake emits an update that removes the order from the previous
        // customer. That update has a zero amount, and its event id is the order id.
        let update = decoder.event.pointee
        if hasIdentity && update.kind == .order && purchase.amount == 0 && update.event.elementsEqual(update.order) {
            return records.addRemoval(of: id, from: customer)
        }
        let order = (id, decoder.event.pointee.occurredAt)
        if !isImported, !context.isUndated, decoder.event.pointee.kind == .order,
            let updatedAt = decoder.orderState.pointee.updatedAt
        {
            records.addOrderUpdate(of: id, at: updatedAt)
        }
        let isInFiles = records.add(customer: customer, order: order, isImported: isImported)
        if !isInFiles && !isImported && liveOnlyOrders.count < LiveTopicScan.maxLiveOnlyOrders {
            liveOnlyOrders[purchase] = order
        }
    }

    private func purchase(_ decoder: RecordDecoder) -> (key: Purchase, id: String)? {
        let event = decoder.event.pointee
        guard event.kind == .purchase || event.kind == .order, !event.order.isEmpty, let amount = event.amount else {
            return nil
        }
        let customer = importer.person(String(decoding: event.customer, as: UTF8.self))
        let day = event.occurredAt / CivilTime.millisecondsPerDay
        return (Purchase(customer: customer, day: day, amount: amount), String(decoding: event.order, as: UTF8.self))
    }

    /// Switches the customers in the files to their live ids, and returns a report for the user. Throws if the import
    /// would duplicate a customer or an order.
    func reconcile() throws(TextFailure) -> String {
        let report: String
        do throws(Refusal) { report = try records.reconcile() } catch {
            throw TextFailure(text: "nothing was sent: \(error.message)")
        }
        return report + (try checkOrderIDs())
    }

    /// Looks for orders that the live topics seem to hold under other ids. Throws if that is almost certain, and
    /// otherwise returns a warning or an empty string.
    private func checkOrderIDs() throws(TextFailure) -> String {
        if liveOnlyOrders.isEmpty || importer.keepsSalesApart { return "" }
        let decoder = RecordDecoder(.native(topic: ""), money: money)
        var (count, hasSameMinute) = (0, false)
        var example = ""
        importer.forEachEvent { event in
            guard !event.isAlreadyKnown, case .event = decoder.decode(event.json),
                let (purchase, id) = self.purchase(decoder), let known = liveOnlyOrders[purchase],
                importer.liveSales.mayRepeat(known.id, as: id)
            else { return }
            count += 1
            if hasSameMinute { return }
            hasSameMinute = abs(known.time - event.time) < 60_000
            example = "the order '\(id)' in the files has the id '\(known.id)' in the live records"
        }
        if count == 0 { return "" }
        guard hasSameMinute || count > records.sharedOrders else {
            return
                "Warning: \(count.counted("order has", "orders have")) the buyer, the day and the amount of a live order, and "
                + "will count as well. Perhaps \(example). \(LiveRecords.orderIDAdvice)\n"
        }
        throw TextFailure(
            text:
                "nothing was sent: \(example), so it would count twice. \(LiveRecords.orderIDAdvice). Or map the live input to the "
                + "same order ids as the files (order_id, docs/orders/mapping.md), and rebuild the state (rfmd recount). If they are "
                + "different sales, add --overlap none")
    }
}
