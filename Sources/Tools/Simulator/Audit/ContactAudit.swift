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

    init(_ world: World) { world.versionsRecords.forEach(ledger.load) }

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
            if id.withUnsafeBytes({ ledger.add(own, for: $0, writer: "audit") }) != nil {
                throw Violation("the contact ledger lacks a refusal or an entry of \(name)")
            }
        }
    }
}
