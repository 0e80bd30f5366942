// The input and the outcome of `Engine.apply`. The input is one decoded and validated event, whose strings point into
// the Kafka record and are not copied.
import Model

public struct EngineInput {
    public enum Kind: UInt8, Sendable {
        case purchase, refund, click, order
        /// An order that is not paid yet. It is refused if the customer is unknown.
        case pendingOrder
        /// An event that only carries attributes, or a campaign's feedback.
        case profile
    }

    public var kind: Kind
    /// The customer id, 1 to `Limits.customerIDBytes` bytes of UTF-8.
    public var customer: UnsafeRawBufferPointer
    public var event: UnsafeRawBufferPointer
    /// The order id, or the event id if the record has none. Unused for clicks.
    public var order: UnsafeRawBufferPointer
    /// The event time in ms UTC, within `Limits.earliestTime ..< Limits.latestTime`.
    public var occurredAt: Int64
    /// The amount in minor units of the base currency, from 0 to `Limits.amountMinorUnits`. It is nil if a refund
    /// covers the entire remaining balance.
    public var amount: Int64?
    /// If true, another purchase event for a known order adds a line to that order instead of counting as a duplicate.
    public var addsToOrder: Bool
    /// The window in ms within which clicks are deduplicated by event id. 0 disables deduplication.
    public var clickDeduplication: Int64
    /// Whether the resulting output events are suppressed, and why.
    public var mute: Mute
    /// The original amount if it was in a foreign currency. It may also be set for a refund that names no currency, and
    /// is then in the order's currency. It is nil for an amount in the base currency.
    public var paid: UnsafePointer<PaidAmount>?
    /// The state of the order. Set only for events of kind `order`.
    public var orderState: UnsafePointer<OrderState>?
    /// True if the record is marked as backfill (header `rfm-backfill`). An unknown order then counts as new, however
    /// old it is.
    public var isBackfill: Bool
    /// True if an import found that the order may have been sent before. An unknown order counts as a duplicate if it
    /// falls within the date range of the old orders that are kept only as totals. This flag widens that range by a
    /// day, because an imported time of day may be inaccurate.
    public var isReimported: Bool
    /// True for a profile event that is not marked as backfill. Only such an event can grant consent after a refusal.
    public var isLiveProfile: Bool
    /// True if the record marks the customer id as anonymous, such as a cookie.
    public var isAnonymous: Bool
    /// The customer's attributes, the order's dimensions and the click's action, encoded as a `PortraitUpdate`. It is
    /// empty if the event has none.
    public var portrait: UnsafeRawBufferPointer

    @inlinable
    public init(
        kind: Kind, customer: UnsafeRawBufferPointer, event: UnsafeRawBufferPointer, order: UnsafeRawBufferPointer,
        occurredAt: Int64, amount: Int64?, addsToOrder: Bool = false, clickDeduplication: Int64 = 0,
        mute: Mute = .none, paid: UnsafePointer<PaidAmount>? = nil, orderState: UnsafePointer<OrderState>? = nil,
        isBackfill: Bool = false, isReimported: Bool = false, isLiveProfile: Bool = false, isAnonymous: Bool = false,
        portrait: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: nil, count: 0)
    ) {
        self.kind = kind
        self.customer = customer
        self.event = event
        self.order = order
        self.occurredAt = occurredAt
        self.amount = amount
        self.addsToOrder = addsToOrder
        self.clickDeduplication = clickDeduplication
        self.mute = mute
        self.paid = paid
        self.orderState = orderState
        self.isBackfill = isBackfill
        self.isReimported = isReimported
        self.isLiveProfile = isLiveProfile
        self.isAnonymous = isAnonymous
        self.portrait = portrait
    }
}

extension EngineInput {
    /// True if the record has the header `rfm-backfill`, with any value.
    var isImported: Bool { isBackfill || isReimported }

    /// True if the record names a foreign currency for its amount.
    var isForeign: Bool { paid.map { !$0.pointee.rate.isOrderCurrency } ?? false }
}

/// The reason why an output event, such as a tier change or a warning, is not emitted.
public enum Mute: UInt8, Sendable {
    case none
    /// The output event was caused by backfill (docs/events/subscribe.md). If a warning is raised this way, its
    /// resolution is muted too.
    case backfill
    /// The output event was already emitted before the state was rebuilt from the inputs. If a warning is raised this
    /// way, its resolution is emitted.
    case rebuild
}

package enum Outcome: Equatable, Sendable {
    case accepted
    /// The refund was accepted, but its order is not known yet. It is deducted when the order arrives.
    case unmatchedRefund
    case duplicate
    /// The event was refused, and the state is unchanged.
    case refused(Refusal)

    package enum Refusal: UInt8, Sendable { case customers, entries, spend, bytes }
}
