// The librdkafka settings that the user controls, and the checks that keep them from breaking rfmd's guarantees.
import CRDKafka
import Model
import OAuth
import Worker

package struct ClientOptions: Sendable {
    package var bootstrap: String
    package var group: String
    package var instance: String
    /// The librdkafka properties from the user's configuration.
    package var properties: [(name: String, value: String)]
    /// Supplies the token for OAUTHBEARER. The SASL extensions are names and values in turns.
    package var oauth: (keeper: TokenKeeper, extensions: [String])?
    /// The size of the largest record that the consumed topics allow, in bytes. A fetch response can be this large.
    package var maxRecordBytes = 0
    /// The size of the largest record batch that every output topic accepts, in bytes.
    package var maxBatchBytes = 1_000_000
    /// Receives librdkafka's log lines (syslog level, facility and message) on the thread that polls the client.
    package var onLog: (@Sendable (Int32, String, String) -> Void)?

    package init(
        bootstrap: String, group: String, instance: String, properties: [(name: String, value: String)] = [],
        onLog: (@Sendable (Int32, String, String) -> Void)? = nil
    ) {
        self.bootstrap = bootstrap
        self.group = group
        self.instance = instance
        self.properties = properties
        self.onLog = onLog
    }

    /// The properties that the user must not set, each with the reason.
    package static let protected: [String: String] = [
        "bootstrap.servers": "set kafka.bootstrap", "metadata.broker.list": "set kafka.bootstrap",
        "group.id": "set kafka.group", "group.instance.id": "rfmd derives it from the instance and the worker",
        "client.id": "rfmd derives it from the instance and the worker",
        "transactional.id": "rfmd derives it from the group, the instance and the worker",
        "enable.auto.commit": "offsets are committed in the same transaction as the events",
        "enable.auto.offset.store": "offsets are committed in the same transaction as the events",
        "auto.commit.enable": "offsets are committed in the same transaction as the events",
        "isolation.level": "aborted records must not be counted",
        "enable.idempotence": "transactions require idempotence",
        "acks": "transactions require acks=all", "request.required.acks": "transactions require acks=all",
        "max.in.flight": "transactions allow at most 5 requests in flight",
        "max.in.flight.requests.per.connection": "transactions allow at most 5 requests in flight",
        "auto.offset.reset": "an out-of-range offset must be reported, not skipped",
        "partition.assignment.strategy": "a worker must get the same partition of every input topic",
        "enable.partition.eof": "rfmd needs it to detect that it has caught up",
        "check.crcs": "corrupt records must be detected",
        "log.queue": "rfmd polls the log queue itself",
        "enable.gapless.guarantee": "it is incompatible with transactions",
        "delivery.report.only.error": "rfmd checks every delivery report",
        "max.poll.records": "librdkafka has no such property",
        "allow.auto.create.topics": "rfmd creates its own topics with the correct partition count",
        "test.mock.num.brokers": "it would replace the real brokers with mock ones",
        "plugin.library.paths": "plugins could change records",
    ]

    /// rfmd overrides this property instead of refusing it, because earlier releases accepted it.
    package static let groupProtocol = "group.protocol"

    /// Returns an error for each property that is protected, is unknown or has an invalid value.
    package static func problems(_ properties: [(name: String, value: String)]) -> [(name: String, message: String)] {
        let conf = rd_kafka_conf_new()
        defer { rd_kafka_conf_destroy(conf) }
        return properties.compactMap { name, value in
            if let reason = protected[name] { return (name, "cannot be set: \(reason)") }
            if name == groupProtocol { return nil }
            var text = [CChar](repeating: 0, count: 512)
            if rd_kafka_conf_set(conf, name, value, &text, text.count) == RD_KAFKA_CONF_OK { return nil }
            return (name, stringFromCBuffer(text))
        }
    }

    /// Creates and destroys a consumer and a producer with these properties, and returns the error if that fails. This
    /// finds conflicting properties and unreadable certificates without contacting a broker.
    package static func clientCreationError(_ properties: [(name: String, value: String)]) -> String? {
        // Skip the check for Kerberos, the default SASL mechanism, because creating a client would run kinit.
        let mechanism =
            properties.last { $0.name == "sasl.mechanism" || $0.name == "sasl.mechanisms" }?.value ?? "GSSAPI"
        let isKerberos = mechanism.uppercased() == "GSSAPI"
        if isKerberos
            && properties.contains(where: { $0.name == "security.protocol" && $0.value.lowercased().hasPrefix("sasl") })
        {
            return nil
        }
        let options = ClientOptions(bootstrap: "", group: "trial", instance: "trial", properties: properties)
        do throws(TransportFailure) {
            for kind in [Client.Kind.consumer(PrefetchLimits(partitions: 1)), .producer(transactionalID: "trial")] {
                try Client(options, kind, clientID: "trial").destroy()
            }
        } catch { return error.text }
        return nil
    }

    /// The consumer's `receive.message.max.bytes`. If a response exceeds it, librdkafka disconnects and retries the
    /// fetch forever. The default is too small for topics that allow 100 MB records.
    var maxResponseBytes: Int {
        let configured =
            properties.last { $0.name == "receive.message.max.bytes" }.flatMap { Int($0.value) } ?? 100_000_000
        return min(max(configured, maxRecordBytes + ClientOptions.responseMargin), Int(Int32.max))
    }

    /// Returns the producer's `queue.buffering.max.kbytes`. The queue must hold the largest message, or
    /// that message could never be enqueued.
    func producerQueueKilobytes(largestMessageBytes: Int) -> Int {
        let configured = properties.last { $0.name == "queue.buffering.max.kbytes" }.flatMap { Int($0.value) }
        return max(configured ?? Limits.unconfirmedKilobytes, largestMessageBytes / 1_024 + 1)
    }

    /// The producer's initial `batch.size`.
    var batchBytes: Int {
        min(properties.last { $0.name == "batch.size" }.flatMap { Int($0.value) } ?? 1_000_000, maxBatchBytes)
    }

    /// Extra space for the rest of a fetch response, including the data of other partitions.
    private static let responseMargin = 1 << 20

    /// The effective `transaction.timeout.ms`, after which the coordinator aborts an open transaction.
    package var transactionTimeoutMilliseconds: Int64 {
        properties.last { $0.name == "transaction.timeout.ms" }.flatMap { Int64($0.value) }
            ?? ClientOptions.defaultTransactionTimeout
    }

    /// The configured `heartbeat.interval.ms`. Without one, it is well above rfmd's default, because a member that has
    /// been replaced may have to reconnect before it learns so.
    package var heartbeatMilliseconds: Int64 {
        properties.last { $0.name == "heartbeat.interval.ms" }.flatMap { Int64($0.value) } ?? 3_000
    }

    /// rfmd's default for `heartbeat.interval.ms`. A member learns from its next heartbeat that another has left, so
    /// librdkafka's default of three seconds would be most of a handover.
    static let defaultHeartbeatInterval: Int64 = 500

    /// rfmd's default for `transaction.timeout.ms`. It matches the default `session.timeout.ms`, because the group
    /// waits that long for a dead member anyway. Most broker restarts take less time (docs/development/decisions/0010).
    package static let defaultTransactionTimeout: Int64 = 45_000

    /// Returns a warning for each property that is allowed, but weakens a guarantee or cannot work.
    package static func warnings(_ properties: [(name: String, value: String)]) -> [(name: String, message: String)] {
        properties.compactMap { name, value in
            switch name {
            case "transaction.timeout.ms": (shortTimeoutWarning(value) ?? longTimeoutWarning(value)).map { (name, $0) }
            case "statistics.interval.ms" where Int(value) != 0:
                (name, "has no effect: rfmd does not read librdkafka's statistics")
            case groupProtocol where value.lowercased() != "classic":
                (
                    name,
                    "is overridden with 'classic', because another protocol would delay every handover by a minute or more"
                )
            case "sasl.mechanism", "sasl.mechanisms": scramWarning(value).map { (name, $0) }
            default: nil
            }
        }
    }

    private static func shortTimeoutWarning(_ value: String) -> String? {
        guard let limit = Int(value), limit < defaultTransactionTimeout else { return nil }
        return
            "less than \(defaultTransactionTimeout): a transaction may time out while a broker restarts, and events in topics with one replica "
            + "may then be duplicated (docs/operate/kafka.md)"
    }

    /// Kafka's default for `transaction.max.timeout.ms`. Brokers reject a longer timeout with a fatal error.
    private static let defaultMaxTransactionTimeout = 900_000

    private static func longTimeoutWarning(_ value: String) -> String? {
        guard let limit = Int(value), limit > defaultMaxTransactionTimeout else { return nil }
        return
            "more than \(defaultMaxTransactionTimeout): the brokers will reject this timeout unless you raise their transaction.max.timeout.ms"
    }

    /// Before 2.6.1, librdkafka sends a wrong SCRAM nonce. Older brokers do not check it, but Kafka 4 does
    /// (confluentinc/librdkafka #4895).
    private static func scramWarning(_ value: String) -> String? {
        guard value.hasPrefix("SCRAM"), rd_kafka_version() < 0x0206_01FF else { return nil }
        return
            "Kafka 4 rejects SCRAM logins from librdkafka \(String(cString: rd_kafka_version_str())) as invalid credentials, even with the right password: use "
            + "PLAIN with security.protocol sasl_ssl, a client certificate, or librdkafka 2.6.1 or newer"
    }
}
