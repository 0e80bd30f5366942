// What the intake reads: a record of a source, and what it asks of others while it does.

/// A record of a source, as borrowed bytes.
package struct SourceRecord {
    package typealias Header = (name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer?)

    package var topic: String
    package var partition: Int32
    package var offset: Int64
    /// ms since 1970; what Kafka says of the record.
    package var timestamp: Int64
    package var key: UnsafeRawBufferPointer?
    /// nil: a tombstone.
    package var value: UnsafeRawBufferPointer?
    package var headers: [Header]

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
}

/// Who ordered what: asked by mappings whose refunds name an order alone.
package protocol OrderOwners: AnyObject {
    func owner(of order: UnsafeRawBufferPointer, source: String) -> [UInt8]?
    func remember(owner: UnsafeRawBufferPointer, of order: UnsafeRawBufferPointer, source: String)
}
