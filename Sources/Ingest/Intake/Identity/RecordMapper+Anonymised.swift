// Keeps `anonymised_orders: erase` from reaching back. An order does not say when it was anonymised, and before that switch a
// retention period may have done it. It therefore erases only if it was still intact after the switch. Any other
// anonymised order is "spared": it is an ordinary order in every later reading.
//
// Two kinds of notes are stored among the owners: the time of the switch, and the spared orders. Whatever can lose some of
// the latter must drop the former, so that the switch takes place again.
import Codec

extension RecordMapper {
    /// The spared orders are stored under their shop's name with this suffix, and each input's switch under the suffix alone.
    private static let notesSuffix = "/anonymised"

    /// Returns true if the owners under this name are such notes. They must neither expire nor be lost in a recount.
    package static func holdsAnonymisedNotes(_ source: String) -> Bool { source.hasSuffix(notesSuffix) }

    /// Notes since when this input erases, or that it does not. Without this call, as in a replay, it has always done so.
    /// Returns true if it begins now, in which case its pull must read the history again.
    package func noteAnonymisedSwitch(now: Int64) -> Bool {
        let begins = erasesForAnonymisedOrders && switchedAt == nil
        // A time from a clock that was ahead would otherwise spare true requests.
        let since = min(switchedAt ?? now, now)
        let nobody = anonymousOwner()
        Array(mapping.topic.utf8).withUnsafeBytes { topic in
            if erasesForAnonymisedOrders {
                owners.update(owner: fields.bytes(nobody), of: topic, source: Self.notesSuffix, at: since)
            } else {
                owners.replace(owner: nil, of: topic, source: Self.notesSuffix)
            }
        }
        return begins
    }

    /// Spares the current item's order if it is anonymised, and the input keeps such orders.
    func spareKeptAnonymisedOrder() {
        if matches(anyOf: mapping.anonymisedConditions) && !erasesForAnonymisedOrders { spareOrder() }
    }

    /// True if the current item's order was placed after the switch, or a history since then has not spared it.
    var wasIntactAfterSwitch: Bool {
        guard let switchedAt else { return true }
        if view.record.originalTimestamp < switchedAt { return false }
        let placedAt: Int64? = rules.last(where: \.concernsOrder).flatMap { try? fields.time($0, .occurredAt) }
        return hasPulledHistory || placedAt ?? .min >= switchedAt
    }

    func spareOrder() {
        guard let order = statedOrderID else { return }
        let nobody = anonymousOwner()
        owners.replace(owner: fields.bytes(nobody), of: fields.bytes(order), source: sparedShop)
    }

    var isOrderSpared: Bool { statedOrderID.flatMap { owners.owner(of: fields.bytes($0), source: sparedShop) } != nil }

    /// True if the record that was just read asks for an erasure, whatever became of it.
    package var hasReadErasure: Bool { contents.contains { $0.kind == .erase } }

    private var sparedShop: String { mapping.shop + Self.notesSuffix }

    private var erasesForAnonymisedOrders: Bool { rules.contains(where: \.isForAnonymisedOrder) }

    private var switchedAt: Int64? {
        Array(mapping.topic.utf8).withUnsafeBytes { owners.updateTime(of: $0, source: Self.notesSuffix) }
    }

    /// The id in the record. That of `orderID` depends on the imports, so a recount can change it.
    private var statedOrderID: Range<Int>? {
        rules.last(where: \.concernsOrder).flatMap { try? fields.identifier($0, .orderID) }
    }
}
