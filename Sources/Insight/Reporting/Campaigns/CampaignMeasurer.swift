// Measures what campaign members bought, using the orders in the shards, and stores the results permanently. A member
// is any customer in a campaign, whether contacted or held out as part of the control group. A shard is the customer
// state of one partition.
//
// A member's orders count for a fixed window of time after the member entered the campaign. The member is due to be
// measured shortly after that window has ended.
import Analysis
import Engine
import History
import Model
import Rules
import Worker

package struct CampaignMeasurer: Sendable {
    let store: CampaignStore
    let shards: FollowedShards
    /// The number of members to look up per query. The shards apply no updates while a query runs.
    var batchSize = 10_000

    /// The maximum shard lag at which members are measured, in ms. A shard that lags further may be rebuilding its
    /// state after `rfmd recount`, in which case it is missing some orders that predate its clock.
    private static let maxLag: Int64 = 60_000
    /// The period after a measurement during which late imports can still correct it, in ms.
    static let correctionPeriod = 7 * CivilTime.millisecondsPerDay

    /// Measures every member who is due. Returns false if it had to stop because the shards are not caught up.
    func measureDue(now: Int64) throws(DatabaseFailure) -> Bool {
        while true {
            guard shards.isCaughtUp(within: CampaignMeasurer.maxLag),
                let clock = shards.status.flatMap(\.shards).compactMap(\.asOf).min()
            else { return false }
            let known = shards.endOfOrders(at: clock)
            let due = try store.unmeasured(endedBy: known - Campaign.measuringDelay, limit: batchSize)
            if due.isEmpty { return true }
            guard let measured = measure(due) else { return false }
            try store.save(measured, at: now)
        }
    }

    /// Repeats recent measurements, because an import may still have been running the first time. An outcome is
    /// replaced only if the new one has more orders, so a recount that has lost orders changes nothing.
    func correctRecent(now: Int64) throws(DatabaseFailure) {
        func hasGrown(_ new: WindowTotals?, _ old: WindowTotals?) -> Bool { new?.orders ?? -1 > old?.orders ?? -1 }
        var previous: MemberMeasurement?
        while true {
            let stored = try store.measured(
                since: now - CampaignMeasurer.correctionPeriod, after: previous, limit: batchSize)
            guard !stored.isEmpty, let measured = measure(stored) else { return }
            var corrected: [MemberMeasurement] = []
            for (var member, again) in zip(stored, measured) {
                guard let old = member.outcome, let new = again.outcome else { continue }
                member.outcome = MemberOutcome(
                    after: hasGrown(new.after, old.after) ? new.after : old.after,
                    before: hasGrown(new.before, old.before) ? new.before : old.before)
                if member.outcome != old { corrected.append(member) }
            }
            try store.save(corrected, at: now)
            previous = stored.last
        }
    }

    /// Counts each group's orders, including those in windows that are still open. Returns nil if a shard is
    /// unavailable.
    func ordersSoFar(in campaign: CampaignRecord) throws(DatabaseFailure) -> [String: Int]? {
        var orders = try store.measuredOrders(of: campaign)
        var previous: MemberMeasurement?
        while true {
            let page = try store.unmeasured(of: campaign, after: previous, limit: batchSize)
            if page.isEmpty { return orders }
            let members = page.map { $0.member }
            guard let parts = try? AllShards(shards).scan({ CampaignMeasurer.read(members, $0, at: $1) }) else {
                return nil
            }
            for (index, outcome) in parts.flatMap(\.outcomes) {
                orders[page[index].arm, default: 0] += outcome.after?.orders ?? 0
            }
            previous = members.last
        }
    }

    private struct ShardOutcomes: Sendable {
        var clock: Int64?
        var keptFrom = Int64.min
        var outcomes: [(index: Int, outcome: MemberOutcome)] = []
    }

    /// Returns the members with their outcomes, or nil if any shard is unavailable or lagging.
    private func measure(_ members: [MemberMeasurement]) -> [MemberMeasurement]? {
        guard shards.isCaughtUp(within: CampaignMeasurer.maxLag),
            let parts = try? AllShards(shards).scan({ CampaignMeasurer.read(members, $0, at: $1) }),
            shards.isCaughtUp(within: CampaignMeasurer.maxLag), let clock = parts.compactMap(\.clock).min(),
            members.allSatisfy({ $0.enteredAt + $0.window + Campaign.measuringDelay <= clock })
        else { return nil }
        var outcomes = members.map { _ in MemberOutcome(after: WindowTotals(), before: WindowTotals()) }
        for (index, outcome) in parts.flatMap(\.outcomes) { outcomes[index] = outcome }
        // If a window starts before the oldest retained orders, leave its outcome unknown for every member. Otherwise
        // only the members who did not buy would be measured, which would bias the result.
        let keptFrom = parts.map(\.keptFrom).max() ?? .min
        return zip(members, outcomes).map { member, outcome in
            var member = member
            member.outcome = MemberOutcome(
                after: member.enteredAt >= keptFrom ? outcome.after : nil,
                before: member.enteredAt - member.window >= keptFrom ? outcome.before : nil)
            return member
        }
    }

    /// Returns the time since which a shard is guaranteed to have every individual order. Older orders may have been
    /// rolled up into totals.
    package static func keptFrom(_ engine: Engine, at clock: Int64?) -> Int64 {
        // When the data comes from files, an archive keeps all orders.
        guard let clock, engine.archive == nil else { return .min }
        // Orders are rolled up by calendar day, so the oldest day may be gone.
        let kept = Int64(engine.rules.retentionDays - 1) * CivilTime.millisecondsPerDay
        // A shard that is low on space rolls orders up earlier.
        return max(clock - kept, engine.latestRolledUpAt + 1)
    }

    private static func read(_ members: [MemberMeasurement], _ engine: Engine, at clock: Int64?) -> ShardOutcomes {
        guard let clock else { return ShardOutcomes() }
        var result = ShardOutcomes(clock: clock, keptFrom: keptFrom(engine, at: clock))
        let reader = CustomerReader(engine)
        for (index, member) in members.enumerated() {
            guard let ordinal = reader.ordinal(ofAnyID: member.customer) else { continue }
            let retained = reader.orders(of: ordinal).filter { !$0.isRefunded }.map {
                (at: $0.at, netAmount: $0.netAmount)
            }
            let orders = retained + (engine.archive?.orders(of: ordinal) ?? [])
            let rolledUp = engine.archive == nil ? reader.rolledUp(of: ordinal) : nil
            func totals(from start: Int64) -> WindowTotals? {
                let span = start..<start + member.window
                if let rolledUp, rolledUp.first < span.upperBound, rolledUp.last >= start { return nil }
                let counted = orders.filter { span.contains($0.at) }
                return WindowTotals(orders: counted.count, spend: counted.reduce(0) { $0 + $1.netAmount })
            }
            let outcome = MemberOutcome(
                after: totals(from: member.enteredAt), before: totals(from: member.enteredAt - member.window))
            result.outcomes.append((index, outcome))
        }
        return result
    }
}
