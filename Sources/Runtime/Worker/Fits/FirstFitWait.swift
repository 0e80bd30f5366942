// Keeps a new shard from announcing anything before the first fit (docs/development/decisions/0104). The shard applies
// its history, which is backfill, and leaves live records and timers until the fit is in force. That only decides where
// its slices end, so a replay knows nothing of the wait.
import Codec
import Engine
import Model
import Rules
import Threads

package struct FirstFitWait {
    /// How long a shard waits once it has read its history, in ms.
    package static let patienceMilliseconds: Int64 = 600_000
    /// A waiting shard's time stands still before `emit_from`, and it would reject records that are a day ahead of that.
    private static let maxAgeMilliseconds = RecordApplier.clockTolerance / 2

    private let emitFrom: Int64

    /// Returns nil unless the shard is new, and its clock shows that it has announced nothing.
    package init?(_ genesis: Genesis, clock: Int64?, now: Int64) {
        let isNew = !genesis.beginsWithState && genesis.rebuiltUpTo == .min
        guard isNew, clock ?? .min < genesis.emitFrom, now - Self.maxAgeMilliseconds < genesis.emitFrom
        else { return nil }
        emitFrom = genesis.emitFrom
    }

    /// Returns true if the record must wait, because it could cause an event.
    package func holds(
        _ record: RawRecord, mayBeControl: Bool, headers: (RawRecord) -> [RecordHeader]
    ) -> Bool {
        if record.timestamp ?? .max < emitFrom { return false }
        if headers(record).contains(where: { $0.name == RecordContext.backfillHeader }) { return false }
        // The intake writes these in the middle of the history. A join only ends a merge that the shard has begun.
        guard mayBeControl, let kind = ControlRecord(record.value)?.kind else { return true }
        return kind != .filler && kind != .join && !kind.isAboutOrders
    }

    /// Keeps a slice from moving the shard's clock to a time whose timers emit events.
    func limit(_ slice: inout Slice) {
        slice.wallTime = min(slice.wallTime, emitFrom - 1)
        slice.caughtUpAt = slice.caughtUpAt.map { min($0, emitFrom - 1) }
    }
}

extension Shard {
    /// Returns for each input how many of its buffered records come before the first that must wait. It looks no
    /// further than one slice.
    func recordCounts(before wait: FirstFitWait, headers: (RawRecord) -> [RecordHeader]) -> [Int] {
        inputs.enumerated().map { index, input in
            let next = input.records[input.head...].prefix(bounds.recordsPerSlice)
            let held = next.firstIndex { wait.holds($0, mayBeControl: index == applier.controlInput, headers: headers) }
            return held.map { $0 - input.head } ?? input.bufferedCount
        }
    }
}

extension ActiveShard {
    private func possibleWait(_ session: SessionContext) -> FirstFitWait? {
        guard session.options.firstFitPatience != nil, shard.engine.rules.fit == nil else { return nil }
        return FirstFitWait(shard.genesis, clock: shard.engine.clock, now: session.ports.clock.now())
    }

    /// Returns the wait for the first fit while it lasts.
    func firstFitWait(_ session: SessionContext) -> FirstFitWait? {
        guard let patience = session.options.firstFitPatience, let wait = possibleWait(session) else { return nil }
        // A silent fit that has arrived may still have to wait for the history's timers.
        let target = session.targets.version(for: shard)
        let (version, rules) = (target.version, target.rules)
        guard version.fit?.isSilent == true || session.versions.published?.fits.isFirstAwaited(by: rules) == true
        else { return nil }
        return awaitsFitSince.map { session.ports.clock.elapsed() - $0 >= patience } == true ? nil : wait
    }

    /// Returns true if the configured version must be installed at the shard's present clock. Bringing the clock up to
    /// date first would fire the timers that are waiting for the fit.
    func takesVersionSilently(_ session: SessionContext) -> Bool {
        if session.targets.version(for: shard).version.fit?.isSilent == true { return possibleWait(session) != nil }
        return firstFitWait(session) != nil
    }
}
