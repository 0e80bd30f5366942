// Reads from the log whether actions are paused, for a guard that must not depend on a running daemon.
import Config
import Model
import Settings
import Threads
import Topics
import Worker

package struct PauseReader: Sendable {
    private let client: any Brokers
    private let topic: String
    private let bootstrap: String

    /// How long a read may go without a record, in ms. A dead daemon's open transaction hides the later records for longer.
    private static let timeoutMilliseconds: Int64 = 15_000

    package init(_ configuration: Configuration) {
        client = configuration.brokers(instance: "\(configuration.instance)-pause")
        (topic, bootstrap) = (configuration.outputs.versions, configuration.settings.kafka.bootstrap)
    }

    /// It reads the whole topic each time, because a restore may have replaced that.
    package func read() throws(TextFailure) -> ActionPause {
        if let reason = BrokerProbe.failure(bootstrap) { throw TextFailure(text: reason) }
        var deadline = TrustedClock.monotonic() + Self.timeoutMilliseconds
        func checkTime() throws(TransportFailure) {
            if TrustedClock.monotonic() > deadline { throw .retriable("it takes too long") }
        }
        var pause = ActionPause(group: client.group)
        do throws(TransportFailure) {
            let reader = try client.reader()
            defer { reader.close() }
            _ = try reader.readVersions(topic, group: client.group, progress: checkTime) { record in
                pause.add(record)
                deadline = TrustedClock.monotonic() + Self.timeoutMilliseconds
            }
        } catch { throw TextFailure(text: "'\(topic)' cannot be read: \(error.text)") }
        return pause
    }
}
