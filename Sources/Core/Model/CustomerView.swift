// A customer's state as it is shown to users. A ladder is a customer segmentation, such as tiers, and a rung is one of
// its segments.

/// One customer at one point in time. `id` is valid only during the call that provides the view.
package struct CustomerView {
    package var id: UnsafeRawBufferPointer
    /// The name of the customer's rung on each ladder.
    package var rungs: [String]
    /// The number of days since the last order, or nil if there is none.
    package var recency: Int64?
    package var ordersTotal: Int64
    /// The total spend in minor currency units, such as cents.
    package var spendTotal: Int64
    /// The order count and the spend in each time window that the rules use, such as the last 30 days.
    package var windows: [(orders: Int64, spend: Int64)]
    package var firstSeen: Int64
    package var lastEvent: Int64
    package var lastOrder: Int64?
    /// The names of the warnings that are raised and not yet resolved, in configuration order.
    package var warnings: [String]
    /// The value of each `Score`, in `Score.allCases` order. The array is empty if the rules compute no scores.
    package var scores: [Int64?] = []
    /// The pending downgrades, each with its ladder and the time at which it takes effect.
    package var pendingDowngrades: [(ladder: String, at: Int64)] = []

    package init(
        id: UnsafeRawBufferPointer, rungs: [String], recency: Int64?, ordersTotal: Int64, spendTotal: Int64,
        windows: [(orders: Int64, spend: Int64)], firstSeen: Int64, lastEvent: Int64, lastOrder: Int64?,
        warnings: [String]
    ) {
        self.id = id
        self.rungs = rungs
        self.recency = recency
        self.ordersTotal = ordersTotal
        self.spendTotal = spendTotal
        self.windows = windows
        self.firstSeen = firstSeen
        self.lastEvent = lastEvent
        self.lastOrder = lastOrder
        self.warnings = warnings
    }
}
