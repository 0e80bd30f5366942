// Checks that the contact ledger and the shards' final states agree, whatever crashes and rebuilds lay between. The
// ledger must hold every refusal and playbook entry of a customer, and a customer every refusal of the ledger.
import Codec
import Engine
import Intake
import Model
import Rules
import Worker

final class ContactAudit: ContactMemory {
    private let ledger = ContactLedger(group: World.group)
    private var inState: [[UInt8]: ContactHistory] = [:]

    /// The contact caps of all rule sets.
    private let caps: [ContactPolicy.Cap]

    init(_ world: World) {
        caps = world.versions.compactMap(\.contact.cap)
        world.versionsRecords.forEach(ledger.load)
    }

    /// Returns true for an entry into the one-off campaign that rfmd may forget (docs/development/details/consent.md),
    /// given the entries in the customer's state. The state may hold it for longer than the ledger, for example after a
    /// merge.
    private func mayBeForgotten(_ entry: ContactHistory.Entry, among own: [ContactHistory.Entry], _ rules: Ruleset)
        -> Bool
    {
        let campaign = SimulatedPlaybooks.oneOff
        let later = own.filter { $0.time >= entry.time && $0 != entry }
        guard entry.playbook == campaign.name, !rules.playbooks.contains(where: { $0.source.name == campaign.name }),
            let age = later.last.map({ $0.time - entry.time })
        else { return false }
        return age >= max(campaign.again, PlaybookSource.maxOnceDelay)
            && caps.allSatisfy { later.count >= $0.times || age >= $0.period }
    }

    func recall(_ id: UnsafeRawBufferPointer) -> ContactHistory? { nil }
    func note(_ history: ContactHistory, for id: UnsafeRawBufferPointer) { inState[Array(id)] = history }

    func check(_ shard: ShardAudit) throws(Violation) {
        (shard.engine.contactMemory, inState) = (self, [:])
        guard shard.engine.rememberEveryone() else { return }
        let (reader, rules) = (CustomerReader(shard.engine), shard.engine.rules)
        let declared = rules.consentFields.map { rules.schema.attributes[$0].name }
        for ordinal in 0..<reader.customerCount {
            let id = reader.withID(ordinal) { Array($0) }
            let (own, name) = (inState[id] ?? ContactHistory(), String(decoding: id, as: UTF8.self))
            let refusals = ledger[id]?.refusals.statements.filter { declared.contains($0.consent) } ?? []
            if !refusals.allSatisfy(own.statements.contains) {
                throw Violation("shard \(shard.last.shard) has forgotten a refusal of \(name)")
            }
            var needed = own
            needed.entries.removeAll { mayBeForgotten($0, among: own.entries, rules) }
            let hasEntries = needed.entries.allSatisfy((ledger[id]?.entries ?? []).contains)
            if !hasEntries || id.withUnsafeBytes({ ledger.add(needed, for: $0, writer: "audit") }) != nil {
                throw Violation("the contact ledger lacks a refusal or an entry of \(name)")
            }
        }
    }
}
