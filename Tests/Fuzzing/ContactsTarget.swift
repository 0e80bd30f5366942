// Fuzzes the contact ledger. It must report every unreadable history, and each consent must end at its latest
// statement, in whatever order and however often the records are read.
import Codec
import Intake
import Model

extension FuzzTarget {
    /// Each part of the input is the value of a record about the same person.
    static let contacts = FuzzTarget(
        "contacts", tokens: [FuzzInputReader.separator, "\0\u{3}\0\0\0sms\0\0\0\0\0\0\0\0"],
        accepts: { bytes throws(Finding) in
            let id = Array("ann@example.com".utf8)
            let refusal = ContactHistory(statements: [.init("marketing", at: 0, isRefusal: true)])
            guard let first = id.withUnsafeBytes({ ContactLedger().add(refusal, for: $0, writer: "0") }) else {
                throw Finding("a refusal is not recorded")
            }
            let values = [first.value] + FuzzInputReader.parts(of: bytes)
            let histories = values.compactMap { $0.withUnsafeBytes { ContactHistory(encoded: $0) } }
            let isIntact = histories.count == values.count
            let erasedAt = histories.map(\.erasedAt).max() ?? .min
            var latest = Dictionary(histories.flatMap(\.statements).map { ($0.consent, $0) }) {
                ($0.time, $0.isRefusal ? 1 : 0, $0.address) > ($1.time, $1.isRefusal ? 1 : 0, $1.address) ? $0 : $1
            }
            // An erasure removes the address of a grant.
            for (name, statement) in latest where statement.time <= erasedAt { latest[name]?.address = .absent }
            for order in [values, values.reversed() + values] {
                let ledger = ContactLedger()
                for value in order {
                    VersionsRecord(key: first.key, value: value, group: "").map(ledger.load)
                }
                let sum = ledger[id] ?? ContactHistory()
                try Finding.require(ledger.isDamaged != isIntact, "the ledger is wrong about its damage")
                try Finding.require(
                    sum.statements.count == latest.count && sum.statements.allSatisfy { latest[$0.consent] == $0 },
                    "the ledger has \(sum.statements) instead of \(latest.values)")
                try Finding.require(
                    sum.entries.allSatisfy { $0.time > erasedAt } || histories.contains { $0.mergedAt > erasedAt },
                    "an entry outlives an erasure, although no later merge has brought it")
                try Finding.require(sum.encoded.count <= ledger.largestHistory, "the history exceeds its bound")
            }
            return isIntact
        })
}
