// A customer's current state, as `rfm.profiles` and the lookup publish it (docs/events/profiles.md).

/// The indexes in a profile refer to the rules under which it was read. Times are in ms.
package struct Profile: Sendable {
    /// The rung on each ladder, as an index into `Ruleset.texts`. It is -1 while the rung has not been decided.
    package var rungs = SIMD4<Int32>.zero
    package let id: [UInt8]
    /// One bit for each of the rules' warnings.
    package let warnings: UInt32
    /// One bit for each of the rules' tags.
    package let tags: UInt32
    /// The value of each `Score`, or none if the rules compute no scores.
    package var scores: [Int64?] = []
    package let orders: Int64
    package let spend: Int64
    /// Meaningless if `orders` is 0.
    package let orderTimes: (first: Int64, last: Int64)
    package var asOf: Int64
    package let isContactable: Bool

    package init(id: [UInt8], _ features: Features, tags: UInt32, isContactable: Bool) {
        self.id = id
        self.tags = tags
        self.isContactable = isContactable
        warnings = features.openWarnings
        orders = features.ordersTotal
        spend = features.spendTotal
        orderTimes = (features.firstOrder, features.lastOrder)
        asOf = features.time
    }
}
