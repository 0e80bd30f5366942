// The state of an order, which a record of kind `order` carries in addition to the amount.

public struct OrderState: BitwiseCopyable, Equatable, Sendable {
    /// True if the order no longer counts because it was cancelled or fully refunded.
    public var isVoided: Bool
    /// The time of the update in ms UTC. If it is nil, the update is treated as being as recent as its record.
    public var updatedAt: Int64?
    /// The refunded amount that still has to be deducted from the order's amount, in minor units of that amount's
    /// currency. It is nil if the record does not state one.
    public var returned: Int64?

    @inlinable
    public init(isVoided: Bool, updatedAt: Int64? = nil, returned: Int64? = nil) {
        (self.isVoided, self.updatedAt, self.returned) = (isVoided, updatedAt, returned)
    }
}
