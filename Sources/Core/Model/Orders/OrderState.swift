// The order state that a record of kind `order` carries in addition to its amount.

public struct OrderState: BitwiseCopyable, Equatable, Sendable {
    /// True if the order no longer counts because it was cancelled or fully refunded.
    public var isVoided: Bool
    /// The time of the update in ms UTC. If nil, the update is treated as the newest one so far.
    public var updatedAt: Int64?
    /// The refunded amount that still has to be deducted from the order's amount, or nil if the record does not include
    /// one. It is in minor units of the same currency as the record's amount.
    public var returned: Int64?
    /// True if `returned` may lack some of the refund events. The record's amount is then the one before all refunds.
    public var isLowerBound = false

    /// What precedes the digits of such a `returned` amount in an event.
    public static let lowerBoundPrefix = ">="

    @inlinable
    public init(isVoided: Bool, updatedAt: Int64? = nil, returned: Int64? = nil) {
        (self.isVoided, self.updatedAt, self.returned) = (isVoided, updatedAt, returned)
    }
}
