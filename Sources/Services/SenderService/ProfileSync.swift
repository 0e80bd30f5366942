// Implements `rfmd deliver sync` by turning an export of all customers into profile events and adding them to a
// destination's queue. The destination is a webhook or a marketing system.
import Codec
import Delivery
import Folders
import History
import Intake
import Model
import Reporting
import Rules
import Worker

package struct ProfileSync {
    /// The names of the ladders (customer segmentations). Each profile lists the customer's rung (segment) on each of
    /// them.
    var ladders: [String]
    /// The topics that the destination reads once it is synced.
    var topics: [String]
    /// The current time in ms since the Unix epoch.
    var now: Int64
    /// Decides which customers are skipped. If it is nil, all are queued.
    package var policy: ContactPolicy?
    /// Whether the destination looks up a contact attribute for each customer.
    package var looksUpContact = false
    private let document = Document()
    /// A random component of the event ids. It keeps the ids unique across syncs without relying on the clock.
    private let nonce = String(UInt64.random(in: 0...UInt64.max), radix: 16)

    private static let profilesPerTransaction = 2_000

    package init(ladders: [String], topics: [String], now: Int64) {
        (self.ladders, self.topics, self.now) = (ladders, topics, now)
    }

    /// Queues the profiles, and returns how many were queued and skipped. `export` starts with an offsets line and ends
    /// with an end marker line. The caller must pause reading from Kafka into the queue before starting the export, and
    /// keep it paused during this call.
    package func add(_ export: ExportFile, to queue: DeliveryQueue) throws(TextFailure) -> (queued: Int, skipped: Int) {
        var offsets: [TopicPartition: Int64]?
        var last = (number: 0, line: ArraySlice<UInt8>())
        try forEachLine(of: export) { number, line in
            if number == 0 { offsets = self.offsets(in: line) }
            last = (number, line)
        }
        let customers = last.number - 1
        guard let offsets, last.line.elementsEqual(#"{"end":true,"customers":\#(customers)}"#.utf8)
        else { throw TextFailure(text: "the export of the customers is incomplete: try again") }
        try queue.explainingFailure { () throws(DatabaseFailure) in
            // Store the offsets first, so that later events update the profiles even if the sync is interrupted.
            try queue.beginSync(at: offsets, now: now)
        }
        if looksUpContact { try discardRefusedProfiles(in: queue) }
        var (entries, queued, skipped) = ([DeliveryQueue.Entry](), 0, 0)
        try forEachLine(of: export) { number, line throws(TextFailure) in
            if number == 0 || number > customers { return }
            guard let (event, body) = event(line, number: number) else {
                throw TextFailure(
                    text: "line \(number + 1) of the export is not a customer: please report this bug")
            }
            if policy?.mayContact(event.consents) == false {
                skipped += 1
            } else {
                entries.append(DeliveryQueue.Entry(event, body: body, sendsEvent: false, updatesProfile: true))
            }
            guard entries.count + skipped == ProfileSync.profilesPerTransaction || number == customers else { return }
            try queue.explainingFailure { () throws(DatabaseFailure) in
                try queue.append(entries, skipped: skipped, now: now)
            }
            (queued, skipped) = (queued + entries.count, 0)
            entries.removeAll(keepingCapacity: true)
        }
        try queue.explainingFailure { () throws(DatabaseFailure) in try queue.endSync() }
        return (queued, customers - queued)
    }

    private func forEachLine(of export: ExportFile, _ body: (Int, ArraySlice<UInt8>) throws(TextFailure) -> Void)
        throws(TextFailure)
    {
        var (number, rest) = (0, [UInt8]())
        try export.forEachBlock { block throws(TextFailure) in
            var lines = (rest + block).split(separator: 0x0A, omittingEmptySubsequences: false)
            rest = Array(lines.removeLast())
            for (index, line) in lines.enumerated() { try body(number + index, line) }
            number += lines.count
        }
    }

    /// Discards the profiles that were refused in earlier syncs, because the new profiles replace them. Otherwise each
    /// sync would add another refused message for every customer who lacks the contact attribute.
    private func discardRefusedProfiles(in queue: DeliveryQueue) throws(TextFailure) {
        try queue.explainingFailure { () throws(DatabaseFailure) in
            var numbers: [Int64] = []
            try queue.forEachMessage(includesOpen: false) { message in
                if message.state == .refused && message.type == EventType.profile.rawValue {
                    numbers.append(message.number)
                }
                return true
            }
            _ = try queue.discard(numbers)
        }
    }

    private func offsets(in header: ArraySlice<UInt8>) -> [TopicPartition: Int64]? {
        header.withUnsafeBytes { json in
            guard let all = document.read(json)?.member("next_offsets") else { return nil }
            var offsets: [TopicPartition: Int64] = [:]
            for list in all.children {
                let topic = String(decoding: list.key, as: UTF8.self)
                for (index, offset) in list.children.enumerated() where topics.contains(topic) {
                    offsets[TopicPartition(topic: topic, partition: Int32(index))] = Int64(
                        String(decoding: offset.bytes, as: UTF8.self))
                }
            }
            return offsets
        }
    }

    private func event(_ line: ArraySlice<UInt8>, number: Int) -> (OutputEvent, [UInt8])? {
        let body = line.withUnsafeBytes { json -> [UInt8]? in
            guard let root = document.read(json), let customer = root.member("customer_id") else { return nil }
            let event = ByteBuffer(capacity: json.count + 512)
            event.append(text: #"{"specversion":"1.0","id":"sync-\#(nonce)-\#(number)","source":"/rfmd/sync","#)
            event.append(text: #""type":"\#(EventType.profile.rawValue)","subject":"#)
            event.appendJSON(customer.bytes)
            event.append(text: #","time":"\#(CivilTime.text(now))","datacontenttype":"application/json","data":"#)
            event.append(contentsOf: UnsafeRawBufferPointer(rebasing: json.dropLast()))
            event.append(text: #","rungs":{"#)
            let rungs = root.children.filter { rung in
                rung.isString && ladders.contains { $0.utf8.elementsEqual(rung.key) }
            }
            for (index, rung) in rungs.enumerated() {
                if index > 0 { event.append(text: ",") }
                event.appendJSON(rung.key)
                event.append(text: ":")
                event.appendJSON(rung.bytes)
            }
            event.append(text: "}}}")
            return event.array
        }
        guard let body, let event = body.withUnsafeBytes({ OutputEvent($0, document, readsFields: false) }) else {
            return nil
        }
        return (event, body)
    }
}
