// Measures whether the customers who were called ordered again.
import Engine
import History
import Model
import Worker

/// Compares the two-week reorder rates of two groups: customers who were marked as done, and customers who had a
/// warning but were not marked. The result is only indicative and does not prove causation.
package struct FollowUpEffect: Sendable {
    struct Group: Sendable, Equatable {
        /// The number of customers in the group.
        var customers = 0
        /// The number of those customers who ordered within `observationDays` of their mark or warning.
        var ordered = 0
    }

    static let observationDays: Int64 = 14
    /// The age range of the marks to evaluate, in days. It assumes that orders are retained for at least 90 days.
    private static let (maxAgeDays, minAgeDays): (Int64, Int64) = (90 - observationDays, observationDays)
    /// With fewer marks than this, the result is meaningless.
    private static let minMarks = 20
    private static let maxComparisonGroup = 20_000

    private(set) var done = Group()
    private(set) var others = Group()

    /// Returns nil if too few customers were marked as done.
    package init?(
        _ shards: FollowedShards, _ followUpStore: FollowUpStore, _ history: HistoryStore, now: Int64
    ) throws(DatabaseFailure) {
        let day = CivilTime.millisecondsPerDay
        let span = (now - FollowUpEffect.maxAgeDays * day)...(now - FollowUpEffect.minAgeDays * day)
        let marksByCustomer = followUpStore.marks
        // The comparison group has warnings, so customers who were called for less would flatter the result.
        let markedCustomers = marksByCustomer.flatMap { customer, marks in
            // Several calls about one warning count as one.
            var episodes = Set<Int64>()
            return marks.filter {
                !FollowUpReason.isMild($0.reason) && $0.putOffUntil == nil && $0.settlesFollowUp
                    && episodes.insert($0.episode).inserted && span.contains($0.at)
            }.map { (customer: customer, at: $0.at) }
        }
        guard markedCustomers.count >= FollowUpEffect.minMarks else { return nil }
        let warnedCustomers = try history.raisedWarnings(
            from: span.lowerBound, to: span.upperBound, limit: FollowUpEffect.maxComparisonGroup)
        let unmarkedCustomers = warnedCustomers.filter { entry in
            // A customer who was marked as done for this warning does not belong to the comparison group.
            !(marksByCustomer[entry.customer] ?? []).contains { $0.episode == entry.at }
        }
        let (parts, _) = shards.map { shard -> (done: Group, others: Group) in
            let reader = CustomerReader(shard.engine)
            func group(_ customers: [(customer: [UInt8], at: Int64)]) -> Group {
                var group = Group()
                for entry in customers {
                    guard let ordinal = reader.ordinal(ofAnyID: entry.customer) else { continue }
                    group.customers += 1
                    let until = entry.at + FollowUpEffect.observationDays * day
                    if reader.orders(of: ordinal).contains(where: { $0.at > entry.at && $0.at <= until }) {
                        group.ordered += 1
                    }
                }
                return group
            }
            // Also exclude customers who were marked as done under a different id.
            let comparisonCustomers = unmarkedCustomers.filter { entry in
                guard let ordinal = reader.ordinal(ofAnyID: entry.customer) else { return false }
                return !reader.allIDs(of: ordinal).contains { $0 != entry.customer && marksByCustomer[$0] != nil }
            }
            return (group(markedCustomers), group(comparisonCustomers))
        }
        for part in parts {
            done.customers += part.done.customers
            done.ordered += part.done.ordered
            others.customers += part.others.customers
            others.ordered += part.others.ordered
        }
    }

    package func write(to json: JSONWriter) {
        json.object("effect") {
            json.number("days", FollowUpEffect.observationDays)
            for (name, group) in [("done", done), ("others", others)] {
                json.object(name) {
                    json.number("customers", Int64(group.customers))
                    json.number("ordered", Int64(group.ordered))
                }
            }
        }
    }
}
