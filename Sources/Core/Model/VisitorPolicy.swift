// The `visitors` setting, which keeps anonymous ids apart from customers (docs/people/identity.md).

package struct VisitorPolicy: Sendable, Equatable {
    /// How long a visitor is kept after their latest event was applied, in ms.
    package var keep: Int64
    /// The rules version that turns this on makes visitors of the customers who have nothing but clicks.
    package var clears: Bool

    package static let keepRange = 1_000...400 * CivilTime.millisecondsPerDay

    package init(keep: Int64 = 30 * CivilTime.millisecondsPerDay, clears: Bool = false) {
        self.keep = keep
        self.clears = clears
    }
}

extension StateLimits {
    /// The limits for a shard's visitors. They are separate, so that visitors never take a customer's room.
    package var forVisitors: StateLimits { StateLimits(customers: customers, bytes: bytes.map { $0 / 4 }) }
}
