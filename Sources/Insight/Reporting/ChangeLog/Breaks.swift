// Keeps track of breaks, across which recorded days cannot be compared. A break moves customers who did nothing: an
// import of older orders, a change of a ladder, the first fit, or a new horizon.
import History
import Model
import Rules

extension Ruleset {
    /// How long a margin is taken to go on collecting customers whom it keeps on their rung.
    private static let marginSettlingDays: Int64 = 90

    /// A ladder may name earlier ones, unless it reads only clicks.
    fileprivate func sources(deciding ladder: Int) -> [LadderSource] {
        ladders[(basis(of: ladder) == .buyers ? 0 : ladder)...ladder].map(\.source)
    }

    /// Returns a number that changes with whatever decides a ladder's rungs, except for the values that a refit adjusts.
    func fingerprint(of ladder: Int) -> Int64 {
        var lines: [String] = []
        for source in sources(deciding: ladder) {
            lines.append("\(source.name) \(source.grace) \(source.margin) \(source.hold)")
            for rung in source.rungs { lines.append("\(rung.name) \(rung.rule ?? "")") }
        }
        let read = inputs(of: ladders[ladder])
        if read.readsScores {
            for score in scores.dimensions { lines.append("\(scores.window) \(score.cuts ?? []) \(score.weight)") }
        }
        if read.readsBuyersClicks { lines.append("\(constants.halfLife0) \(constants.halfLife1)") }
        if read.readsFit, let fit { lines.append("\(fit.model?.horizon ?? 0)") }
        return Int64(truncatingIfNeeded: Digest(of: Array(lines.joined(separator: "\n").utf8)).high)
    }

    var fingerprints: [Int64] { ladders.indices.map { fingerprint(of: $0) } }

    fileprivate func readsFit(_ ladder: Int) -> Bool { inputs(of: ladders[ladder]).readsFit }

    /// Returns how long it takes after a break until grace periods and margins keep as many customers as usual.
    fileprivate func settlingDays(of ladder: Int) -> Int64 {
        let days = sources(deciding: ladder).map { source -> Int64 in
            let grace = source.grace / CivilTime.millisecondsPerDay
            return source.margin > LadderSource.noMargin ? grace + Ruleset.marginSettlingDays : grace
        }
        return days.max() ?? 0
    }
}

