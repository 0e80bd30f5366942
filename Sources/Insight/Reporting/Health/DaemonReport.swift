// The local daemon's self-reported status, as the cockpit, rfmd's dashboard, presents it to operators.

package struct DaemonReport: Equatable, Sendable {
    package struct Shard: Equatable, Sendable {
        package var lagRecords: Double?
        package var lagSeconds: Double?
        /// The age of the shard's last snapshot.
        package var snapshotAgeSeconds: Double?

        package init(lagRecords: Double? = nil, lagSeconds: Double? = nil, snapshotAgeSeconds: Double? = nil) {
            (self.lagRecords, self.lagSeconds, self.snapshotAgeSeconds) = (lagRecords, lagSeconds, snapshotAgeSeconds)
        }
    }

    package enum Figure: String, CaseIterable, Sendable {
        case upSeconds = "up_seconds"
        case memoryBytes = "memory_bytes"
        case memoryLimitBytes = "memory_limit_bytes"
        case lagRecords = "lag_records"
        case lagSeconds = "lag_seconds"
        case recoveries
        case snapshotAgeSeconds = "snapshot_age_seconds"
        case backupAgeSeconds = "backup_age_seconds"
    }

    package var version = ""
    package var failedChecks: [String] = []
    package var figures: [Figure: Double] = [:]
    /// The records that the shards have read, by result.
    package var records: [String: Double] = [:]
    package var shards: [Int32: Shard] = [:]
    /// The number of shards of all instances together, if there can be several instances.
    package var groupShards: Int32?
    /// The number of the rules in the daemon's file, and the group's highest. Nil unless the group numbers its rules.
    package var rulesNumber: Int?
    package var newestRulesNumber: Int?

    package init() {}

    func write(to json: JSONWriter) {
        json.bool("is_ready", failedChecks.isEmpty)
        json.strings("problems", failedChecks)
        json.string("version", version)
        for figure in Figure.allCases { json.measurement(figure.rawValue, figures[figure]) }
        json.object("records") {
            for result in ["accepted", "duplicate", "skipped", "rejected"] { json.measurement(result, records[result]) }
        }
    }
}

extension JSONWriter {
    /// Writes a measurement with at most three decimal places.
    package func measurement(_ key: String, _ value: Double?) {
        decimal(key, value.flatMap { Int128(exactly: ($0 * 1_000).rounded()) }, digits: 3)
    }
}
