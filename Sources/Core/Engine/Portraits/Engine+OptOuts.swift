// Keeps quiet about somebody of whom only an opt-out is known (docs/people/consent.md). They are stored and have their
// rungs, but their moves are muted like backfill, because subscribers would take them for a customer.
import Model
import Rules

extension Engine {
    /// The value of the item `onlyProfiles` for such a person.
    static let onlyOptOut: Int64 = 1

    /// Returns the mark of a new customer whose first event is a profile.
    func firstMark(of input: EngineInput) -> PortraitItem {
        PortraitItem(.onlyProfiles, value: rules.edition >= .sixth && saysOnlyNo(input) ? Engine.onlyOptOut : 0)
    }

    /// Whether the event is a profile that refuses a consent, and gives no other value but the person's address.
    func saysOnlyNo(_ input: EngineInput) -> Bool {
        guard input.kind == .profile else { return false }
        let values = PortraitUpdate(input.portrait).filter {
            ($0.kind == .text || $0.kind == .integer) && $0.field != rules.addressField
        }
        return !values.isEmpty && values.allSatisfy { rules.consentFields.contains($0.field) && $0.consent == .refused }
    }

    @inline(__always)
    func hasOnlyOptOut(_ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>) -> Bool {
        hasOnlyProfiles(ordinal, row) && portraits.items(ordinal)[0].value == Engine.onlyOptOut
    }

    /// Takes such a person off their rungs, so that the decision which must follow announces them as a new customer.
    /// The customer must have the item `onlyProfiles`, and their entries must be open.
    @inline(never)
    func endOnlyOptOut(_ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>) {
        guard portraits.items(ordinal)[0].value == Engine.onlyOptOut else { return }
        portraits.replace(at: 0, with: PortraitItem(.onlyProfiles), of: ordinal)
        for (index, ladder) in rules.decisions.ladders.enumerated() {
            customerCounters.move(on: index, from: row.pointee.rung(index), to: CustomerRow.noRung)
            row.pointee.setRung(index, CustomerRow.noRung)
            if let pending = find(.downgrade, ladder.key, row) { remove(pending - store.first(of: row), row) }
        }
    }
}

extension CustomerReader {
    package func hasOnlyOptOut(_ ordinal: Int) -> Bool { engine.hasOnlyOptOut(ordinal, engine.table.row(ordinal)) }
}
