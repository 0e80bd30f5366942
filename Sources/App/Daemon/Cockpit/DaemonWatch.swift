// Polls the local daemon's metrics and readiness for the cockpit's operations view, and keeps the last hour of samples.
import Cockpit
import HTTPClient
import HTTPServer
import Synchronization
import Worker

final class DaemonWatch: Sendable {
    private struct State {
        var minutes: [DaemonReport.Minute] = []
        /// The daemon's record count at the previous sample.
        var records: Double?
        var sampledAt: Int64 = .min / 2
    }

    /// Fetches a path, such as /metrics, from the daemon.
    private let question: @Sendable (String) throws(WebClient.Failure) -> String
    private let address: String
    private let state = Mutex(State())
    /// The sampling interval in milliseconds.
    private static let minute: Int64 = 60_000
    private static let patience = 2_000
    private static let mostBytes = 16 << 20

    /// Monitors the daemon at `address`, which is nil if the configuration has no `http.listen`.
    convenience init(_ address: ListenAddress?) {
        let text = address.map { $0.text(port: $0.port) }
        self.init(at: text ?? "") { (path: String) throws(WebClient.Failure) in
            guard let text else { throw .init(text: "the daemon's configuration has no http.listen") }
            var options = WebClient.Options(mostBytes: DaemonWatch.mostBytes)
            options.mostMilliseconds = DaemonWatch.patience
            let answer = try WebClient.answer(to: "http://\(text)\(path)", options, clock: TrustedClock.monotonic)
            return String(decoding: answer.body, as: UTF8.self)
        }
    }

    init(at address: String, _ question: @escaping @Sendable (String) throws(WebClient.Failure) -> String) {
        (self.address, self.question) = (address, question)
    }

    var report: DaemonReport {
        var report = DaemonReport()
        report.minutes = state.withLock { $0.minutes }
        do throws(WebClient.Failure) {
            let figures = ScrapedMetrics(try question("/metrics"))
            let problems = try question("/readyz?verbose").split(separator: "\n").filter { $0.hasPrefix("[-]") }
            report.address = address
            report.version = figures.version
            report.problems = problems.map { String($0.dropFirst(3)) }
            let now = Double(TrustedClock.machine().real) / 1_000
            let snapshots = figures.all("snapshot_last_success_timestamp_seconds")
            report.figures = [
                ("up_seconds", figures.process("start_time_seconds").map { now - $0 }),
                ("memory_bytes", figures.process("resident_memory_bytes")),
                ("memory_limit_bytes", figures["memory_limit_bytes"]), ("lag_records", figures.sum("lag_records")),
                ("lag_seconds", figures.most("lag_seconds")), ("recoveries", figures["recoveries_total"]),
                ("snapshot_age_seconds", snapshots.map(\.value).min().map { now - $0 }),
            ]
            report.records = ["accepted", "duplicate", "skipped", "rejected"].map { ($0, figures["records_total", $0]) }
            for shard in figures.all("customers") {
                guard let index = Int32(shard.label) else { continue }
                report.shards[index] = DaemonReport.Shard(
                    lagRecords: figures["lag_records", shard.label], lagSeconds: figures["lag_seconds", shard.label],
                    snapshotSeconds: snapshots.first { $0.label == shard.label }.map { now - $0.value })
            }
        } catch { report.problem = error.text }
        return report
    }

    /// Takes a sample if a minute has passed since the previous one. Call it about once a second.
    func note() {
        let now = TrustedClock.monotonic()
        guard state.withLock({ now >= $0.sampledAt + DaemonWatch.minute }) else { return }
        guard let text = try? question("/metrics") else {
            return state.withLock { state in (state.records, state.sampledAt) = (nil, now) }
        }
        let figures = ScrapedMetrics(text)
        let records = figures.sum("records_total") ?? 0
        state.withLock { state in
            if let before = state.records, records >= before {
                let seconds = Double(max(1, now - state.sampledAt)) / 1_000
                state.minutes.append(
                    DaemonReport.Minute(
                        at: TrustedClock.machine().real, recordsPerSecond: (records - before) / seconds,
                        lagSeconds: figures.most("lag_seconds")))
                state.minutes = state.minutes.suffix(60)
            }
            (state.records, state.sampledAt) = (records, now)
        }
    }
}
