// The deterministic state machine that holds the customers of one partition, which together are called a shard.
//
// The caller drives the engine in slices. A slice is a run of input records followed by a clock advance, and its result
// depends only on the state and the slice. The result includes the output events, such as tier changes and churn
// warnings, which are called effects.
import Model
import Rules

/// Holds the customers of one shard and evaluates the rules for them. For every slice, the caller must:
///
/// 1. Call `apply` for each record, in the order that the slice defines. Refused and rejected records do not change the
///    engine.
/// 2. Call `finishSlice` once. It advances the clock to the time at which all inputs were read to their end offsets,
///    and fires the timers that are due.
/// 3. Read and clear `effects` before the batch is handed to the committer.
///
/// A new rules version is a slice of its own, without records: call `install`, then `finishSlice(advancingTo: nil)`.
/// This is allowed only while `isSettled` is true.
///
/// This target uses no system clock, file, log or random number. Applying an event allocates only when the state grows.
package final class Engine {
    /// The engine's revision, which is part of the digest of every rules version. Increment it with any code change
    /// that alters an effect or a rejection.
    package static let revision: UInt32 = 8

    var table: CustomerTable
    var store = EntryStore()
    var portraits = PortraitStore()
    var playbookStates = PlaybookStore()
    /// What all rules since the first with a one-off campaign need of the customers' entries. It is empty until then.
    var retention = EntryRetention()
    var formerIDs = FormerIDs()
    /// The customers for whom the rules are not evaluated while they wait for the state of an id that is being merged
    /// into them, keyed by customer id.
    var suspensions: [[UInt8]: Suspension] = [:]
    /// The engine that holds the anonymous visitors, or nil while there are none (see Engine+Visitors).
    var visitors: Engine?
    /// True for the `visitors` of another engine.
    var holdsVisitors = false
    var wheel = DeadlineWheel()
    var prefetchQueue = PrefetchQueue()
    var customerCounters = CustomerCounters()

    package internal(set) var rules: Ruleset
    var names: RuleNames
    /// The number of rules versions installed so far. Each row stores the lower 8 bits.
    package internal(set) var versionNumber: UInt64 = 0
    var sweep: Sweep?
    /// Present from a restore until subscribers are up to date again (see Engine+CatchUp).
    var catchUp: CatchUp?
    /// Present while profiles are published (see Engine+Profiles).
    var profileMarks: ProfileMarks?

    /// The engine's logical time in ms. It is nil until the first record is accepted.
    package internal(set) var clock: Int64?
    /// The ordinal (the index in `table`) of the customer at which the next slice resumes firing timers. Resuming there
    /// ensures that no customer starves when many timers are due.
    var fireCursor = 0

    /// The foreign currencies of the orders, each with the exchange rate that applied when the order was read.
    var paidRates: [ExchangeRate] = []
    /// The ordinal of the next customer to prune when the state is low on space (see StateSize).
    var pruneCursor = 0

    /// The time of the latest order that was rolled up (reduced to totals), or .min if there is none. Snapshots do not
    /// store it, because it can be derived from the customers.
    package internal(set) var latestRolledUpAt = Int64.min

    /// The key for hashing order and event ids. It is fixed when the shard's state is first created.
    package let hashKey: UInt64
    /// Timers that are due before this time emit no events.
    package let emitFrom: Int64
    /// Timers that are due at or before this time already emitted their events before the state was rebuilt from the
    /// inputs.
    package let rebuiltUpTo: Int64
    /// True if this state may have snapshots from an earlier release that did not count the days on which a customer
    /// ordered.
    let predatesPurchaseDays: Bool
    /// The state limits of the current rules version.
    package internal(set) var limits: StateLimits
    /// The size of the state as counted against `limits.bytes` (see StateSize).
    package var size: Int { tableSize + portraits.size + playbookStates.size + formerIDs.size }
    /// The part of `size` taken up by the customers' rows and entries. It is updated with every change.
    var tableSize = 0

    /// The effects written since the caller last cleared this buffer. Effect.swift describes the format.
    package let effects = ByteBuffer(capacity: 1 << 16)
    package var effectCount = 0
    /// The number of timers that this process has fired.
    package internal(set) var firedDeadlines: UInt64 = 0
    /// Whether the latest accepted order update has only repeated its order, as a weekly export does. It is no state.
    package internal(set) var hasRepeatedOrder = false
    /// The number of attribute values, dimension values and click counts that this process has dropped because of a
    /// limit.
    package internal(set) var droppedPortraitValues: UInt64 = 0
    /// The number of merges in this process that exceeded a customer's entry limit and forced orders to be rolled up.
    package internal(set) var overfullMerges: UInt64 = 0
    /// The number of customers that this process has removed. Each removal changes the ordinal of one other customer.
    package internal(set) var removedCustomers: UInt64 = 0
    /// The number of visitors' events that this process has dropped because of a limit.
    package internal(set) var droppedVisits: UInt64 = 0
    /// An optional archive that receives each order when it is rolled up. It must be set before the first event.
    package var archive: OrderArchive?
    /// Keeps refusals and playbook entries beyond the life of this state.
    package var contactMemory: (any ContactMemory)?
    /// While this is true, customers keep waiting instead of entering playbooks. It is an input, like a slice's clock.
    package var pausesActions = false
    /// The slice's reading of the wall clock, which shows how late a timer fires. It is nil with the event clock.
    package var wallTime: Int64?
    var orderOutages = OrderOutages()
    var imports = ImportState()
    var undo = UndoState()
    var released = ReleasedEntries()
    /// True if this slice reads all inputs as of `gapEnd` or `importCheckTime`. It is an input too.
    package var hasReadGap = false

    /// The last two results of `day(at:)`. Two are cached because events and timers often fall on different days.
    private var today = DaySpan.none
    private var otherCachedDay = DaySpan.none
    /// Scratch buffers that every decision reuses.
    let windowValues: UnsafeMutablePointer<WindowValues>
    let rungStringIDs: UnsafeMutablePointer<Int32>
    var dayScratch = DaySet()
    /// A copy of the ruleset's scorer, which computes predictions and scores. It is nil if the ruleset has none.
    var scorer: UnsafeMutablePointer<Scorer>?
    /// The view through which rules read a customer's portrait (attributes, tags and preferences). It is nil if no rule
    /// reads portraits.
    var portrait: Portrait?
    /// True while a customer is evaluated with a fitted churn model or statistic for the first time. It is true again
    /// when a grace period that this evaluation started comes to an end.
    var isApplyingFirstFit = false
    /// True while a customer is evaluated after an order from long ago, which triggers no playbook.
    var isApplyingOldOrder = false
    /// True if another evaluation of the same customer follows at once, and will decide the playbooks.
    var defersPlaybooks = false
    var firedTriggers = FiredTriggers()

    var snapshot: SnapshotCursor?
    /// Customers with a lower ordinal belong to the snapshot in progress. The value is 0 if no snapshot is in progress.
    var snapshotEnd = 0
    var restoring: RestoreState?

    struct DaySpan {
        var day: Int64
        var startsAt: Int64
        var endsAt: Int64
        var dateMovesBackwards: Bool

        static let none = DaySpan(day: 0, startsAt: 0, endsAt: 0, dateMovesBackwards: false)
    }

    /// The progress of a sweep, which is the re-evaluation of all customers under a new rules version.
    struct Sweep {
        var cursor: Int
        /// The clock when the version was installed. All of the sweep's decisions are made as of this time.
        var clock: Int64
        var oldRules: Ruleset
        var oldNames: RuleNames
        var introducesFirstFit: Bool
        var isUndo: Bool
        /// Maps the indexes of portrait fields from the old rules to the new ones. It is nil if no index changes.
        var translation: FieldTranslation?
        var isSilentFit: Bool
        /// The indexes of the ladders whose rungs a silent fit replaces.
        var provisionalLadders: [Int]

        init(from old: Ruleset, names: RuleNames, to new: Ruleset, at clock: Int64, cursor: Int = 0) {
            (self.cursor, self.clock) = (cursor, clock)
            (oldRules, oldNames) = (old, names)
            introducesFirstFit = new.hasFirstFit(after: old)
            isUndo = new.undoesLastEdit(of: old)
            translation = FieldTranslation(from: old, to: new)
            isSilentFit = new.fit?.isSilent == true && old.awaitsFit
            provisionalLadders =
                isSilentFit ? new.ladders.indices.filter { new.inputs(of: new.ladders[$0]).readsFit } : []
        }
    }

    /// Creates an empty engine. `rules` and `limits` come from a rules version. `hashKey`, `emitFrom` and `rebuiltUpTo`
    /// come from the shard's `Genesis`, the settings that were fixed when its state was first created. An `emitFrom` of
    /// Int64.min mutes nothing.
    ///
    /// `indexSeed` is the seed of the customer index, which is not part of the state. It must be unpredictable, or an
    /// attacker could choose customer ids that all collide. It defaults to `hashKey`.
    package init(
        rules: Ruleset, limits: StateLimits = StateLimits(), hashKey: UInt64, indexSeed: UInt64? = nil,
        emitFrom: Int64 = .min, rebuiltUpTo: Int64 = .min, predatesPurchaseDays: Bool = false
    ) {
        self.rules = rules
        self.limits = limits
        self.hashKey = hashKey
        self.emitFrom = emitFrom
        self.rebuiltUpTo = rebuiltUpTo
        self.predatesPurchaseDays = predatesPurchaseDays
        names = RuleNames(rules)
        scorer = rules.allocateScorer()
        table = CustomerTable(seed: indexSeed ?? hashKey)
        windowValues = .allocate(capacity: Limits.windows)
        windowValues.initialize(repeating: WindowValues(lastDayBeforeWindow: .max), count: Limits.windows)
        rungStringIDs = .allocate(capacity: Limits.ladders)
        rungStringIDs.initialize(repeating: -1, count: Limits.ladders)
        if rules.readsPortraits { portrait = makePortrait(zone: rules.constants.zone) }
    }

    deinit {
        endSnapshot()
        table.deallocate()
        store.deallocate()
        portraits.deallocate()
        playbookStates.deallocate()
        wheel.deallocate()
        prefetchQueue.deallocate()
        customerCounters.deallocate()
        windowValues.deallocate()
        rungStringIDs.deallocate()
        scorer?.deallocate()
    }

    package var customerCount: Int { table.count }

    package var suspendedCount: Int { suspensions.count }

    /// The memory that the state actually occupies, in bytes.
    package var stateBytes: Int { table.bytes + store.bytes + size - tableSize + (visitors?.stateBytes ?? 0) }

    /// True if no timer is due at or before the clock, and no `Sweep` is in progress.
    package var isSettled: Bool {
        guard let clock else { return true }
        return sweep == nil && !hasDue(at: clock)
    }

    /// Returns true if a slice that advances the clock to `timestamp` would fire a timer or continue a sweep.
    package func hasDue(at timestamp: Int64) -> Bool {
        guard let clock else { return false }
        if catchUp?.cursor ?? 0 > 0 { return true }
        if sweep != nil || visitors?.hasDue(at: max(clock, timestamp)) == true { return true }
        wheel.collect(upTo: max(clock, timestamp), table.rows)
        var next = wheel.due.next(from: 0)
        while let ordinal = next {
            if table.row(ordinal).pointee.due <= max(clock, timestamp) { return true }
            next = wheel.due.next(from: ordinal + 1)
        }
        return false
    }

    /// Ends a slice. It advances the clock to `timestamp`, but never moves it back, and handles a bounded number of due
    /// timers and sweep steps.
    package func finishSlice(advancingTo timestamp: Int64?) {
        defer { if let catchUp { continueCatchUp(catchUp) } }
        guard var clock else { return }
        if let timestamp { clock = max(clock, timestamp) }
        self.clock = clock
        var budget = Limits.deadlinesPerSlice
        expireVisitors(upTo: clock)
        continueSweep(&budget)
        if budget > 0 {
            wheel.collect(upTo: clock, table.rows)
            fireDueDeadlines(upTo: clock, &budget)
        }
    }

    /// Passes the effects written so far to `body`, and clears them. An effect is valid only during the call.
    package func takeEffects(_ body: ((Effect) -> Void)?) {
        var reader = ByteReader(effects.bytes)
        while let body, reader.remaining > 0 {
            guard let effect = try? reader.readEffect() else {
                preconditionFailure("the engine wrote an incomplete effect")
            }
            body(effect)
        }
        effects.removeAll()
        effectCount = 0
    }

    private func fireDueDeadlines(upTo clock: Int64, _ budget: inout Int) {
        var at = fireCursor
        // Customers below this ordinal have been prefetched.
        var prefetchedTo = 0
        var wrapped = false
        while budget > 0 {
            guard let ordinal = wheel.due.next(from: at), !wrapped || ordinal < fireCursor else {
                if wrapped || fireCursor == 0 { break }
                wrapped = true
                (at, prefetchedTo) = (0, 0)
                continue
            }
            if ordinal >= prefetchedTo { prefetchedTo = prefetchDue(from: ordinal) }
            at = ordinal + 1
            let row = table.row(ordinal)
            if row.pointee.due > clock { continue }
            preserveForSnapshot(ordinal)
            while row.pointee.due <= clock && budget > 0 {
                fireDeadline(ordinal, row)
                budget -= 1
            }
            wheel.update(ordinal, table.rows)
            if budget == 0 { fireCursor = row.pointee.due <= clock ? ordinal : ordinal + 1 }
        }
        // After a complete pass, the next one starts at the first customer. The cursor only matters while more timers
        // are due than one slice can fire.
        if budget > 0 { fireCursor = 0 }
    }

    /// Applies the current rules version to a customer, and fires their timers that are due by `now`.
    func settle(_ ordinal: Int, at now: Int64) {
        let row = table.row(ordinal)
        preserveForSnapshot(ordinal)
        catchUpVersion(ordinal, row)
        while row.pointee.due <= now { fireDeadline(ordinal, row) }
        wheel.update(ordinal, table.rows)
    }

    func fireDeadline(_ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>) {
        catchUpVersion(ordinal, row)
        let due = row.pointee.due
        firedDeadlines += 1
        let savedBlock = store.open(row)
        defer { store.close(row, savedBlock) }
        let mute = due == imports.silentAt ? .backfill : mute(ofDeadline: due)
        decide(ordinal, row, at: due, cause: .deadline, mute: mute, event: nil)
        isApplyingFirstFit = false
        precondition(row.pointee.due > due, "a deadline must advance when it fires")
    }

    func mute(ofDeadline due: Int64) -> Mute { due <= rebuiltUpTo ? .rebuild : due < emitFrom ? .backfill : .none }

    /// Returns the local day of `timestamp` and the time at which it ends, from the cache if possible.
    @inline(__always)
    func day(at timestamp: Int64) -> DaySpan {
        if timestamp >= today.startsAt && timestamp < today.endsAt { return today }
        return lookUpDay(at: timestamp)
    }

    func resetDayCache() { (today, otherCachedDay) = (.none, .none) }

    @inline(never)
    private func lookUpDay(at timestamp: Int64) -> DaySpan {
        swap(&today, &otherCachedDay)
        if timestamp >= today.startsAt && timestamp < today.endsAt { return today }
        let zone = rules.constants.zone
        let day = zone.day(of: timestamp)
        let next = zone.nextChange(reaching: day + 1, after: timestamp) ?? .max
        let back = zone.nextChange(reaching: day, after: timestamp) ?? .max
        today = DaySpan(day: day, startsAt: timestamp, endsAt: min(next, back), dateMovesBackwards: back < next)
        return today
    }
}
