// Hands consumed messages back to the librdkafka broker thread that allocated them, so that they are freed there.
import CRDKafka
import Model
import Synchronization
import Worker

/// A librdkafka broker thread allocates a message object for each record that it fetches. If the worker thread that
/// consumes the records freed these messages, the two threads would contend for the same malloc arena, and the freed
/// memory would be cold in the broker thread's cache. Messages are therefore queued here, grouped by broker. An
/// interceptor frees them on the broker thread when the next fetch response arrives, just before that thread allocates
/// new ones (docs/development/decisions/0024).
///
/// The queue is bounded. The worker frees any excess itself, and frees everything when the assignment ends.
final class DeferredFreeQueue: Sendable {
    private typealias Message = UnsafeMutablePointer<rd_kafka_message_t>

    private struct Bucket {
        nonisolated(unsafe) var messages: [Message] = []
        var bytes = 0

        mutating func add(_ records: ArraySlice<RawRecord>, _ bytes: Int) {
            for record in records { if let message = record.message { messages.append(Message(message)) } }
            self.bytes += bytes
        }
    }

    private struct State {
        var buckets: [Int32: Bucket] = [:]
        var freedByBrokerThreads = 0
    }

    private let state = Mutex(State())
    private let maxRecords: Int
    private let maxBytes: Int

    init(maxRecords: Int = Limits.returnedRecords, maxKilobytes: Int = Limits.returnedKilobytes) {
        self.maxRecords = maxRecords
        maxBytes = maxKilobytes << 10
    }

    /// The number of messages that are waiting to be freed.
    var count: Int { state.withLock { $0.buckets.values.reduce(0) { $0 + $1.messages.count } } }

    /// The number of messages that broker threads have freed so far.
    var freedByBrokerThreads: Int { state.withLock(\.freedByBrokerThreads) }

    /// Registers the interceptor. Call this method before creating the client. `conf` does not retain the queue, so the
    /// caller must keep the queue alive for longer than the client.
    func attach(to conf: OpaquePointer) {
        rd_kafka_conf_interceptor_add_on_new(
            conf, DeferredFreeQueue.interceptorName, DeferredFreeQueue.onNew, Unmanaged.passUnretained(self).toOpaque())
    }

    private static let interceptorName = "returned-records"

    /// Queues the records of one partition. They normally come from one broker. If the leader changed partway through,
    /// the first record's broker thread frees them all.
    func add(_ records: ArraySlice<RawRecord>) {
        guard let first = records.first(where: { $0.message != nil })?.message else { return }
        add(records, fetchedFrom: rd_kafka_message_broker_id(UnsafePointer<rd_kafka_message_t>(first)))
    }

    /// Queues records for `broker`. If the queue is full, the records of other brokers are freed first, on the calling
    /// thread. One of those brokers may no longer lead any partition, and would then never send the fetch response that
    /// frees its records.
    func add(_ records: ArraySlice<RawRecord>, fetchedFrom broker: Int32) {
        let bytes = records.reduce(0) { $0 + ($1.key?.count ?? 0) + ($1.value?.count ?? 0) }
        let (isQueued, evicted) = state.withLock { state -> (Bool, [Bucket]) in
            var evicted: [Bucket] = []
            if !fits(records.count, bytes, Array(state.buckets.values)) {
                guard fits(records.count, bytes, state.buckets[broker].map { [$0] } ?? []) else { return (false, []) }
                for other in state.buckets.keys where other != broker {
                    evicted.append(state.buckets.removeValue(forKey: other)!)
                }
            }
            state.buckets[broker, default: Bucket()].add(records, bytes)
            return (true, evicted)
        }
        for bucket in evicted { DeferredFreeQueue.free(bucket) }
        if !isQueued {
            var bucket = Bucket()
            bucket.add(records, bytes)
            DeferredFreeQueue.free(bucket)
        }
    }

    /// Returns whether `recordCount` and `bytes` can be added to `buckets` without exceeding the limits.
    private func fits(_ recordCount: Int, _ bytes: Int, _ buckets: [Bucket]) -> Bool {
        buckets.reduce(recordCount) { $0 + $1.messages.count } <= maxRecords
            && buckets.reduce(bytes) { $0 + $1.bytes } <= maxBytes
    }

    /// Frees all queued messages on the calling thread.
    func freeAll() {
        let all = state.withLock { state in
            defer { state.buckets = [:] }
            return state.buckets
        }
        for bucket in all.values { DeferredFreeQueue.free(bucket) }
    }

    private func freeMessages(fetchedFrom broker: Int32) {
        let bucket = state.withLock { state in
            let bucket = state.buckets.removeValue(forKey: broker)
            state.freedByBrokerThreads += bucket?.messages.count ?? 0
            return bucket
        }
        if let bucket { DeferredFreeQueue.free(bucket) }
    }

    private static func free(_ bucket: Bucket) {
        for message in bucket.messages { rd_kafka_message_destroy(message) }
    }

    private static let onNew:
        @convention(c) (
            OpaquePointer?, OpaquePointer?, UnsafeMutableRawPointer?, UnsafeMutablePointer<CChar>?, Int
        ) -> rd_kafka_resp_err_t = { client, _, opaque, _, _ in
            rd_kafka_interceptor_add_on_response_received(client, interceptorName, onResponseReceived, opaque)
        }

    /// The `on_response_received` interceptor. It runs on the broker thread when a response arrives or a request fails.
    /// No lock is held.
    private static let onResponseReceived:
        @convention(c) (
            OpaquePointer?, Int32, UnsafePointer<CChar>?, Int32, Int16, Int16, Int32, Int, Int64, rd_kafka_resp_err_t,
            UnsafeMutableRawPointer?
        ) -> rd_kafka_resp_err_t = { _, _, _, broker, apiKey, _, _, _, _, _, opaque in
            if apiKey == fetchAPIKey {
                Unmanaged<DeferredFreeQueue>.fromOpaque(opaque!).takeUnretainedValue().freeMessages(fetchedFrom: broker)
            }
            return RD_KAFKA_RESP_ERR_NO_ERROR
        }

    /// The API key of a Fetch request in the Kafka protocol.
    private static let fetchAPIKey: Int16 = 1
}
