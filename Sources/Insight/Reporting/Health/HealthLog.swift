// The latest report of each service in `rfm.health`, and the group's running time (docs/development/formats/health.md).
import Codec
import Intake
import Model
import Worker

package struct HealthLog: Sendable {
    package let partition: TopicPartition
    private let group: String
    private var latest: [String: InstanceReport] = [:]
    private var end: Int64 = 0
    /// Whether this reader has seen the topic without any daemon's report.
    private var hasBeenEmpty = false
    package var time = RunningTime()

    package init(topic: String, group: String) {
        (partition, self.group) = (TopicPartition(topic: topic, partition: 0), group)
    }

    package var reports: [InstanceReport] { Array(latest.values) }

    private func key(of report: InstanceReport) -> String { "\(report.service):\(report.instance):\(group)" }

    /// The first reader of a new topic gives the other instances the time of a rollout to report.
    package var knowsAllMembers: Bool { !hasBeenEmpty || time.ofDaemons >= GroupHealth.rolloutMilliseconds }

    /// Reads the new records.
    package mutating func read(_ reader: any LogReader) throws(TransportFailure) {
        let range = try reader.range(of: partition)
        // The topic has been replaced.
        if range.end < end { (latest, end, time) = ([:], 0, RunningTime()) }
        // A topic that has not been compacted for a while holds many reports, of which only the last ones are decoded.
        var records: [[UInt8]: CopiedRecord] = [:]
        if range.end > end {
            try reader.read(
                partition, from: max(range.first, end), end: range.end, progress: {},
                body: { records[$0.key.map(Array.init) ?? []] = CopiedRecord($0) })
        }
        end = range.end
        for record in records.values { add(record) }
        hasBeenEmpty = hasBeenEmpty || !latest.values.contains { $0.service == .daemon }
    }

    /// Adds the time since the newest report, for a reader that does not stay to see whether more follow. If the whole
    /// group has died, nobody else has advanced the time. `now` is the wall time in ms.
    package mutating func addPause(until now: Int64) {
        let pause = now - (reports.map(\.writtenAt).max() ?? now)
        time.ofAnyService += min(max(pause, 0), GroupHealth.silenceMilliseconds)
    }

    package mutating func add(_ record: CopiedRecord) {
        let key = String(decoding: record.key ?? [], as: UTF8.self)
        guard let value = record.value else {
            latest[key] = nil
            return
        }
        guard case var report?? = Document.reading(value, InstanceReport.init), key == self.key(of: report) else {
            return
        }
        (report.offset, report.writtenAt) = (record.offset, record.timestamp ?? report.writtenAt)
        latest[key] = report
        time.catchUp(with: report.time)
    }

    /// Dates a report and encodes it. What it takes over from the service's previous report thereby survives a restart.
    package func record(of report: InstanceReport, now: Int64) -> CopiedRecord {
        let previous = latest[key(of: report)]
        var report = report
        (report.time, report.writtenAt, report.firstOffset) = (time, now, previous?.firstOffset ?? end)
        // A daemon that is starting does not know the numbers yet.
        if report.status.daemon.rulesNumber == nil, let previous, previous.file == report.file {
            report.status.daemon.rulesNumber = previous.status.daemon.rulesNumber
            report.status.daemon.newestRulesNumber = previous.status.daemon.newestRulesNumber
        }
        let isUnchanged = previous?.file == report.file && previous?.isOutdated == report.isOutdated
        report.fileSince = isUnchanged ? previous?.fileSince ?? 0 : time.ofAnyService
        var record = CopiedRecord(key: Array(key(of: report).utf8), value: JSONWriter.encoded(report.encode))
        record.offset = end
        return record
    }
}
