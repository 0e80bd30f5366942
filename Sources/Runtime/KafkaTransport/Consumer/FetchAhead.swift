// How much the client of one worker fetches ahead of what is applied, and how soon it goes on.
import CRDKafka
import Model

/// The bounds of what waits in the client, for each of its partitions.
package struct FetchAhead: Sendable {
    let records: Int
    let kilobytes: Int

    /// With less, a worker that has one busy partition among many waits for its records.
    private static let leastRecords = 20_000
    private static let leastKilobytes = 8_192

    /// The bounds of `Limits`, shared out over as many partitions as a worker may have, 1 and more.
    package init(partitions: Int) {
        records = max(Limits.waitingRecords / partitions, FetchAhead.leastRecords)
        kilobytes = min(
            max(Limits.waitingKilobytes / partitions, FetchAhead.leastKilobytes), Limits.waitingKilobytes / 2)
    }

    /// Of a follower, which gives way to the daemon: a quarter of that.
    package init(followedPartitions partitions: Int) {
        records = FetchAhead.leastRecords
        kilobytes = max(Limits.waitingKilobytes / 4 / max(1, partitions), 1_024)
    }

    /// Properties by which any consumer asks for more within 5 ms after it had enough. librdkafka from 2.2 on would wait for a second; older
    /// ones have no such property, and look whenever something wakes them.
    package static let soonAgain: [(String, String)] = {
        let name = "fetch.queue.backoff.ms"
        let defaults = rd_kafka_conf_new()
        defer { rd_kafka_conf_destroy(defaults) }
        var length = 0
        return rd_kafka_conf_get(defaults, name, nil, &length) == RD_KAFKA_CONF_OK ? [(name, "5")] : []
    }()
}
