// Wraps a librdkafka client handle (`rd_kafka_t`) with its configuration and callbacks.
import CRDKafka
import CThread
import Glibc
import Model
import OAuth
import Synchronization
import Threads
import Worker

/// The state that librdkafka's callbacks reach through the opaque pointer. It lives as long as the client.
final class ClientCallbacks {
    let onLog: (@Sendable (Int32, String, String) -> Void)?
    var onRebalance:
        ((rd_kafka_resp_err_t, OpaquePointer?, UnsafeMutablePointer<rd_kafka_topic_partition_list_t>?) -> Void)?
    var onError: ((rd_kafka_resp_err_t, String) -> Void)?
    var onDelivery: ((UnsafePointer<rd_kafka_message_t>) -> Void)?
    /// Used only by consumers.
    let freeQueue = DeferredFreeQueue()
    /// Used only by producers.
    let inFlight = InFlightBuffers()
    /// Whether `rd_kafka_new` has called the interceptors. It may still have failed afterwards.
    var wereInterceptorsCalled = false

    init(onLog: (@Sendable (Int32, String, String) -> Void)?) { self.onLog = onLog }

    static func of(_ opaque: UnsafeMutableRawPointer?) -> ClientCallbacks {
        Unmanaged<ClientCallbacks>.fromOpaque(opaque!).takeUnretainedValue()
    }
}

/// Owns a librdkafka client handle and its callbacks, and destroys the handle exactly once.
final class Client {
    enum Kind {
        /// A consumer that fetches from its partitions continuously.
        case consumer(PrefetchLimits)
        /// A consumer that joins no group, for reading offset ranges and querying metadata.
        case reader
        /// The producer is not transactional if `transactionalID` is nil.
        case producer(transactionalID: String?)
        case admin
    }

    let pointer: OpaquePointer
    let callbacks: ClientCallbacks
    private var topicHandles: [String: OpaquePointer] = [:]
    private var tokenSubscription: (keeper: TokenKeeper, number: Int)?
    private var isDestroyed = false
    /// Whether librdkafka finished shutting down within `destroy`. It stays false if librdkafka hangs, for example
    /// because a message was never freed.
    private(set) var hasShutDown = false

    init(_ options: ClientOptions, _ kind: Kind, clientID: String, extra: [(String, String)] = [])
        throws(TransportFailure)
    {
        let callbacks = ClientCallbacks(onLog: options.onLog)
        let conf = try Client.configuration(Client.settings(options, kind, clientID) + extra, callbacks)
        rd_kafka_conf_set_log_cb(conf, Client.logCallback)
        rd_kafka_conf_set_error_cb(conf, Client.errorCallback)
        // librdkafka's requests for a token go to a queue that nobody reads, because the keeper acts before they are due.
        if options.oauth != nil { rd_kafka_conf_enable_sasl_queue(conf, 1) }
        var isConsumer = false
        switch kind {
        case .consumer:
            rd_kafka_conf_set_rebalance_cb(conf, Client.rebalanceCallback)
            callbacks.freeQueue.attach(to: conf)
            isConsumer = true
        case .reader:
            callbacks.freeQueue.attach(to: conf)
            isConsumer = true
        case .producer: rd_kafka_conf_set_dr_msg_cb(conf, Client.deliveryCallback)
        case .admin: break
        }
        let pointer = try Client.makeHandle(isConsumer ? RD_KAFKA_CONSUMER : RD_KAFKA_PRODUCER, conf, callbacks)
        rd_kafka_set_log_queue(pointer, nil)
        if isConsumer { rd_kafka_poll_set_consumer(pointer) }
        self.pointer = pointer
        self.callbacks = callbacks
        if let (keeper, extensions) = options.oauth { tokenSubscription = (keeper, subscribe(to: keeper, extensions)) }
    }

