// Produces records as a shop would, to Kafka (`TestProducer`) or to the embedded log.
import TestSupport
import Worker

/// Use it from one thread at a time.
protocol RecordProducer: AnyObject, Sendable {
    /// The producer's fatal error, or an empty string if it can still send.
    var fatalReason: String { get }
    /// Queues a record. If `partition` is nil, the key selects the partition as in the Java client.
    func send(_ record: NewRecord, to topic: String, partition: Int32?) throws
    /// Waits until no record is queued or in flight. Throws if a delivery has failed since the last flush, unless
    /// `allowsLoss` is true.
    func flush(allowsLoss: Bool) throws
}

extension RecordProducer {
    func send(_ record: NewRecord, to topic: String) throws { try send(record, to: topic, partition: nil) }

    func flush() throws { try flush(allowsLoss: false) }

    func send(_ records: [NewRecord], to topic: String, partition: Int32? = nil) throws {
        for record in records { try send(record, to: topic, partition: partition) }
        try flush()
    }
}

/// Writes in the background as the receiver does, so it competes with a daemon for the log's write lock.
final class LogProducer: RecordProducer, @unchecked Sendable {
    private let brokers: any Brokers
    private let sink: any ConfirmingSink
    private var partitionCounts: [String: Int32] = [:]
    private var unconfirmed = 0
    private var unconfirmedBytes = 0
    private var failures: [TransportFailure] = []

    let fatalReason = ""

    /// The sink would refuse records rather than queue them without limit.
    private static let maxUnconfirmed = 10_000
    private static let maxUnconfirmedBytes = 16 << 20

    init(_ brokers: any Brokers) throws {
        self.brokers = brokers
        sink = try brokers.confirmingProducer(timeout: 60_000)
    }

    func send(_ record: NewRecord, to topic: String, partition: Int32?) throws {
        if partitionCounts[topic] == nil { partitionCounts = try brokers.topics() }
        guard let count = partitionCounts[topic] else { throw UnmetExpectation("there is no topic \(topic)") }
        let byKey = record.key?.withUnsafeBytes { KeyPartitioner.murmur2.partition(of: $0, among: count) }
        var copy = CopiedRecord(key: record.key, value: record.value, headers: record.headers)
        copy.timestamp = record.timestamp
        unconfirmed += 1
        unconfirmedBytes += record.value?.count ?? 0
        sink.send(copy, to: TopicPartition(topic: topic, partition: partition ?? byKey ?? .random(in: 0..<count))) {
            [weak self] failure in
            self?.unconfirmed -= 1
            if let failure { self?.failures.append(failure) }
        }
        if unconfirmed >= Self.maxUnconfirmed || unconfirmedBytes >= Self.maxUnconfirmedBytes {
            try awaitConfirmations()
        }
    }

    func flush(allowsLoss: Bool) throws {
        try awaitConfirmations()
        defer { failures = [] }
        if !allowsLoss, let failure = failures.first {
            throw UnmetExpectation("\(failures.count) of the records could not be delivered: \(failure.text)")
        }
    }

    private func awaitConfirmations() throws {
        try wait(for: "the log to confirm all records") {
            sink.poll(timeout: unconfirmed > 0 ? 50 : 0, orReadable: -1)
            return unconfirmed == 0
        }
        unconfirmedBytes = 0
    }
}
