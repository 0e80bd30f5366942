// The problems that follow from what became of an input's records.
import Intake
import Model

extension [String: UnusedRecords] {
    /// One problem for each topic whose latest records gave no event.
    package var problems: [HealthProblem] {
        filter(\.value.isProblem).sorted { $0.key < $1.key }.map { topic, unused in
            let text = "the last \(UnusedRecords.limit) records of '\(topic)' gave no event, because they "
            guard unused.unmatched > 0 else {
                return HealthProblem(
                    .sourceWithoutEvents, about: topic, text + "were rejected",
                    remedy:
                        "'rfmd dlq list --input \(topic)' shows why; correct the input's mapping, apply it, and read them again "
                        + "with 'rfmd dlq replay --input \(topic)'")
            }
            // A recount reads the rejected records too.
            return HealthProblem(
                .sourceWithoutEvents, about: topic,
                text + (unused.rejected > 0 ? "were rejected or " : "") + "match no event of its mapping",
                remedy:
                    "'rfmd validate --topic \(topic)' shows why; correct the mapping, or let it skip such records; to read them "
                    + "again, stop rfmd and run 'rfmd recount --keep-orders'")
        }
    }
}

extension [String: [SnapshotOrder.Row]] {
    /// One problem for each topic with a late snapshot. A row from before `emitFrom` belongs to the history that
    /// subscribers load anyway. rfmd cannot see them load the customers again, so the problem ends after a day.
    package func problems(emitFrom: Int64, now: Int64) -> [HealthProblem] {
        let isNews = { (row: SnapshotOrder.Row) in
            row.timestamp >= emitFrom && row.readAt > now - CivilTime.millisecondsPerDay
        }
        return filter { $0.value.contains(where: isNews) }.keys.sorted().map { topic in
            HealthProblem(
                .changesUnannounced, about: topic,
                "Debezium has sent a snapshot of '\(topic)' after live records, and its changes to customers emitted no events",
                remedy:
                    "once the snapshot has ended, load all customers again into the systems that follow the events, as with "
                    + "'rfmd deliver sync' (docs/events/subscribe.md); this problem ends a day after the snapshot")
        }
    }
}