    /// The client connects to no broker before it has its first token.
    private func subscribe(to keeper: TokenKeeper, _ extensions: [String]) -> Int {
        nonisolated(unsafe) let pointer = pointer
        return keeper.subscribe { token in
            var strings = extensions.map { UnsafePointer<CChar>(strdup($0)) }
            defer { for string in strings { free(UnsafeMutablePointer(mutating: string)) } }
            let expiresAt = token.expiresAt ?? TrustedClock.systemClocks().real + 365 * CivilTime.millisecondsPerDay
            // This fails only for a token that has expired, whose successor the keeper is already fetching.
            rd_kafka_oauthbearer_set_token(pointer, token.secret, expiresAt, "rfmd", &strings, extensions.count, nil, 0)
        }
    }

    static func configuration(_ properties: [(String, String)], _ callbacks: ClientCallbacks) throws(TransportFailure)
        -> OpaquePointer
    {
        let conf = rd_kafka_conf_new()!
        for (name, value) in properties {
            var text = [CChar](repeating: 0, count: 512)
            if rd_kafka_conf_set(conf, name, value, &text, text.count) != RD_KAFKA_CONF_OK {
                rd_kafka_conf_destroy(conf)
                throw .fatal("\(name): \(stringFromCBuffer(text))")
            }
        }
        let opaque = Unmanaged.passUnretained(callbacks).toOpaque()
        rd_kafka_conf_set_opaque(conf, opaque)
        rd_kafka_conf_interceptor_add_on_new(conf, faultInterceptorName, reportThreadFaults, opaque)
        return conf
    }

    private static let faultInterceptorName = "thread-faults"

    /// An `on_new` interceptor. librdkafka starts its threads with every signal blocked, so without it a crash in one
    /// of them would end the process without a message.
    private static let reportThreadFaults:
        @convention(c) (
            OpaquePointer?, OpaquePointer?, UnsafeMutableRawPointer?, UnsafeMutablePointer<CChar>?, Int
        ) -> rd_kafka_resp_err_t = { client, _, opaque, _, _ in
            ClientCallbacks.of(opaque).wereInterceptorsCalled = true
            return rd_kafka_interceptor_add_on_thread_start(
                client, faultInterceptorName,
                { _, _, _, _ in
                    rfmd_report_thread_faults()
                    return RD_KAFKA_RESP_ERR_NO_ERROR
                }, nil)
        }

    /// Takes ownership of `conf`.
    static func makeHandle(_ type: rd_kafka_type_t, _ conf: OpaquePointer, _ callbacks: ClientCallbacks)
        throws(TransportFailure) -> OpaquePointer
    {
        var text = [CChar](repeating: 0, count: 512)
        guard let pointer = rd_kafka_new(type, conf, &text, text.count) else {
            // If `rd_kafka_new` fails after calling the interceptors, it has already freed the configuration's
            // interceptors. Before librdkafka 2.13, `rd_kafka_conf_destroy` would free them again (librdkafka's issue
            // 4142), so we leak the small remainder of the configuration instead.
            if !callbacks.wereInterceptorsCalled { rd_kafka_conf_destroy(conf) }
            throw .fatal(stringFromCBuffer(text))
        }
        return pointer
    }

    /// Creates a client for querying high watermarks. It must be `read_uncommitted`, because a `read_committed` client
    /// gets the last stable offset instead.
    static func forHighWatermarks(_ options: ClientOptions, clientID: String) throws(TransportFailure) -> Client {
        try Client(options, .reader, clientID: clientID, extra: [("isolation.level", "read_uncommitted")])
    }

