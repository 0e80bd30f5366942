// The reasons for which an audit skips a check. The simulator counts the runs in which each applies, so that a check
// cannot become empty unnoticed. docs/development/simulation.md says which checks each of them waives.

enum Waiver: Int, CaseIterable {
    /// A process rightly refused to start, so the run has no final state.
    case refusedStart
    /// `--rebuild` accepted a loss.
    case rebuild
    case recreatedJournal
    /// A fault deleted or damaged a snapshot.
    case damagedSnapshot
    /// A shard that is short of bytes rolls orders up.
    case byteLimit
    /// A record was deleted, refused or never read, so the inputs do not determine every customer's orders.
    case lostRecords
    /// Some customers may change without an event.
    case mutedCustomers
    /// A restore reported that it lacks inputs or published events.
    case reportedLoss
}

extension World {
    /// Returns `applies`, and counts the run for the waiver if it is true.
    @discardableResult
    func waives(_ waiver: Waiver, if applies: Bool) -> Bool {
        if applies { (statistics[waiver], statistics.waivedRuns) = (1, 1) }
        return applies
    }
}

extension Statistics {
    /// Returns a number of runs as a percentage of all runs.
    func percent(_ runs: Int) -> Int { (100 * runs + seeds / 2) / max(seeds, 1) }

    public var waiverSummary: String {
        let shares = Waiver.allCases.map { "\($0) \(percent(self[$0])) %" }
        return "a waiver applied in \(percent(waivedRuns)) % of the runs: \(shares.joined(separator: ", "))"
    }
}
