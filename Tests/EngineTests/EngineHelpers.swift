// Helpers for calling the engine from tests. They use strings instead of bytes and convert the engine's decisions
// (effects) into comparable values.
import Engine
import Model
import Rules

/// An effect that owns its strings.
struct Change: Equatable, CustomStringConvertible {
    var customer: String
    /// For example `tier null -> potential`, `raised slipping low` or `resolved slipping low`.
    var summary: String
    var cause: String
    var decidedAt: Int64
    var raisedAt: Int64
    /// For example `recency 3, orders 2, spend 500`, with one number per window.
    var values: String

    var description: String {
        "\(customer) \(summary), by \(cause) at \(CivilTime.text(decidedAt))\(raisedAt == 0 ? "" : ", raised \(CivilTime.text(raisedAt))") (\(values))"
    }
}

private func text(_ bytes: UnsafeRawBufferPointer) -> String { String(decoding: bytes, as: UTF8.self) }

extension Change {
    init(_ effect: Effect) {
        customer = text(effect.customer)
        let name = text(effect.name)
        switch effect.kind {
        case .rungChanged: summary = "\(name) \(effect.from.map(text) ?? "null") -> \(text(effect.to))"
        case .warningRaised: summary = "raised \(name) \(text(effect.to))"
        case .warningResolved: summary = "resolved \(name) \(text(effect.to))"
        case .downgradePending: summary = "pending \(name) \(effect.from.map(text) ?? "null") -> \(text(effect.to))"
        case .downgradeWithdrawn: summary = "withdrawn \(name) \(text(effect.to))"
        case .tagEntered: summary = "entered \(name)"
        case .tagLeft: summary = "left \(name)"
        case .actionDue, .actionWithdrawn, .trialEntered, .trialSkipped, .feedback:
            let words = ["\(effect.kind)", name, text(effect.to), effect.from.map(text) ?? ""]
            summary = words.filter { !$0.isEmpty }.joined(separator: " ")
        case .customerMerged: summary = "merged into \(text(effect.to))"
        case .customerErased: summary = "erased"
        }
        switch effect.cause {
        case .event: cause = text(effect.event)
        case .deadline: cause = "deadline"
        case .version: cause = "version"
        case .merge: cause = "merge"
        }
        decidedAt = effect.decidedAt
        raisedAt = effect.raisedAt
        values = Change.values(effect.recency.map(Int64.init), Array(effect.windows))
    }

    static func values(_ recency: Int64?, _ windows: [(orders: Int64, spend: Int64)]) -> String {
        let orders = windows.map { "\($0.orders)" }.joined(separator: "/")
        let spend = windows.map { "\($0.spend)" }.joined(separator: "/")
        return "recency \(recency.map(String.init) ?? "null"), orders \(orders), spend \(spend)"
    }
}

extension Engine {
    /// Removes and returns the effects since the last call.
    func takeChanges() throws -> [Change] {
        var reader = ByteReader(effects.bytes)
        var changes: [Change] = []
        while reader.remaining > 0 { changes.append(Change(try reader.readEffect())) }
        effects.removeAll()
        effectCount = 0
        return changes
    }

    /// Copies the engine by taking a snapshot in chunks of `limit` bytes and restoring the chunks in reverse order.
    func restored(rules: Ruleset, oldRules: Ruleset? = nil, limits: StateLimits? = nil, limit: Int = 200) throws
        -> Engine
    {
        let header = ByteBuffer()
        beginSnapshot(into: header)
        var chunks: [[UInt8]] = []
        var hasMore = true
        while hasMore {
            let chunk = ByteBuffer()
            hasMore = continueSnapshot(into: chunk, limit: limit)
            chunks.append(chunk.array)
        }
        endSnapshot()
        let copy = Engine(
            rules: rules, limits: limits ?? self.limits, hashKey: hashKey, emitFrom: emitFrom, rebuiltUpTo: rebuiltUpTo)
        try copy.restoreHeader(header.bytes, oldRules: oldRules)
        for chunk in chunks.reversed() { try chunk.withUnsafeBytes { try copy.restoreCustomers($0) } }
        try copy.finishRestore()
        return copy
    }
}

/// An input event that owns its strings.
struct Event {
    var kind: EngineInput.Kind
    var customer: String
    var id: String
    var order = ""
    var occurredAt: Int64
    var amount: Int64?
    var addsToOrder = false
    var deduplication: Int64 = 0
    var mute = Mute.none
    var isBackfill = false
    var isReimported = false
    /// Used only by events of kind `order`.
    var orderState = OrderState(isVoided: false)
    /// The encoded `PortraitUpdate` with the event's attributes, dimensions and action.
    var portrait: [UInt8] = []
    /// The original amount, if it is in a foreign currency.
    var paid: PaidAmount?

    @discardableResult
    func apply(to engine: Engine, at time: Int64? = nil) -> Outcome {
        Array(customer.utf8).withUnsafeBytes { customer in
            Array(id.utf8).withUnsafeBytes { event in
                Array((order.isEmpty ? id : order).utf8).withUnsafeBytes { order in
                    withUnsafePointer(to: orderState) { orderState in
                        var input = EngineInput(
                            kind: kind, customer: customer, event: event, order: order, occurredAt: occurredAt,
                            amount: amount,
                            addsToOrder: addsToOrder, clickDeduplication: deduplication, mute: mute,
                            orderState: kind == .order ? orderState : nil, isBackfill: isBackfill,
                            isReimported: isReimported, isLiveProfile: kind == .profile && !isBackfill)
                        return portrait.withUnsafeBytes { portrait in
                            input.portrait = portrait
                            return withUnsafePointer(to: paid ?? PaidAmount(units: 0)) { foreign in
                                input.paid = paid == nil ? nil : foreign
                                return engine.apply(input, at: time ?? occurredAt)
                            }
                        }
                    }
                }
            }
        }
    }
}
