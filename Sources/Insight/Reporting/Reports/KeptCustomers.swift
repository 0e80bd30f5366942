// Counts the customers who are on a rung (segment) although the rules select a worse one, by what keeps them there.
import Engine
import Rules

struct KeptCustomers: Sendable {
    private var byMargin = 0
    private var byHold = 0
    private var byGrace = 0
    /// When the last of the grace periods ends, in ms.
    private var graceUntil: Int64?

    var isEmpty: Bool { byMargin + byHold + byGrace == 0 }

    /// Counts a customer who is on `rung`, unless they qualify for it. The engine applies the margin, the hold and the
    /// grace period in that order, and the first that keeps the customer counts. `features` must be the customer's.
    mutating func add(_ ordinal: Int, on rung: Int, of ladder: Int, _ reader: CustomerReader, _ features: Features) {
        let (code, constants) = (reader.query.rules.ladders[ladder].code, reader.query.constants)
        guard code.delaysDowngrades else { return }
        var placement = code.decide(features, constants)
        guard code.isDowngrade(from: rung, to: placement.rung) else { return }
        code.applyMargin(to: &placement, current: rung, features, constants)
        if placement.rung == rung {
            byMargin += 1
        } else if reader.placement(of: ordinal, on: ladder, from: rung, features).placement.rung == rung {
            byHold += 1
        } else if let end = reader.pendingDowngrade(of: ordinal, on: ladder) {
            byGrace += 1
            graceUntil = max(graceUntil ?? end, end)
        }
    }

    mutating func add(_ other: KeptCustomers) {
        byMargin += other.byMargin
        byHold += other.byHold
        byGrace += other.byGrace
        graceUntil = [graceUntil, other.graceUntil].compactMap(\.self).max()
    }

    func write(to json: JSONWriter) {
        json.number("by_margin", Int64(byMargin))
        json.number("by_hold", Int64(byHold))
        json.number("by_grace", Int64(byGrace))
        json.timestamp("grace_until", graceUntil)
    }
}
