// What a record of kind `order` says besides the amount: how the order stands.

public struct OrderState: BitwiseCopyable, Equatable, Sendable {
    /// It no longer counts: cancelled, or taken back as a whole.
    public var isGone: Bool
    /// ms UTC; nil: it is as old as its record.
    public var updatedAt: Int64?
    /// What went back and is not yet taken off the amount, in minor units of the currency of the amount; nil: it is not told.
    public var returned: Int64?

    @inlinable
    public init(isGone: Bool, updatedAt: Int64? = nil, returned: Int64? = nil) {
        (self.isGone, self.updatedAt, self.returned) = (isGone, updatedAt, returned)
    }
}
