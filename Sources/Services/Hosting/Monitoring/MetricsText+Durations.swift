// Writes a histogram of durations in seconds, the unit that Prometheus uses.
import Telemetry
import Worker

extension MetricsText {
    package mutating func add(_ name: String, _ help: String, _ durations: DurationHistogram) {
        addHistogram(
            name, help, zip(durations.bounds, durations.counts).map { (Double($0) / 1_000, $1) },
            count: durations.count,
            sum: durations.sum / 1_000)
    }
}
