// A decoded event in a compact form that can be kept in memory and applied to an engine later.
import Engine
import Model

/// A copy of an event that borrows no memory. Its ids are replaced by their hashes.
struct StoredEvent: Sendable {
    /// Rarely used fields.
    private final class Extras: Sendable {
        let paid: PaidAmount?
        let orderState: OrderState?
        let clickDeduplication: Int64
        /// The encoded customer attributes and order details, such as categories, that the event carries.
        let portrait: [UInt8]

        init?(portrait: [UInt8]) {
            if portrait.isEmpty { return nil }
            (paid, orderState, clickDeduplication, self.portrait) = (nil, nil, 0, portrait)
        }

        init?(_ input: EngineInput) {
            if input.paid == nil && input.orderState == nil && input.clickDeduplication == 0 && input.portrait.isEmpty {
                return nil
            }
            (paid, orderState) = (input.paid?.pointee, input.orderState?.pointee)
            (clickDeduplication, portrait) = (input.clickDeduplication, Array(input.portrait))
        }
    }

    /// Identifies the customer. The encoding is up to the code that stores the event.
    var customer: UInt64
    private let event: UInt64
    let order: UInt64
    let occurredAt: Int64
    private var extras: Extras?
    private let amount: Int64?
    private var kind = EngineInput.Kind.purchase
    private var (addsToOrder, isBackfill, isReimported, isLiveProfile) = (false, false, false, false)
    var isAnonymous = false
    /// Whether the update time only orders this update among others, and does not say when it became known.
    private var isUndated = false

    init(_ input: EngineInput, customer: UInt64, isUndated: Bool = false) {
        self.isUndated = isUndated
        (self.customer, event, order) = (customer, Digest(of: input.event).high, Digest(of: input.order).high)
        (occurredAt, amount, kind, extras) = (input.occurredAt, input.amount, input.kind, Extras(input))
        (addsToOrder, isBackfill, isReimported) = (input.addsToOrder, input.isBackfill, input.isReimported)
        isLiveProfile = input.isLiveProfile
        isAnonymous = input.isAnonymous
    }

    /// Creates a purchase. `number` must be unique among the customer's orders.
    init(customer: UInt64, number: Int, at time: Int64, amount: Int64, portrait: [UInt8] = []) {
        extras = Extras(portrait: portrait)
        (self.customer, event, order) = (customer, UInt64(number), UInt64(number))
        (occurredAt, self.amount) = (time, min(amount, Limits.amountMinorUnits))
    }

    /// Creates a click, a profile event or a full refund. For a refund, `number` identifies the order.
    init(_ kind: EngineInput.Kind, customer: UInt64, number: Int, at time: Int64, portrait: [UInt8] = []) {
        extras = Extras(portrait: portrait)
        (self.kind, self.customer, event, order) = (kind, customer, ~UInt64(number), UInt64(number))
        (occurredAt, amount) = (time, nil)
    }

    /// The earliest time at which the event could have been known, in ms. For an order update, this is never before the
    /// update was made.
    var knownAt: Int64 { isUndated ? occurredAt : max(occurredAt, extras?.orderState?.updatedAt ?? .min) }
    var isOrderUpdate: Bool { kind == .order }
    var isPendingOrder: Bool { kind == .pendingOrder }
    var isOrder: Bool { kind == .purchase || kind == .order }

    /// Applies the event at the time when it became known, using the bytes of the `customer` property as the customer's
    /// id.
    func apply(to engine: Engine) { withUnsafeBytes(of: customer) { _ = apply(to: engine, customer: $0, at: knownAt) } }

    func apply(to engine: Engine, customer: UnsafeRawBufferPointer, at time: Int64) -> Outcome {
        withUnsafeBytes(of: (event, order)) { ids in
            StoredEvent.withPointer(to: extras?.paid) { paid in
                StoredEvent.withPointer(to: extras?.orderState) { orderState in
                    var input = EngineInput(
                        kind: kind, customer: customer, event: .init(rebasing: ids[0..<8]),
                        order: .init(rebasing: ids[8..<16]), occurredAt: occurredAt, amount: amount,
                        addsToOrder: addsToOrder, clickDeduplication: extras?.clickDeduplication ?? 0, paid: paid,
                        orderState: orderState, isBackfill: isBackfill, isReimported: isReimported,
                        isLiveProfile: isLiveProfile, isAnonymous: isAnonymous)
                    return (extras?.portrait ?? []).withUnsafeBytes { portrait in
                        input.portrait = portrait
                        return engine.apply(input, at: time)
                    }
                }
            }
        }
    }

    private static func withPointer<Value>(to value: Value?, _ body: (UnsafePointer<Value>?) -> Outcome) -> Outcome {
        if let value { withUnsafePointer(to: value) { body($0) } } else { body(nil) }
    }
}