    /// Returns the client's properties in the order in which they are set: rfmd's defaults, then the user's properties,
    /// then the properties that the user must not override.
    private static func settings(_ options: ClientOptions, _ kind: Kind, _ clientID: String) -> [(String, String)] {
        // A client that is created only to validate its properties has no brokers.
        var settings = options.bootstrap.isEmpty ? [] : [("bootstrap.servers", options.bootstrap)]
        settings += [
            ("client.id", clientID), ("log.queue", "true"), ("socket.nagle.disable", "true"),
            ("socket.keepalive.enable", "true"), ("reconnect.backoff.max.ms", "2000"),
        ]
        settings += NewerProperties.noMetricsPush
        switch kind {
        case .consumer, .reader:
            settings +=
                [
                    ("fetch.message.max.bytes", "1048576"), ("fetch.max.bytes", "67108864"),
                    ("fetch.error.backoff.ms", "100"),
                ] + NewerProperties.queueBackoff
            // A reader reads partitions to the end, one at a time. At the end of a partition, the broker holds a fetch
            // for `fetch.wait.max.ms`, so keep that wait short.
            let (prefetch, wait) =
                if case .consumer(let prefetch) = kind { (prefetch, 50) } else { (PrefetchLimits.onePartition, 5) }
            settings += [
                ("queued.min.messages", String(prefetch.records)),
                ("queued.max.messages.kbytes", String(prefetch.kilobytes)), ("fetch.wait.max.ms", String(wait)),
                ("heartbeat.interval.ms", String(ClientOptions.defaultHeartbeatInterval)),
            ]
        case .producer:
            // The transaction timeout is a compromise. It must cover the time from a batch's first message to its
            // commit. But if the producer dies, whoever takes over its partitions has to wait for that timeout.
            //
            // Messages linger until there are enough for a request. This never delays the last messages of a
            // transaction, because the commit flushes them at once.
            //
            // A broker rejects produce requests for a partition until the previous transaction's markers are written,
            // which takes a few milliseconds. The retry backoff is therefore much shorter than the default of 100 ms
            // (docs/development/decisions/0018).
            settings += [
                ("linger.ms", "50"), ("retry.backoff.ms", "10"), ("compression.codec", "lz4"),
                ("queue.buffering.max.messages", "1000000"),
                ("transaction.timeout.ms", String(ClientOptions.defaultTransactionTimeout)),
            ]
        case .admin: break
        }
        settings += options.properties.filter { $0.name != ClientOptions.groupProtocol }.map { ($0.name, $0.value) }
        // rfmd does not read statistics, and they would pile up in a client that is not polled.
        settings.append(("statistics.interval.ms", "0"))
        switch kind {
        case .consumer, .reader:
            // Even clients that never join the group use the group id. librdkafka looks up the group coordinator
            // regardless, and the principal may not be authorised for any other group.
            settings += [
                ("group.id", options.group),
                ("enable.auto.commit", "false"), ("enable.auto.offset.store", "false"),
                ("isolation.level", "read_committed"),
                ("auto.offset.reset", "error"), ("enable.partition.eof", "true"), ("check.crcs", "true"),
                ("partition.assignment.strategy", "range"), ("allow.auto.create.topics", "false"),
                ("receive.message.max.bytes", String(options.maxResponseBytes)),
            ]
            settings += NewerProperties.classicProtocol
        case .producer(let transactionalID?): settings += [("transactional.id", transactionalID)]
        case .producer(nil): break
        case .admin: break
        }
        return settings
    }

    /// Returns the group's committed offsets. Partitions without a committed offset are omitted.
    func committed(_ partitions: [TopicPartition], timeout: Int32 = 5_000) throws(TransportFailure) -> [TopicPartition:
        Int64]
    {
        let list = PartitionList(partitions)
        let error = rd_kafka_committed(pointer, list.pointer, timeout)
        if error != RD_KAFKA_RESP_ERR_NO_ERROR { throw TransportFailure(error, "committed offsets") }
        var offsets: [TopicPartition: Int64] = [:]
        for (partition, offset, error) in PartitionList.elements(list.pointer) {
            if error != RD_KAFKA_RESP_ERR_NO_ERROR {
                throw TransportFailure(error, "committed offset of \(partition)")
            }
            if offset >= 0 { offsets[partition] = offset }
        }
        return offsets
    }

    /// Returns the handle of a topic, which is valid until the client is destroyed.
    func topicHandle(_ name: String) throws(TransportFailure) -> OpaquePointer {
        if let cached = topicHandles[name] { return cached }
        guard let handle = rd_kafka_topic_new(pointer, name, nil) else {
            throw TransportFailure(rd_kafka_last_error(), "topic \(name)")
        }
        topicHandles[name] = handle
        return handle
    }

