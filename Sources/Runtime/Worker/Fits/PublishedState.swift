// What has been published for a consumer group in `rfm.versions` and controls its daemons: the fits, the edits, the
// pause of actions, the undone imports, the restore marker and the numbers of the rules.
import Codec
import Intake
import Model
import Rules

package struct PublishedState: Sendable, Equatable {
    private let group: String
    /// The offset up to which `rfm.versions` has been read.
    package internal(set) var end: Int64 = 0
    package private(set) var fits: PublishedFits
    package var edits: EditLog
    package private(set) var pause: ActionPause
    /// Whether the group's `RestoreMarker` is set.
    package private(set) var isRestoring = false
    package private(set) var undoneImports: [UndoneImport] = []
    package private(set) var ruleSets = RuleSets()

    package init(group: String) {
        self.group = group
        (fits, edits, pause) = (PublishedFits(group: group), EditLog(group: group), ActionPause(group: group))
    }

    /// Adds the next record of `rfm.versions`.
    package mutating func add(_ record: VersionsRecord) {
        switch record.key {
        case .fit: fits.add(record)
        case .fitMarker(let marker): fits.note(marker, record.value)
        case .edit: edits.add(record)
        case .pause: pause.add(record)
        case .restoreMarker: isRestoring = RestoreMarker.isSet(record)
        case .undoneImport:
            guard let undone = UndoneImport(record) else { return }
            undoneImports.append(undone)
            fits.discard(publishedIn: undone.period)
        case .ruleSetNumber, .origin: ruleSets.add(record)
        case .rules, .history, .complete, .profileMarker, .accessMarker, .shopID, .senderMarker: break
        }
    }

    /// Reads the records appended to `topic` since the last call, up to the high watermark.
    package mutating func read(
        _ topic: String, _ reader: any LogReader, progress: () throws(TransportFailure) -> Void = {}
    ) throws(TransportFailure) {
        var state = self
        let newEnd = try reader.readVersions(topic, group: group, from: end, progress: progress) {
            state.add($0)
        }
        self = state
        end = max(end, newEnd)
    }

    /// Returns true if a record of `rfm.requests` belongs to an import that was taken back.
    package func isUndone(offset: Int64, timestamp: Int64?, headers: [RecordHeader]) -> Bool {
        undoneImports.contains { $0.offsets.contains(offset) && $0.timestamps.contains(timestamp ?? 0) }
            && headers.contains { $0.name == SourceRecord.importHeader }
    }

    /// Checks whether `next` can replace the current rules, which use `fit`. Returns an error message with the remedy,
    /// or nil if the change is safe. Without this check, the rules would lose their statistics or fall back to an older
    /// fit that happens to have them. Edited rules may fall back, because an edit must never stop a worker.
    package func problem(of next: VersionCompatibility.CompiledVersion, after fit: Fit?) -> String? {
        guard let fit, next.rules.needsFit, let shortfall = fit.shortfall(for: next) else { return nil }
        if edits.head > 0 && fits.inForce(for: next) != nil { return nil }
        let newer = fits.records.filter { $0.heldBackShare == nil }.prefix { $0.fit != fit }
        if newer.contains(where: { $0.fit.shortfall(for: next) == nil }) { return nil }
        return "the fit in force, \(fit.id), \(shortfall). First run 'rfmd fit --extend --config FILE' with the new "
            + "configuration file, then try again"
    }
}

extension LogReader {
    /// Passes the group's records in `rfm.versions`, from `offset` on, to `body`. Returns the high watermark, which is
    /// below `offset` if the topic was replaced. A call that finds nothing new makes only one request.
    @discardableResult
    package func readVersions(
        _ topic: String, group: String, from offset: Int64 = 0, progress: () throws(TransportFailure) -> Void = {},
        body: (VersionsRecord) -> Void
    ) throws(TransportFailure) -> Int64 {
        let partition = TopicPartition(topic: topic, partition: 0)
        let (first, end) = try range(of: partition)
        if end <= offset { return end }
        try read(partition, from: max(first, offset), end: end, progress: progress) {
            if let record = VersionsRecord(key: $0.key, value: $0.value, group: group) { body(record) }
        }
        return end
    }
}
