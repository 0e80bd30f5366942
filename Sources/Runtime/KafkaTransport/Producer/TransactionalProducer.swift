// A transactional producer that commits a batch's messages and input offsets atomically.
import CRDKafka
import Glibc
import Model
import Threads
import Worker

package final class TransactionalProducer: TransactionSink {
    private var client: Client
    /// Set when the client was destroyed with its transaction still open. The next transaction creates a new client
    /// with the same `transactional.id`, which aborts the old transaction.
    private var needsClient = false
    private let makeClient: (ProducerSizeLimits) throws(TransportFailure) -> Client
    private var sizeLimits: ProducerSizeLimits
    /// Stored with the offsets, so that another instance can say where a shard's snapshots are.
    private let instance: String
    private let adviceByErrorCode: [Int32: String]
    private var isCancelled: () -> Bool = { false }
    private var transaction: OpenTransaction?

    /// The state of the open transaction.
    private struct OpenTransaction {
        /// The names of the topics that the transaction writes to.
        var topics: [String] = []
        /// The number of messages in the transaction so far.
        var messages = 0
        /// The offsets of the tracked messages, by message index. A message is tracked if the caller wants to know its
        /// offset after the commit. An offset is -1 until the message is delivered.
        var offsets: [Int: Int64] = [:]
        var tooLarge: [ProducerSizeLimits.RejectedMessage] = []
        /// A description of the first delivery failure.
        var deliveryFailure: String?
        /// Set when librdkafka reported a message as delivered without an offset. The message may be lost, and
        /// librdkafka would commit without it.
        var hasUnacknowledgedMessage = false
        /// Set when librdkafka stops accepting messages because the transaction has already failed. Later messages are
        /// skipped, and `commit` or `abort` reports the cause. The client is never reused after this, so it does not
        /// matter that the skipped messages get no delivery report.
        var produceFailure: TransportFailure?
    }

    /// `messageBytes` is the largest expected message size, including headers.
    /// The `transactional.id` is `GROUP/NAME`, so a later producer with the same group and name fences this one.
    package init(_ options: ClientOptions, name: String, messageBytes: Int) throws(TransportFailure) {
        adviceByErrorCode = TransactionalProducer.adviceByErrorCode(options)
        makeClient = { (sizeLimits) throws(TransportFailure) in
            try Client(
                options, .producer(transactionalID: "\(options.group)/\(name)"), clientID: "rfmd-\(name)",
                extra: [
                    ("message.max.bytes", String(sizeLimits.messageBytes)),
                    ("batch.size", String(sizeLimits.batchBytes)),
                    (
                        "queue.buffering.max.kbytes",
                        String(options.producerQueueKilobytes(largestMessageBytes: sizeLimits.messageBytes))
                    ),
                ])
        }
        instance = options.instance
        sizeLimits = ProducerSizeLimits(messageBytes: messageBytes, batchBytes: options.batchBytes)
        client = try makeClient(sizeLimits)
        installDeliveryCallback()
    }

    private func installDeliveryCallback() {
        let inFlight = client.callbacks.inFlight
        client.callbacks.onDelivery = { [unowned self] message in
            let opaque = MessageOpaque(message.pointee._private)
            inFlight.release(opaque.block)
            let delivery = DeliveryReport(message)
            if delivery.isStored {
                if opaque.isTracked { transaction?.offsets[opaque.index] = message.pointee.offset }
                return
            }
            if message.pointee.err == RD_KAFKA_RESP_ERR_NO_ERROR { transaction?.hasUnacknowledgedMessage = true }
            switch message.pointee.err {
            case RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE:
                transaction?.tooLarge.append(
                    .init(index: opaque.index, bytes: message.pointee.len + message.pointee.key_len))
            case RD_KAFKA_RESP_ERR__PURGE_QUEUE, RD_KAFKA_RESP_ERR__PURGE_INFLIGHT: break
            default: if transaction?.deliveryFailure == nil { transaction?.deliveryFailure = delivery.failure.text }
            }
        }
    }

    /// The per-message opaque pointer that comes back in the delivery report. It packs the message's index in the
    /// transaction, the memory block that holds the message, and whether its offset is tracked.
    private struct MessageOpaque {
        var index: Int
        var block: Int
        var isTracked: Bool

        init(index: Int, block: Int, isTracked: Bool) {
            (self.index, self.block, self.isTracked) = (index, block, isTracked)
        }

        init(_ pointer: UnsafeMutableRawPointer?) {
            let bits = UInt(bitPattern: pointer)
            self.init(index: Int(bits >> 24), block: Int(bits >> 1 & 0x7F_FFFF), isTracked: bits & 1 == 1)
        }

        var pointer: UnsafeMutableRawPointer? {
            UnsafeMutableRawPointer(bitPattern: UInt(index) << 24 | UInt(block) << 1 | (isTracked ? 1 : 0))
        }
    }

    deinit { close() }

    package func close() { client.destroy() }

    private func topic(_ name: String) throws(TransportFailure) -> OpaquePointer {
        do { return try client.topicHandle(name) } catch { throw error.asAbort }
    }

    package func initialize(cancelled: @escaping () -> Bool) throws(TransportFailure) {
        isCancelled = cancelled
        try initTransactions(cancelled: cancelled)
    }

    private func initTransactions(cancelled: () -> Bool) throws(TransportFailure) {
        while true {
            guard let error = rd_kafka_init_transactions(client.pointer, 2_000) else { return }
            let advice = adviceByErrorCode[rd_kafka_error_code(error).rawValue] ?? fatalErrorAdvice
            let failure = TransportFailure(taking: error, "initialise transactions")
            if let advice { throw .denied("\(failure.text). \(advice)") }
            guard case .retriable = failure, !cancelled() else { throw failure }
            rd_kafka_poll(client.pointer, 0)
        }
    }

    /// Advice for the underlying cause of a fatal error, if any. The failed call itself may return only the generic
    /// fatal error code.
    private var fatalErrorAdvice: String? {
        var text = [CChar](repeating: 0, count: 512)
        return adviceByErrorCode[rd_kafka_fatal_error(client.pointer, &text, text.count).rawValue]
    }

    /// Returns advice for the operator, keyed by error code. Each of these errors means that the brokers have
    /// permanently rejected the producer.
    private static func adviceByErrorCode(_ options: ClientOptions) -> [Int32: String] {
        [
            RD_KAFKA_RESP_ERR_INVALID_TRANSACTION_TIMEOUT.rawValue:
                "transaction.timeout.ms (\(options.transactionTimeoutMilliseconds)) is higher than the brokers allow. Lower it in kafka.properties, or raise their "
                + "transaction.max.timeout.ms",
            RD_KAFKA_RESP_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED.rawValue:
                "rfmd's Kafka user needs WRITE and DESCRIBE permissions on transactional ids that begin with '\(options.group)/'",
        ]
    }

    private func begin() throws(TransportFailure) {
        if transaction != nil { return }
        if needsClient { try replaceClient() }
        if let error = rd_kafka_begin_transaction(client.pointer) {
            throw TransportFailure(taking: error, "begin").asAbort
        }
        transaction = OpenTransaction()
    }

    package func produce(_ chunk: MessageChunk) throws(TransportFailure) {
        try begin()
        transaction?.topics = chunk.topics
        let headers = chunk.headers.map { $0.isEmpty ? nil : TransactionalProducer.headers($0) }
        defer { for list in headers { if let list { rd_kafka_headers_destroy(list) } } }
        var handles: [OpaquePointer] = []
        for name in chunk.topics { handles.append(try topic(name)) }
        if chunk.messages.isEmpty || transaction?.produceFailure != nil { return }
        let first = transaction?.messages ?? 0
        transaction?.messages += chunk.messages.count
        let (block, bytes) = client.callbacks.inFlight.store(chunk.bytes, messages: chunk.messages.count)
        for (index, message) in chunk.messages.enumerated() {
            if transaction?.produceFailure != nil { return }
            let opaque = MessageOpaque(index: first + index, block: block, isTracked: message.isTracked)
            try produce(message, opaque, bytes, handles[message.topic], headers[message.headers])
        }
    }

    package func commit(_ inputs: InputOffsets) throws(TransportFailure) -> CommitOutcome {
        try begin()
        if hasOversizedMessages { return abandonTransaction() }
        do throws(TransportFailure) {
            try sendOffsets(inputs)
            if let produceFailure = transaction?.produceFailure { throw produceFailure }
            // The commit would also flush, but the delivery reports must be checked before it starts. The wait is
            // bounded, because messages time out with their transaction.
            rd_kafka_flush(client.pointer, -1)
            if transaction?.hasUnacknowledgedMessage == true {
                throw .abort("the transaction was not committed because a message may be missing")
            }
            if let error = rd_kafka_commit_transaction(client.pointer, -1) {
                throw TransportFailure(taking: error, "commit").asAbort
            }
        } catch {
            // A message that the broker rejects as too large can fail any of the calls above. Only the message's
            // delivery report reveals the cause.
            if !hasOversizedMessages { rd_kafka_poll(client.pointer, 100) }
            if case .fenced = error { throw error }
            guard hasOversizedMessages else { throw addingDetail(error) }
            return abandonTransaction()
        }
        defer { transaction = nil }
        let offsets = transaction?.offsets ?? [:]
        return .committed(offsets: offsets.sorted { $0.key < $1.key }.map(\.value))
    }

    /// Sleeps briefly after a commit. The coordinator writes the transaction markers after it has responded to the
    /// commit. A transaction that starts before then gets CONCURRENT_TRANSACTIONS, and librdkafka waits 20 ms to retry
    /// (docs/development/decisions/0018).
    package func waitForMarkers() { usleep(TransactionalProducer.markerWaitMicroseconds) }

    private static let markerWaitMicroseconds: useconds_t = 4_000

    package func serveCallbacks() { rd_kafka_poll(client.pointer, 0) }

    package func abort(_ inputs: InputOffsets) throws(TransportFailure) {
        try begin()
        try sendOffsets(inputs)
        // Flush first, because an abort purges the messages that have not been sent yet.
        let flushed = rd_kafka_flush(client.pointer, TransactionalProducer.flushTimeoutMilliseconds)
        if let error = rd_kafka_abort_transaction(client.pointer, -1) {
            throw TransportFailure(taking: error, "abort").asAbort
        }
        defer { transaction = nil }
        if let produceFailure = transaction?.produceFailure { throw produceFailure }
        if let deliveryFailure = transaction?.deliveryFailure { throw .abort(deliveryFailure) }
        if flushed != RD_KAFKA_RESP_ERR_NO_ERROR { throw TransportFailure(flushed, "flush").asAbort }
    }

    private static let flushTimeoutMilliseconds: Int32 = 30_000

    private var hasOversizedMessages: Bool { transaction?.tooLarge.isEmpty == false }

    /// Adds detail to librdkafka's terse error: the first delivery failure, and any topic that no longer exists.
    private func addingDetail(_ failure: TransportFailure) -> TransportFailure {
        var text = failure.text
        if let deliveryFailure = transaction?.deliveryFailure { text += "; \(deliveryFailure)" }
        var known: Set<String> = []
        do throws(TransportFailure) {
            try client.describeTopics(within: 2_000) { known.insert(String(cString: $0.topic)) }
            for topic in transaction?.topics ?? [] where !known.contains(topic) {
                text += "; the topic '\(topic)' no longer exists: restart rfmd to create it"
            }
        } catch {
            // Without metadata, report only what is already known.
        }
        switch failure {
        case .abort: return .abort(text)
        case .missing: return .missing(text)
        case .fatal: return .fatal(text)
        case .retriable, .fenced, .denied: return failure
        }
    }

    private func sendOffsets(_ inputs: InputOffsets) throws(TransportFailure) {
        if inputs.offsets.isEmpty { return }
        let list = PartitionList(inputs.offsets)
        list.setMetadata(instance)
        guard let membership = inputs.membership as? ConsumerMembership else {
            throw .fatal("cannot send offsets without Kafka consumer group metadata")
        }
        // A retriable failure is retried with the same arguments. This is safe because the offsets are not visible
        // before the commit.
        var attempts = 0
        while let error = rd_kafka_send_offsets_to_transaction(client.pointer, list.pointer, membership.pointer, 30_000)
        {
            attempts += 1
            let failure = TransportFailure(taking: error, "send offsets")
            guard case .retriable = failure, attempts < 10 else { throw failure.asAbort }
        }
    }

    /// Destroys the client and leaves the open transaction for the next client to abort. After a rejected message, this
    /// client's sequence numbers no longer match the broker's.
    private func abandonTransaction() -> CommitOutcome {
        let oversized = sizeLimits.adjust(after: transaction?.tooLarge ?? [])
        transaction = nil
        close()
        needsClient = true
        return oversized.isEmpty ? .retry : .refused(tooLarge: oversized.sorted())
    }

    package func abortAbandonedTransaction() throws(TransportFailure) { if needsClient { try replaceClient() } }

    private func replaceClient() throws(TransportFailure) {
        if isCancelled() { throw .abort("cancelled") }
        client = try makeClient(sizeLimits)
        needsClient = false
        installDeliveryCallback()
        let deadline = TrustedClock.monotonic() + TransactionalProducer.replaceTimeoutMilliseconds
        do throws(TransportFailure) {
            try initTransactions { isCancelled() || TrustedClock.monotonic() > deadline }
        } catch {
            throw error.asAbort
        }
    }

    private static let replaceTimeoutMilliseconds: Int64 = 30_000

    private func produce(
        _ message: OutputMessage, _ opaque: MessageOpaque, _ bytes: UnsafeRawBufferPointer, _ topic: OpaquePointer,
        _ headers: OpaquePointer?
    ) throws(TransportFailure) {
        if opaque.isTracked { transaction?.offsets[opaque.index] = -1 }
        let base = bytes.baseAddress
        while true {
            let list = headers.flatMap { rd_kafka_headers_copy($0) }
            let error = rfmd_produce_to(
                client.pointer, topic, message.partition, 0, message.key.flatMap { base?.advanced(by: $0.lowerBound) },
                message.key?.count ?? 0, message.value.flatMap { base?.advanced(by: $0.lowerBound) },
                message.value?.count ?? 0, list, message.timestamp ?? 0, opaque.pointer)
            if error == RD_KAFKA_RESP_ERR_NO_ERROR { return }
            if let list { rd_kafka_headers_destroy(list) }
            switch error {
            // Serving delivery reports frees space in the queue. The poll returns as soon as it has served one.
            case RD_KAFKA_RESP_ERR__QUEUE_FULL: rd_kafka_poll(client.pointer, 50)
            case RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE:
                let bytes =
                    (message.key?.count ?? 0) + (message.value?.count ?? 0) + TransactionalProducer.bytes(of: headers)
                transaction?.tooLarge.append(.init(index: opaque.index, bytes: bytes, wasRejectedLocally: true))
                client.callbacks.inFlight.release(opaque.block)
                return
            case RD_KAFKA_RESP_ERR__STATE, RD_KAFKA_RESP_ERR__FATAL:
                transaction?.produceFailure = TransactionalProducer.produceError(error, topic)
                return
            default: throw TransactionalProducer.produceError(error, topic)
            }
        }
    }

    private static func produceError(_ error: rd_kafka_resp_err_t, _ topic: OpaquePointer) -> TransportFailure {
        TransportFailure(error, "produce to \(String(cString: rd_kafka_topic_name(topic)))").asAbort
    }

    /// Returns an upper bound on the encoded size of the headers.
    private static func bytes(of headers: OpaquePointer?) -> Int {
        var (sum, index) = (0, 0)
        var (name, value, length) = (nil as UnsafePointer<CChar>?, nil as UnsafeRawPointer?, 0)
        while let headers, rd_kafka_header_get_all(headers, index, &name, &value, &length) == RD_KAFKA_RESP_ERR_NO_ERROR
        {
            sum += 16 + (name.map { strlen($0) } ?? 0) + length
            index += 1
        }
        return sum
    }

    static func headers(_ headers: [RecordHeader]) -> OpaquePointer {
        let list: OpaquePointer = rd_kafka_headers_new(headers.count)
        for header in headers {
            if let value = header.value {
                value.withUnsafeBytes {
                    // An empty value differs from a null value, and librdkafka distinguishes them by the pointer.
                    let base = $0.baseAddress ?? UnsafeRawPointer(bitPattern: 1)
                    _ = rd_kafka_header_add(list, header.name, -1, base, $0.count)
                }
            } else {
                rd_kafka_header_add(list, header.name, -1, nil, 0)
            }
        }
        return list
    }
}

extension TransportFailure {
    /// Turns a retriable failure into an abort, because the transaction's outcome is unknown once we stop retrying.
    fileprivate var asAbort: TransportFailure {
        if case .retriable(let text) = self { return .abort(text) }
        return self
    }
}