/// The breaks are stored as daily series, so that the undo of an import rewinds them with the other figures.
package struct Breaks {
    /// The running rules. Those of the aggregates may have a fit that is only for display.
    package let rules: Ruleset
    private let store: HistoryStore
    private let shards: FollowedShards
    /// The day on which a change of the rules takes effect. In a shop that lives on files, it may be after their end.
    private let decisionDay: Int64

    /// A ladder's own series have its name after these. A fingerprint is stored under day 0.
    private static let (breaksKey, rulesKey) = (HistoryStore.breaksKey, "rules")

    package init(_ store: HistoryStore, _ aggregates: CustomerAggregates, _ shards: AllShards) throws(Problem) {
        rules = try shards.activeRules().rules
        (self.store, self.shards) = (store, shards.followed)
        let latestDay = aggregates.metadata.latestTime.map { aggregates.rules.zone.day(of: $0) }
        decisionDay = max(aggregates.today, latestDay ?? .min)
    }

    static func noteImport(on day: Int64, in store: HistoryStore) throws(DatabaseFailure) {
        try store.setDailyValues(breaksKey, [day: 1])
    }

    /// Stores the running ladders' fingerprints, and a break for each that has changed.
    func noteRules() throws(DatabaseFailure) {
        var changed: [String: Int64] = [:]
        for (ladder, fingerprint) in rules.fingerprints.enumerated() {
            if try notedFingerprint(of: ladder) == fingerprint { continue }
            for day in try unnotedDays(on: ladder) { try store.setDailyValues(key(Breaks.breaksKey, ladder), [day: 1]) }
            changed[key(Breaks.rulesKey, ladder)] = fingerprint
        }
        if !changed.isEmpty { try store.setDailyValues(on: 0, changed) }
    }

    private func days(on ladder: Int) throws(DatabaseFailure) -> [Int64] {
        let settlingDays = rules.settlingDays(of: ladder)
        var days = try editDays(on: ladder)
        days.append(contentsOf: try store.dailyValues(Breaks.breaksKey, from: .min, to: .max).keys)
        // A store of 0.5.0 has its last jump outside the series.
        if let jump = try store.lastJumpDay() { days.append(jump) }
        // Reconstructed days have no grace periods or margins.
        if settlingDays > 0, let past = try store.reconstruction() { days.append(past.lastDay + 1) }
        return days
    }

    /// Returns the days from each break until the downgrades that it started have taken place.
    package func disturbedDays(on ladder: Int) throws(DatabaseFailure) -> [DayRange] {
        // A ladder's wait may begin when that of an earlier ladder ends. The extra day allows for the time of day.
        let grace = rules.sources(deciding: ladder).reduce(0) { $0 + $1.grace }
        let length = grace > 0 ? grace / CivilTime.millisecondsPerDay + 1 : 0
        return try days(on: ladder).map { $0...$0 + length }
    }

    /// Returns the comparable days between the breaks before and after `day`. An open end is `.min` or `.max`.
    package func settledDays(on ladder: Int, around day: Int64) throws(DatabaseFailure) -> Range<Int64> {
        let (days, settlingDays) = (try days(on: ladder), rules.settlingDays(of: ladder))
        let end: Int64 = days.filter { $0 > day }.min() ?? .max
        guard let previous = days.filter({ $0 <= day }).max() else { return Int64.min..<end }
        return min(previous + settlingDays, end)..<end
    }

    /// Returns false if an edit after `day` has removed a rung that had customers, or if a rung that has customers now
    /// had none before the edit. Read by today's names, the record of that day would be wrong.
    package func keepsRungs(on ladder: Int, since day: Int64, _ aggregates: CustomerAggregates) throws(DatabaseFailure)
        -> Bool
    {
        guard let edit = try editDays(on: ladder).filter({ $0 > day }).min() else { return true }
        let (source, eve) = (rules.ladders[ladder].source, min(edit, aggregates.today) - 1)
        guard let counts = try store.rungCounts(on: source.name, [eve])[eve] else { return true }
        func occupied(_ counts: HistoryStore.Counts) -> Set<String> { Set(counts.filter { $0.value > 0 }.keys) }
        let former = occupied(counts)
        return former.isSubset(of: source.rungs.map(\.name))
            && former.isSuperset(of: occupied(aggregates.counts(ladder)))
    }

    private func editDays(on ladder: Int) throws(DatabaseFailure) -> [Int64] {
        let noted = try store.dailyValues(key(Breaks.breaksKey, ladder), from: .min, to: .max)
        return try unnotedDays(on: ladder) + Array(noted.keys)
    }

    private func key(_ series: String, _ ladder: Int) -> String { "\(series) \(rules.ladders[ladder].source.name)" }

    private func notedFingerprint(of ladder: Int) throws(DatabaseFailure) -> Int64? {
        try store.dailyValues(key(Breaks.rulesKey, ladder), from: 0, to: 0)[0]
    }

    /// Returns the days of the ladder's changes that `noteRules` has not stored yet.
    private func unnotedDays(on ladder: Int) throws(DatabaseFailure) -> [Int64] {
        if try notedFingerprint(of: ladder) == rules.fingerprint(of: ladder) { return [] }
        for other in rules.ladders.indices {
            if try notedFingerprint(of: other) != nil { return [decisionDay] }
        }
        // A store without fingerprints, such as one of 0.5.0, still knows which rules versions moved customers.
        let versions = try store.versions()
        let keepingTiers = shards.changes(among: versions.map(\.name)).keepingTiers
        let moving = versions.filter { $0.customers > 0 }
        let firstFit = rules.readsFit(ladder) ? moving.last : nil
        return moving.filter { !keepingTiers.contains($0.name) || $0 == firstFit }.map { rules.zone.day(of: $0.at) }
    }
}
