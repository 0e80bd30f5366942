// Tests whose grants a customer gets from the contact ledger, also after a restart and a compaction.
import Codec
import Model
import Testing

@testable import Intake

@Suite struct LedgerGrantTests {
    private let address = Array("family@mail.example".utf8)
    private let refusal = ContactHistory.Statement("marketing", at: 10, isRefusal: true)
    private let grant = ContactHistory.Statement("marketing", at: 20, isRefusal: false)
    private let ledger = ContactLedger()
    /// The latest record of each key.
    private var records: [[UInt8]: [UInt8]] = [:]

    private mutating func write(_ statement: ContactHistory.Statement, isOfUser: Bool = false) {
        let (history, ledger) = (ContactHistory(statements: [statement]), ledger)
        let record = address.withUnsafeBytes { id in
            isOfUser
                ? ledger.addGrants(ofUser: history, for: id)
                : ledger.add(history, for: id, writer: ContactLedger.intakeWriter)
        }
        if let record { records[record.key] = record.value }
    }

    /// The writer's ledger, and those of readers that get the records in either order.
    private var ledgers: [ContactLedger] {
        [ledger]
            + [Array(records), records.reversed()].map { records in
                let reader = ContactLedger()
                for (key, value) in records { VersionsRecord(key: key, value: value, group: "").map(reader.load) }
                return reader
            }
    }

    @Test(arguments: ["family@mail.example", "Family@Mail.example"])
    mutating func aUsersOptInLiftsTheAddressButNotItsCustomer(customer: String) {
        write(refusal)
        write(grant, isOfUser: true)
        for ledger in ledgers {
            #expect(Array(customer.utf8).withUnsafeBytes(ledger.recall)?.statements == [refusal])
            #expect(ledger[address]?.statements == [grant])
        }
    }

    @Test mutating func theCustomersOwnOptInCountsEvenIfAUserGaveTheSame() {
        write(refusal)
        write(grant, isOfUser: true)
        write(grant)
        for ledger in ledgers { #expect(address.withUnsafeBytes(ledger.recall)?.statements == [grant]) }
    }

    @Test mutating func aUsersOptInWithoutARefusalIsNotStored() {
        write(grant, isOfUser: true)
        #expect(records.isEmpty)
    }
}
