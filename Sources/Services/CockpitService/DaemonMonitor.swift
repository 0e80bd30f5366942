// Polls the local daemon's /metrics and /readyz and keeps the last hour of samples. They feed the operations view in
// the cockpit (rfmd's web UI).
import HTTPServer
import Hosting
import Model
import Reporting
import Settings
import Synchronization
import Threads

package final class DaemonMonitor: Sendable {
    private struct State {
        var minutes: [DaemonReport.MinuteSample] = []
        /// The daemon's record count at the previous sample.
        var records: Double?
        var sampledAt: Int64 = .min / 2
        /// The latest settings, which say whether there is a receiver.
        var settings: Settings?
    }

    /// Fetches a path, such as /metrics, from the daemon.
    private let fetch: @Sendable (String) throws(TextFailure) -> String
    private let address: String
    private let state = Mutex(State())
    /// The sampling interval in milliseconds.
    private static let sampleIntervalMilliseconds: Int64 = 60_000

    /// Monitors the daemon at `http.listen`, and the receiver.
    convenience init(_ settings: Settings) {
        let address = settings.listen.flatMap { ListenAddress($0.value) }
        self.init(
            at: address.map { $0.text(port: $0.port) } ?? "",
            { (path: String) throws(TextFailure) in
                guard let address else { throw .init(text: "the daemon's configuration has no http.listen") }
                return try address.fetch(path)
            })
        apply(settings)
    }

    package init(at address: String, _ fetch: @escaping @Sendable (String) throws(TextFailure) -> String) {
        (self.address, self.fetch) = (address, fetch)
    }

    func apply(_ settings: Settings) { state.withLock { $0.settings = settings } }

    var report: DaemonReport {
        var report = DaemonReport()
        report.minutes = state.withLock { $0.minutes }
        do throws(TextFailure) {
            let metrics = ScrapedMetrics(try fetch("/metrics"))
            let failedChecks = try fetch("/readyz?verbose").split(separator: "\n").filter { $0.hasPrefix("[-]") }
            report.address = address
            report.sources = SourcesReport(
                daemon: metrics, receiver: state.withLock { $0.settings }.flatMap(ScrapedMetrics.ofReceiver))
            report.version = metrics.version
            report.failedChecks = failedChecks.map { String($0.dropFirst(3)) }
            let now = Double(TrustedClock.systemClocks().real) / 1_000
            let snapshots = metrics.all("snapshot_last_success_timestamp_seconds")
            let backup = metrics["backup_last_success_timestamp_seconds"] ?? 0
            report.metrics = [
                ("up_seconds", metrics.process("start_time_seconds").map { now - $0 }),
                ("memory_bytes", metrics.process("resident_memory_bytes")),
                ("memory_limit_bytes", metrics["memory_limit_bytes"]), ("lag_records", metrics.sum("lag_records")),
                ("lag_seconds", metrics.maximum("lag_seconds")), ("recoveries", metrics["recoveries_total"]),
                ("snapshot_age_seconds", snapshots.map(\.value).min().map { now - $0 }),
                ("backup_age_seconds", backup > 0 ? now - backup : nil),
            ]
            report.records = ["accepted", "duplicate", "skipped", "rejected"].map { ($0, metrics["records_total", $0]) }
            for shard in metrics.all("customers") {
                guard let index = Int32(shard.label) else { continue }
                report.shards[index] = DaemonReport.Shard(
                    lagRecords: metrics["lag_records", shard.label], lagSeconds: metrics["lag_seconds", shard.label],
                    snapshotAgeSeconds: snapshots.first { $0.label == shard.label }.map { now - $0.value })
            }
        } catch { report.fetchError = error.text }
        return report
    }

    /// Takes a sample if a minute has passed since the previous one. Call it about once a second.
    func sample() {
        let now = TrustedClock.monotonic()
        guard state.withLock({ now >= $0.sampledAt + DaemonMonitor.sampleIntervalMilliseconds }) else { return }
        guard let text = try? fetch("/metrics") else {
            return state.withLock { state in (state.records, state.sampledAt) = (nil, now) }
        }
        let metrics = ScrapedMetrics(text)
        let records = metrics.sum("records_total") ?? 0
        state.withLock { state in
            if let previous = state.records, records >= previous {
                let seconds = Double(max(1, now - state.sampledAt)) / 1_000
                state.minutes.append(
                    DaemonReport.MinuteSample(
                        at: TrustedClock.systemClocks().real, recordsPerSecond: (records - previous) / seconds,
                        lagSeconds: metrics.maximum("lag_seconds")))
                state.minutes = state.minutes.suffix(60)
            }
            (state.records, state.sampledAt) = (records, now)
        }
    }
}
