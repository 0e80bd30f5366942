// Holds the fits that were published for a consumer group, and chooses the one to use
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
    private var discardedPeriods: [ClosedRange<Int64>] = []
    /// The times at which the outdated fits were published. A fit that is published again thereby counts as new.
    private var outdatedTimes: [Int64] = []
    /// True once a new installation has tried to make its first fit.
    private var hasAttemptedFirst = false

    package init(group: String) { self.group = group }

    /// Adds the next fit record of `rfm.versions`.
    package mutating func add(_ record: VersionsRecord) {
        let key = record.key.text(group: group)
        entries.removeAll { $0.key == key }
        let fit = record.fit
        if let fit, discardedPeriods.contains(where: { $0.contains(fit.publishedAt) }) { return }
        if record.value != nil { entries.insert(Entry(key: key, record: fit), at: 0) }
    }

    mutating func note(_ marker: VersionsRecord.FitMarker, _ value: [UInt8]?) {
        switch marker {
        case .attempted: hasAttemptedFirst = value.map { !$0.elementsEqual("0".utf8) } ?? false
        case .outdated:
            outdatedTimes = String(decoding: value ?? [], as: UTF8.self).split(separator: " ").compactMap { Int64($0) }
        }
    }

    /// Drops the fits that may have learned from an undone import, also if a restore writes them again.
    mutating func discard(publishedIn period: ClosedRange<Int64>) {
        discardedPeriods.append(period)
        entries.removeAll { period.contains($0.record?.publishedAt ?? .min) }
    }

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

    /// Returns true if these rules need a fit, and a new installation may still get its first one in time.
    package func isFirstAwaited(by rules: Ruleset) -> Bool { rules.needsFit && records.isEmpty && !hasAttemptedFirst }

    package func marker(hasAttemptedFirst: Bool) -> VersionsRecord.Encoded {
        VersionsRecord(.fitMarker(.attempted), text: hasAttemptedFirst ? "1" : "0").encoded(group: group)
    }

    /// Returns true if the orders from which the fit learned have changed since, as by an import or its undo.
    package func isOutdated(_ record: FitRecord) -> Bool {
        outdatedTimes.contains(record.publishedAt) || discardedPeriods.contains { record.publishedAt < $0.lowerBound }
    }

    /// Declares the latest fit outdated, and its successor too if that is held back. Nil if there is no fit.
    package var markerOfOutdatedFits: VersionsRecord.Encoded? {
        let times = [records.first { $0.heldBackShare == nil }, heldBack].compactMap { $0.map { "\($0.publishedAt)" } }
        if times.isEmpty { return nil }
        return VersionsRecord(.fitMarker(.outdated), text: times.joined(separator: " ")).encoded(group: group)
    }

    /// Returns the fit that must be published before the rules change from `current` to `next`, or nil if the one in
    /// force will do. Whatever the current rules read keeps its value and its age, so the fit itself moves nobody and
    /// does not put off the next refit. `makeFit` returns a new fit for the next rules.
    package func extended<Failure: Error>(
        for next: Ruleset, after current: VersionCompatibility.CompiledVersion, now: Int64,
        makeFit: () throws(Failure) -> Fit
    ) throws(Failure) -> FitRecord? {
        guard needsExtension(for: next, after: current) else { return nil }
        guard let record = inForce(for: current) else { return FitRecord(try makeFit(), publishedAt: now) }
        let fit = record.fit.adding(try makeFit(), for: next, after: current.rules)
        return FitRecord(fit, publishedAt: record.publishedAt)
    }

    package func needsExtension(for next: Ruleset, after current: VersionCompatibility.CompiledVersion) -> Bool {
        // Rules that are waiting for their first fit go on waiting.
        guard let record = inForce(for: current) else { return next.needsFit && !current.rules.needsFit }
        return record.fit.lacksValues(for: next, after: current.rules)
    }

    /// Checks whether these rules can use the newest fit that is not held back. Returns the fit's key and the problem,
    /// or nil if the fit is usable or there is no such fit.
    package func ignored(by configured: VersionCompatibility.CompiledVersion) -> (key: String, reason: String)? {
        guard let newest = entries.first(where: { $0.record?.heldBackShare == nil }) else { return nil }
        guard let record = newest.record else { return (newest.key, "is damaged, or was written by a later release") }
        return record.fit.shortfall(for: configured).map { (newest.key, $0) }
    }
}

extension Fit {
    /// Returns true if `next` reads a value that this fit lacks, and that can be added without affecting `current`.
    package func lacksValues(for next: Ruleset, after current: Ruleset) -> Bool {
        model == nil && next.needsModel && !current.needsModel || !next.statistics(missingFrom: self).isEmpty
    }

    /// Returns this fit with those values, which come from `newer`.
    package func adding(_ newer: Fit, for next: Ruleset, after current: Ruleset) -> Fit {
        var fit = self
        fit.statistics.merge(newer.statistics) { old, _ in old }
        if next.needsModel && !current.needsModel { fit.model = model ?? newer.model }
        return fit
    }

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

extension FitRecord {
    /// The share of customers that a held-back fit would move, from 0 to 1.
    package var movedRatio: Double? { heldBackShare.map { Double($0) / Double(FitRecord.shareDenominator) } }
}
