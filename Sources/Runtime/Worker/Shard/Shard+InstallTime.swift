// Brings a shard's clock up to date before a rules version is installed. The version takes effect at that clock, which
// only records and timers move. Without this, an edit after a quiet week would date from the week before, and the day
// for its undo would be over at once.
import Codec
import Engine
import Model

extension Shard {
    enum InstallStep: Equatable {
        /// It is not yet known whether the inputs have been read up to the present.
        case wait
        case advanceClock(to: Int64)
        case install
    }

    /// How far the clock of an idle shard may be behind when a version is installed, in ms.
    private static let maxInstallLag: Int64 = 60_000

    /// Returns the next step towards installing `next`. `endOffsets` has the latest sample for each input.
    func step(towards next: Version, wallTime: Int64, endOffsets: [EndOffsetSample?]) -> InstallStep {
        let current = applier.version
        guard current.clockMode == .wall, let clock = engine.clock, inputs.allSatisfy({ $0.bufferedCount == 0 })
        else { return .install }
        // Backfill is old records that emit no events. A version that is installed before its end would emit none either.
        let endsBackfill = clock < engine.emitFrom && engine.emitFrom <= wallTime
        let recently = wallTime - Shard.maxInstallLag
        // Other inputs may hold unread records, and a catch-up still has some to read.
        let isQuiet = clock < recently && current.withInputs(of: next) == current && !engine.isCatchingUp
        guard endsBackfill || isQuiet, current.decidesDifferently(from: next) else { return .install }

        let target = endsBackfill ? engine.emitFrom : recently
        // An input that `next` removes is no longer fetched.
        let caughtUpTimes = zip(inputs, endOffsets).compactMap { input, end in
            next.mappings.contains { $0.topic == input.partition.topic }
                ? input.caughtUpAt(end, wallTime: wallTime) : target
        }
        guard caughtUpTimes.count == inputs.count, let caughtUpAt = caughtUpTimes.min(), caughtUpAt >= target
        else { return .wait }
        if endsBackfill { return .advanceClock(to: caughtUpAt) }
        // The timers of an outage fire under the new rules, because the daemon may have been stopped to correct the old.
        let time = lastTimeWithoutTimers(in: clock...caughtUpAt)
        return time > clock ? .advanceClock(to: time) : .install
    }

    /// Returns the start of `times` if a timer is due even then.
    private func lastTimeWithoutTimers(in times: ClosedRange<Int64>) -> Int64 {
        var (free, due) = (times.lowerBound, times.upperBound)
        guard engine.hasDue(at: due) else { return due }
        while due - free > 1 {
            let middle = free + (due - free) / 2
            if engine.hasDue(at: middle) { due = middle } else { free = middle }
        }
        return free
    }
}

extension Version {
    /// `identity` and `erasure` count as inputs, because they reroute the inputs through the intake.
    fileprivate func withInputs(of other: Version) -> Version {
        var result = self
        result.mappings = other.mappings
        result.mergesCustomers = other.mergesCustomers
        result.erasesCustomers = other.erasesCustomers
        return result
    }

    /// Returns false if `other` changes only the inputs or profiles, which emits no events.
    fileprivate func decidesDifferently(from other: Version) -> Bool {
        var aligned = withInputs(of: other)
        aligned.writesProfiles = other.writesProfiles
        return aligned.digest != other.digest
    }
}
