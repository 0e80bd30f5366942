// How far the daemon has fetched the orders of one input (docs/orders/pull.md).

package struct PullProgress: Equatable, Sendable {
    package var topic: String
    package var ordersRead: Int64
    /// When the latest poll ended, in ms. It is nil until the intake has read the history and the first poll.
    package var polledAt: Int64?
    package var isFetchingHistory: Bool { polledAt == nil }

    package init(topic: String, ordersRead: Int64, polledAt: Int64?) {
        (self.topic, self.ordersRead, self.polledAt) = (topic, ordersRead, polledAt)
    }
}
