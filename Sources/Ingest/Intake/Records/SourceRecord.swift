// The inputs of the mapper, which converts records of any shape to rfmd's events: a source record, and an index from
// orders to customers.
import Model

/// A record from a source topic. Its bytes are borrowed.
package struct SourceRecord {
    package typealias Header = (name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer?)

    package var topic: String
    package var partition: Int32
    package var offset: Int64
    /// The record's Kafka timestamp, in ms since 1970.
    package var timestamp: Int64
    package var key: UnsafeRawBufferPointer?
    /// Nil for a tombstone.
    package var value: UnsafeRawBufferPointer?
    package var headers: [Header]
    /// The latest acceptable event time, in ms. The caller must reject the record if any of its events is later.
    package var latestEventTime = Int64.max
    /// The latest acceptable `updated_at` of an order update, in ms. An order update is an event that carries the whole
    /// current state of an order.
    package var latestUpdateTime = Int64.max
    /// The time to use for an order update without `updated_at`, in ms. If nil, the time is assigned later, when the
    /// update is applied to the customer.
    package var defaultUpdateTime: Int64?
    /// The time of a profile that `timestamp` would date, in ms. It is set for a line of a file, whose timestamp is only
    /// the time of reading.
    package var defaultProfileTime: Int64?

    package init(
        topic: String, partition: Int32, offset: Int64, timestamp: Int64, key: UnsafeRawBufferPointer?,
        value: UnsafeRawBufferPointer?, headers: [Header] = []
    ) {
        self.topic = topic
        self.partition = partition
        self.offset = offset
        self.timestamp = timestamp
        self.key = key
        self.value = value
        self.headers = headers
    }

    /// The header that marks an order update whose source record had no `updated_at`, so that rfmd filled the field in
    /// while mapping the record.
    package static let undatedHeader = "rfm-undated"

    /// The header of a replayed dead letter that holds the offset of the original rejected record.
    package static let originalOffsetHeader = "rfmd-original-offset"
    /// The header of a replayed dead letter that holds its topic, partition and offset.
    package static let replayHeader = "rfmd-replayed-from"
    /// The header of a record that a restore has copied or the receiver's spool has delayed, with its first timestamp.
    package static let copyHeader = "rfmd-original-timestamp"
    /// The header by which a restore recognises the events of `rfmd import --send`.
    package static let importHeader = "rfmd-import"

    /// The header of a pulled order that holds the time at which it was read, in ms since 1970.
    package static let readAtHeader = "rfm-read-at"
    /// The header of a pulled order that may have been read before, so that its rejection is no news.
    package static let rereadHeader = "rfm-reread"

    /// The header of a pulled order that has counted, and is unpaid now.
    package static let unpaidAgainHeader = "rfm-unpaid-again"

    var readAt: Int64? {
        number(in: SourceRecord.readAtHeader).flatMap { (0...Limits.latestTime).contains($0) ? $0 : nil }
    }

    /// The header that the receiver gives each record of a route that is limited to clicks.
    package static let limitHeader = "rfm-only"

    /// True if anybody may have written the record. Only its clicks are read, and they link no ids and change no
    /// attribute or consent.
    var isLimitedToClicks: Bool { headers.contains { $0.name.elementsEqual(SourceRecord.limitHeader.utf8) } }

    /// The offset from which event ids are derived. A replayed dead letter uses the offset of its original record. The
    /// two records then get the same event ids, so the duplicate is recognised when `rfmd recount` reads both of them
    /// again.
    var originalOffset: Int64 { number(in: SourceRecord.originalOffsetHeader) ?? offset }

    /// The time at which the record first arrived, even if this is a copy.
    var originalTimestamp: Int64 { number(in: SourceRecord.copyHeader) ?? timestamp }

    private func number(in name: String) -> Int64? {
        let header = headers.last { $0.name.elementsEqual(name.utf8) }
        return header?.value.flatMap { Int64(String(decoding: $0, as: UTF8.self)) }
    }
}

/// Stores the owner of each order, meaning the customer who placed it. It is needed for sources whose refunds contain
/// only an order id.
package protocol OrderOwners: AnyObject {
    func owner(of order: UnsafeRawBufferPointer, source: String) -> [UInt8]?
    func remember(owner: UnsafeRawBufferPointer, of order: UnsafeRawBufferPointer, source: String)
    /// Stores an owner even if the order already has one, or forgets the order if `owner` is nil.
    func replace(owner: UnsafeRawBufferPointer?, of order: UnsafeRawBufferPointer, source: String)
    /// Stores the owner named in an order update, along with the update's time in ms.
    func update(owner: UnsafeRawBufferPointer, of order: UnsafeRawBufferPointer, source: String, at time: Int64)
    /// Returns the time that `update` stored, or nil if `update` was never called for this order.
    func updateTime(of order: UnsafeRawBufferPointer, source: String) -> Int64?
    /// Returns true if the id is or was the owner of an order.
    func hasOrdered(_ id: [UInt8]) -> Bool
    /// The sales that several sources may report. If it is nil, every event stays as it is.
    var sales: SaleLedger? { get }
}

extension OrderOwners {
    package func update(owner: UnsafeRawBufferPointer, of order: UnsafeRawBufferPointer, source: String, at time: Int64)
    {
        replace(owner: owner, of: order, source: source)
    }

    package func updateTime(of order: UnsafeRawBufferPointer, source: String) -> Int64? { nil }

    package func hasOrdered(_ id: [UInt8]) -> Bool { false }

    package var sales: SaleLedger? { nil }
}
