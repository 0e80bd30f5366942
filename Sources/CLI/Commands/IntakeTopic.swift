// Reads and writes `rfm.intake` for commands. The intake reads that topic only at its start, so a command that has
// added to it restarts the intake.
import Config
import Intake
import Model
import Worker

struct IntakeTopic {
    let name: String
    let client: any Brokers
    private static let timeoutMilliseconds: Int64 = 30_000
    private static let messageBytes = 1 << 20

    /// Returns what the intake knew about its sources at its last commit.
    func sourceWatch(_ configuration: Configuration) throws(TransportFailure) -> SourceWatch {
        var records = WatchRecords()
        if try client.topics()[name] != nil { try records.update(from: name, client.reader()) }
        return SourceWatch(configuration.watchOptions, records: records.values, now: TrustedClock().now())
    }

    func write(_ records: [IntakeStateRecord]) throws(TransportFailure) {
        try client.write(records.map { ($0.key, $0.value ?? []) }, to: name)
        try restartIntake()
    }

    /// Fences the intake by initialising a producer with its transactional id. The intake restarts at once and reloads
    /// its topic, including the new records.
    func restartIntake() throws(TransportFailure) {
        let producer = try client.transactionalProducer(name: "intake", messageBytes: IntakeTopic.messageBytes)
        defer { producer.close() }
        let until = TrustedClock.monotonic() + IntakeTopic.timeoutMilliseconds
        try producer.initialize { TrustedClock.monotonic() > until }
    }
}