    /// Destroys the client without leaving the group or waiting for in-flight requests.
    ///
    /// librdkafka 2.0.2 joins its threads here, and one of them may never exit (seen when an input topic is deleted
    /// while it is consumed). The call therefore runs on its own thread, and the client is abandoned after
    /// `destroyTimeoutMilliseconds`.
    func destroy() {
        if isDestroyed { return }
        isDestroyed = true
        if let (keeper, number) = tokenSubscription { keeper.unsubscribe(number) }
        for handle in topicHandles.values { rd_kafka_topic_destroy(handle) }
        topicHandles = [:]
        // Destroying a producer runs its callbacks on the background thread, possibly after their owner is gone.
        (callbacks.onDelivery, callbacks.onError) = (nil, nil)
        let destruction = Destruction(pointer, callbacks)
        SystemThread.detached("client-end") { destruction.run() }
        let deadline = TrustedClock.monotonic() + Client.destroyTimeoutMilliseconds
        while !destruction.hasShutDown && TrustedClock.monotonic() < deadline { usleep(500) }
        hasShutDown = destruction.hasShutDown
    }

    private static let destroyTimeoutMilliseconds: Int64 = 3_000

    /// Destroys a client handle, and keeps the callback state alive until the handle is gone.
    private final class Destruction: Sendable {
        private nonisolated(unsafe) let pointer: OpaquePointer
        private nonisolated(unsafe) let callbacks: ClientCallbacks
        private let ended = Atomic(false)

        init(_ pointer: OpaquePointer, _ callbacks: ClientCallbacks) {
            self.pointer = pointer
            self.callbacks = callbacks
        }

        var hasShutDown: Bool { ended.load(ordering: .acquiring) }

        func run() {
            ClientHandle.destroy(pointer)
            ended.store(true, ordering: .releasing)
        }
    }

    deinit { destroy() }

    /// Calls `body` with the metadata of each topic, including topics that currently have no leader. It does not
    /// auto-create topics. With `localTopicsOnly`, it requests only the topics for which this client has a handle.
    /// `timeout` is in ms.
    func describeTopics(localTopicsOnly: Bool = false, within timeout: Int32, _ body: (rd_kafka_metadata_topic) -> Void)
        throws(TransportFailure)
    {
        var metadata: UnsafePointer<rd_kafka_metadata>?
        let error = rd_kafka_metadata(pointer, localTopicsOnly ? 0 : 1, nil, &metadata, timeout)
        guard error == RD_KAFKA_RESP_ERR_NO_ERROR, let metadata else { throw TransportFailure(error, "topics") }
        defer { rd_kafka_metadata_destroy(metadata) }
        for index in 0..<Int(metadata.pointee.topic_cnt) { body(metadata.pointee.topics[index]) }
    }

    /// Returns whether the topic exists. Also returns false if no broker responds within a second.
    func hasTopic(_ name: String) -> Bool {
        guard let topic = rd_kafka_topic_new(pointer, name, nil) else { return false }
        defer { rd_kafka_topic_destroy(topic) }
        var metadata: UnsafePointer<rd_kafka_metadata>?
        guard rd_kafka_metadata(pointer, 0, topic, &metadata, 1_000) == RD_KAFKA_RESP_ERR_NO_ERROR, let metadata else {
            return false
        }
        defer { rd_kafka_metadata_destroy(metadata) }
        return metadata.pointee.topic_cnt == 1 && metadata.pointee.topics[0].err == RD_KAFKA_RESP_ERR_NO_ERROR
    }

    /// Refreshes a topic's metadata. librdkafka keeps stale leaders in its cache for topics that the client does not
    /// consume. A failure needs no handling: the next request for the topic fails too, which triggers another refresh.
    func refreshMetadata(_ name: String) { _ = hasTopic(name) }

