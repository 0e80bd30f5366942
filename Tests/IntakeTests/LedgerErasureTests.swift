// Tests which playbook entries the contact ledger keeps for an id that was erased and has returned.
import Codec
import Intake
import Model
import Testing

@Suite struct LedgerErasureTests {
    private let id = Array("ann".utf8)
    private let ledger = ContactLedger()
    private var records: [VersionsRecord.Encoded] = []

    private mutating func write(
        entry: (playbook: String, time: Int64)? = nil, erasedAt: Int64 = .min, mergedAt: Int64 = .min
    ) {
        var history = ContactHistory(erasedAt: erasedAt)
        history.entries = entry.map { [.init(playbook: $0.playbook, time: $0.time)] } ?? []
        history.mergedAt = mergedAt
        let writer = erasedAt == .min ? "0" : ContactLedger.intakeWriter
        if let record = id.withUnsafeBytes({ ledger.add(history, for: $0, writer: writer) }) { records.append(record) }
    }

    /// The id's playbooks according to the writer, and to readers that get the records in either order.
    private var playbooks: Set<[String]> {
        let readers = [records, records.reversed()].map { records in
            let reader = ContactLedger()
            for (key, value) in records { VersionsRecord(key: key, value: value, group: "").map(reader.load) }
            return reader
        }
        return Set(([ledger] + readers).map { $0[id]?.entries.map(\.playbook) ?? [] })
    }

    @Test mutating func aMergeBringsOlderEntriesUntilTheNextErasure() {
        write(entry: ("own", 10))
        write(erasedAt: 30)
        write(entry: ("of_the_merged_id", 20), mergedAt: 40)
        write(entry: ("later", 50))
        #expect(playbooks == [["of_the_merged_id", "later"]])
        write(erasedAt: 60)
        #expect(playbooks == [[]])
    }

    @Test mutating func aShardThatLagsDoesNotBringBackAnErasedEntry() {
        write(entry: ("own", 10))
        write(erasedAt: 30)
        write(entry: ("own", 10))
        write(entry: ("of_the_merged_id", 20), mergedAt: 25)
        #expect(playbooks == [[]])
    }
}
