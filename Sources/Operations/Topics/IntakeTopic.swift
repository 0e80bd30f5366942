// Reads and writes `rfm.intake` for commands. The intake reads that topic only at its start, so a command that has
// added to it restarts the intake.
import Config
import Intake
import Threads
import Worker

package struct IntakeTopic {
    package let name: String
    package let client: any Brokers

    package init(name: String, client: any Brokers) {
        self.name = name
        self.client = client
    }

    private static let timeoutMilliseconds: Int64 = 30_000
    private static let messageBytes = 1 << 20

    /// Returns what the intake knew about its sources at its last commit.
    package func sourceWatch(_ configuration: Configuration) throws(TransportFailure) -> SourceWatch {
        var records = WatchRecords()
        if try client.topics()[name] != nil { try records.update(from: name, client.reader()) }
        return SourceWatch(configuration.watchOptions, records: records.values, now: TrustedClock().now())
    }

    package func write(_ records: [IntakeStateRecord]) throws(TransportFailure) {
        try client.write(records.map { ($0.key, $0.value ?? []) }, to: name)
        try restartIntake()
    }

    /// Fences the intake by initialising a producer with its transactional id. The intake restarts at once and reloads
    /// its topic, including the new records.
    package func restartIntake() throws(TransportFailure) {
        let producer = try client.transactionalProducer(name: "intake", messageBytes: IntakeTopic.messageBytes)
        defer { producer.close() }
        let until = TrustedClock.monotonic() + IntakeTopic.timeoutMilliseconds
        try producer.initialize { TrustedClock.monotonic() > until }
    }
}