    /// Drains the queue of a consumer that has no assignment. Only errors arrive there, and librdkafka also logs them.
    func drainErrors() {
        while let message = rd_kafka_consumer_poll(pointer, 0) { rd_kafka_message_destroy(message) }
    }

    /// Returns the ids of the brokers that are running. `timeout` is in ms.
    func brokerIDs(within timeout: Int32) throws(TransportFailure) -> [Int32] {
        var metadata: UnsafePointer<rd_kafka_metadata>?
        let error = rd_kafka_metadata(pointer, 0, nil, &metadata, timeout)
        guard error == RD_KAFKA_RESP_ERR_NO_ERROR, let metadata else { throw TransportFailure(error, "brokers") }
        defer { rd_kafka_metadata_destroy(metadata) }
        return UnsafeBufferPointer(start: metadata.pointee.brokers, count: Int(metadata.pointee.broker_cnt)).map(\.id)
    }

    private static let logCallback:
        @convention(c) (OpaquePointer?, Int32, UnsafePointer<CChar>?, UnsafePointer<CChar>?) -> Void = {
            client, level, facility, text in
            guard let opaque = rd_kafka_opaque(client), let facility, let text else { return }
            let line = String(cString: text)
            // The user's properties go to both consumers and producers, so each client type warns about the properties
            // meant for the other.
            if line.contains("property and will be ignored by this") { return }
            ClientCallbacks.of(opaque).onLog?(Client.level(level, of: line), String(cString: facility), line)
        }

    /// Suffixes of the warnings that librdkafka logs during a normal startup. They occur when the coordinator has only
    /// just started, or is still completing the previous producer's transaction. librdkafka retries these errors
    /// itself.
    private static let expectedWarnings = [
        RD_KAFKA_RESP_ERR_CONCURRENT_TRANSACTIONS, RD_KAFKA_RESP_ERR_COORDINATOR_LOAD_IN_PROGRESS,
        RD_KAFKA_RESP_ERR_COORDINATOR_NOT_AVAILABLE, RD_KAFKA_RESP_ERR_NOT_COORDINATOR,
    ].map { "\(String(cString: rd_kafka_err2str($0))): retrying" }

    /// Fencing is the normal result of a takeover. The fenced worker logs the consequences itself.
    private static let fencingTexts = [
        "fenced by a newer instance", String(cString: rd_kafka_err2str(RD_KAFKA_RESP_ERR_INVALID_PRODUCER_EPOCH)),
    ]

    /// Returns the syslog level for a librdkafka log line. Expected warnings are lowered to info.
    package static func level(_ level: Int32, of line: String) -> Int32 {
        let isExpected = expectedWarnings.contains { line.hasSuffix($0) } || fencingTexts.contains { line.contains($0) }
        return isExpected ? max(level, LOG_INFO) : level
    }

    private static let errorCallback:
        @convention(c) (OpaquePointer?, Int32, UnsafePointer<CChar>?, UnsafeMutableRawPointer?) -> Void = {
            _, code, text, opaque in
            ClientCallbacks.of(opaque).onError?(rd_kafka_resp_err_t(code), text.map { String(cString: $0) } ?? "")
        }

    private static let rebalanceCallback:
        @convention(c) (
            OpaquePointer?, rd_kafka_resp_err_t, UnsafeMutablePointer<rd_kafka_topic_partition_list_t>?,
            UnsafeMutableRawPointer?
        ) -> Void = { client, error, partitions, opaque in
            ClientCallbacks.of(opaque).onRebalance?(error, client, partitions)
        }

    static let deliveryCallback:
        @convention(c) (OpaquePointer?, UnsafePointer<rd_kafka_message_t>?, UnsafeMutableRawPointer?) -> Void = {
            _, message, opaque in
            if let message { ClientCallbacks.of(opaque).onDelivery?(message) }
        }
}

/// Returns the NUL-terminated string that librdkafka wrote into `buffer`.
func stringFromCBuffer(_ buffer: [CChar]) -> String {
    String(decoding: buffer.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
}
