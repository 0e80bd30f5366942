// Checks an external campaign's uploaded recipients against the known customers and the shop's earliest order. This
// detects lists for which a measurement would find no orders at all.
import Engine
import History
import Rules

package struct RecipientCheck {
    /// The number of recipients who are known customers.
    package private(set) var known = 0
    /// The time of the shop's earliest order, in ms.
    package private(set) var firstOrderAt: Int64?

    package init(_ members: [CampaignMember], _ shards: FollowedShards) throws(Problem) {
        let parts = try AllShards(shards).scan { engine, _ in
            let reader = CustomerReader(engine)
            return (
                known: members.count { reader.ordinal(ofAnyID: $0.customer) != nil },
                firstOrderAt: (0..<reader.customerCount).lazy.map(reader.features).filter { $0.ordersTotal > 0 }
                    .map(\.firstOrder).min()
            )
        }
        (known, firstOrderAt) = (parts.reduce(0) { $0 + $1.known }, parts.compactMap(\.firstOrderAt).min())
    }
}
