// Reads the fits that were published for a consumer group, and chooses the one to use
// (docs/development/decisions/0043). A fit holds the statistics and model parameters that rules can refer to. A fit
// that is "held back" is published but not used, because it would move too many customers to other segments.
import Codec
import Model
import Rules

package struct PublishedFits: Sendable, Equatable {
    private struct Entry: Sendable, Equatable {
        var key: String
        /// The record, or nil if this build cannot read it.
        var record: FitRecord?
    }

    private let group: String
    /// The latest entry for each key, newest first. These are the entries that log compaction keeps.
    private var entries: [Entry] = []
    /// The offset up to which `rfm.versions` has been read.
    package internal(set) var end: Int64 = 0
    /// The pause of actions, which reaches the workers in the same way as a fit.
    package private(set) var pause: ActionPause
    package var edits: EditLog

    /// Whether the group's `RestoreMarker` is set.
    package private(set) var isRestoring = false
    private let markerKey: [UInt8]

    package init(group: String) {
        (self.group, pause, edits) = (group, ActionPause(group: group), EditLog(group: group))
        markerKey = RestoreMarker.record(group: group, isSet: true).key
    }

    // MARK: Reading

    /// Adds the next record from `rfm.versions` if it is a fit record for this group.
    package mutating func add(_ raw: RawRecord) {
        if raw.key?.elementsEqual(markerKey) == true { isRestoring = raw.value?.first == UInt8(ascii: "1") }
        pause.add(raw)
        edits.add(key: raw.key, value: raw.value)
        let prefix = FitRecord.keyPrefix(group: group).utf8
        // Skip groups that merely share the prefix, such as `shop:eu` when this group is `shop`.
        guard let bytes = raw.key, bytes.starts(with: prefix),
            !bytes.dropFirst(prefix.count).contains(UInt8(ascii: ":"))
        else { return }
        let key = String(decoding: bytes, as: UTF8.self)
        entries.removeAll { $0.key == key }
        guard let value = raw.value else { return }
        let record = FitRecord(encoded: value)
        entries.insert(Entry(key: key, record: record?.key(group: group) == key ? record : nil), at: 0)
    }

    /// Reads the records appended to `topic` since the last call, up to the high watermark.
    package mutating func read(
        _ topic: String, _ reader: any LogReader, progress: () throws(TransportFailure) -> Void = {}
    ) throws(TransportFailure) {
        let partition = TopicPartition(topic: topic, partition: 0)
        let newEnd = try reader.range(of: partition).end
        guard newEnd > end else { return }
        var fits = self
        try reader.read(partition, from: end, end: newEnd, progress: progress) { fits.add($0) }
        self = fits
        end = newEnd
    }

    // MARK: Choosing

    /// All readable records, newest first.
    package var records: [FitRecord] { entries.compactMap(\.record) }

    /// Returns the newest fit that is not held back and has every statistic that these rules use. Returns nil if there
    /// is none, or if the rules need no fit.
    package func inForce(for configured: VersionCompatibility.CompiledVersion) -> FitRecord? {
        guard configured.rules.needsFit else { return nil }
        return records.first { $0.heldBackShare == nil && $0.fit.shortfall(for: configured) == nil }
    }

    /// The newest fit if it is held back, and nil otherwise.
    package var heldBack: FitRecord? { records.first.flatMap { $0.heldBackShare == nil ? nil : $0 } }

    /// Checks whether these rules can use the newest fit that is not held back. Returns the fit's key and the problem,
    /// or nil if the fit is usable or there is no such fit.
    package func ignored(by configured: VersionCompatibility.CompiledVersion) -> (key: String, reason: String)? {
        guard let newest = entries.first(where: { $0.record?.heldBackShare == nil }) else { return nil }
        guard let record = newest.record else { return (newest.key, "is damaged, or was written by a later release") }
        return record.fit.shortfall(for: configured).map { (newest.key, $0) }
    }

    /// Checks whether `next` can replace the current rules, which use `fit`. Returns an error message with the remedy,
    /// or nil if the change is safe. Without this check, the rules would lose their statistics or fall back to an older
    /// fit that happens to have them. Edited rules may fall back, because an edit must never stop a worker.
    package func problem(of next: VersionCompatibility.CompiledVersion, after fit: Fit?) -> String? {
        guard let fit, next.rules.needsFit, let shortfall = fit.shortfall(for: next) else { return nil }
        if edits.head > 0 && inForce(for: next) != nil { return nil }
        let newer = records.filter { $0.heldBackShare == nil }.prefix { $0.fit != fit }
        if newer.contains(where: { $0.fit.shortfall(for: next) == nil }) { return nil }
        return "the fit in force, \(fit.id), \(shortfall). First run 'rfmd fit --apply --config FILE' with the new "
            + "configuration file, then try again"
    }
}

extension Fit {
    /// Checks whether these rules can use this fit. Returns nil if they can, and otherwise a phrase to put after the
    /// fit's name in an error message. A fit without a model is acceptable even for rules that read the model, because
    /// they can test `fitted`.
    package func shortfall(for configured: VersionCompatibility.CompiledVersion) -> String? {
        let base = configured.version.money.currency
        if currency != base { return "is in \(currency), but money.currency is \(base)" }
        let missing = configured.rules.statistics(missingFrom: self)
        return missing.isEmpty ? nil : "lacks \(missing.joined(separator: " and ")), which the rules need"
    }
}
