// The local daemon's self-reported status, as the cockpit, rfmd's dashboard, presents it to operators.

package struct DaemonReport: Sendable {
    package struct Shard: Sendable {
        package var lagRecords: Double?
        package var lagSeconds: Double?
        /// The age of the shard's last snapshot.
        package var snapshotAgeSeconds: Double?

        package init(lagRecords: Double?, lagSeconds: Double?, snapshotAgeSeconds: Double?) {
            (self.lagRecords, self.lagSeconds, self.snapshotAgeSeconds) = (lagRecords, lagSeconds, snapshotAgeSeconds)
        }
    }

    package struct MinuteSample: Sendable {
        /// The sample's timestamp, in milliseconds.
        package var at: Int64
        package var recordsPerSecond: Double
        package var lagSeconds: Double?

        package init(at: Int64, recordsPerSecond: Double, lagSeconds: Double?) {
            (self.at, self.recordsPerSecond, self.lagSeconds) = (at, recordsPerSecond, lagSeconds)
        }
    }

    /// The reason why the daemon's status is unavailable.
    package var fetchError: String?
    package var address = ""
    package var version = ""
    package var failedChecks: [String] = []
    /// The daemon's metrics, with the names used in the response.
    package var metrics: [(name: String, value: Double?)] = []
    package var records: [(result: String, count: Double?)] = []
    package var shards: [Int32: Shard] = [:]
    package var minutes: [MinuteSample] = []
    package var sources: SourcesReport?

    package init() {}

    package func write(to json: JSONWriter) {
        json.string("daemon_problem", fetchError)
        if fetchError == nil {
            json.object("daemon") {
                json.string("address", address)
                json.bool("is_ready", failedChecks.isEmpty)
                json.strings("problems", failedChecks)
                json.string("version", version)
                for (name, value) in metrics { json.measurement(name, value) }
                json.object("records") { for (result, count) in records { json.measurement(result, count) } }
            }
        } else {
            json.string("daemon", nil)
        }
        json.objects("minutes", minutes) { minute in
            json.timestamp("at", minute.at)
            json.measurement("records_per_second", minute.recordsPerSecond)
            json.measurement("lag_seconds", minute.lagSeconds)
        }
    }
}

extension JSONWriter {
    /// Writes a measurement with at most three decimal places.
    package func measurement(_ key: String, _ value: Double?) {
        decimal(key, value.flatMap { Int128(exactly: ($0 * 1_000).rounded()) }, digits: 3)
    }
}
