// The producer with which commands write to the embedded log.
import Worker

final class LocalPlainSink: PlainSink {
    private let file: LogFile
    private let usesReserve: Bool
    private var pending = PendingRecords()
    /// The first failure. Its records are lost, so nothing may be stored after them or reported as stored.
    private var failure: TransportFailure?

    /// The size of one transaction. A webhook may have to wait for it, and must be answered within seconds.
    private static let transactionBytes = 4 << 20

    init(_ file: LogFile, usesReserve: Bool = false) { (self.file, self.usesReserve) = (file, usesReserve) }

    func send(
        to partition: TopicPartition, key: [UInt8]?, value: UnsafeRawBufferPointer, headers: [RecordHeader],
        timestamp: Int64?
    ) throws(TransportFailure) {
        (key ?? []).withUnsafeBytes {
            pending.add(
                to: pending.run(for: partition), key: key == nil ? nil : $0, value: value,
                headers: RecordBatch.encode(headers), timestamp: timestamp)
        }
        if pending.bytes >= Self.transactionBytes { try flush() }
    }

    func flush() throws(TransportFailure) {
        defer { close() }
        if let failure { throw failure }
        do { try file.appendInput(pending, usesReserve: usesReserve) } catch {
            failure = error
            throw error
        }
    }

    func close() { pending = PendingRecords() }
}
