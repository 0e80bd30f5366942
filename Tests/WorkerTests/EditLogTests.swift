// Tests who wins a revision of the edit log, and which rules result from it.
import Codec
import Model
import Rules
import Testing

@testable import Worker

@Suite struct EditLogTests {
    private final class Topic: LogReader {
        var records: [(key: [UInt8], value: [UInt8])] = []

        func range(of partition: TopicPartition) -> (first: Int64, end: Int64) { (0, Int64(records.count)) }
        func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }
        func close() {}

        func read(
            _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
            body: (RawRecord) throws(TransportFailure) -> Void
        ) throws(TransportFailure) {
            for record in records[Int(from)..<Int(end)] {
                let (key, value) = (ByteBuffer(), ByteBuffer())
                defer { withExtendedLifetime((key, value)) {} }
                key.append(contentsOf: record.key)
                value.append(contentsOf: record.value)
                try body(RawRecord(offset: 0, timestamp: nil, key: key.bytes, value: value.bytes, message: nil))
            }
        }
    }

    private let topic = Topic()

    private func published() throws -> PublishedState {
        var state = PublishedState(group: "g")
        try state.read("versions", topic)
        return state
    }

    private func revision(_ number: Int, _ name: String, _ change: Edit.Change = .remove) -> Revision {
        Revision(
            number: number, nonce: Digest(of: Array("\(number)\(name)".utf8)), author: "安", time: 1_796_000_000_000,
            edits: [Edit(object: .init(kind: .warning, name: name), change: change, base: .zero)])
    }

    private func append(_ revision: Revision, group: String = "g") {
        topic.records.append(EditLog(group: group).record(of: revision, id: revision.nonce))
    }

    private func appendFit(_ statistic: String) {
        let fit = Fit(
            asOf: 1_796_000_000_000, customers: 1, historyDays: 1, currency: "EUR", model: nil,
            statistics: [statistic: Decimal(coefficient: 5, scale: 0)])
        let record = FitRecord(fit, publishedAt: fit.asOf)
        topic.records.append(VersionsRecord(record).encoded(group: "g"))
    }

    private func publish(_ revision: Revision, rival: Revision? = nil, timesOut: Bool = false) throws -> Bool {
        try FitCatalog().publish(
            revision, group: "g", topic: "versions", topic,
            write: { record throws(TransportFailure) in
                if let rival { append(rival) }
                topic.records.append(record)
                if timesOut { throw .retriable("no response") }
            })
    }

    /// The file has one warning, `file`. An edit's text is a warning's rule.
    private func editable(_ rule: String) throws -> EditableRules {
        let file = Version(
            engineNumber: 1, ladders: [], warnings: [WarningSource(name: "file", severity: .low, rule: rule)],
            halfLives: [1_000, 2_000], zone: .utc, clockMode: .wall, maxFuture: 0,
            money: MoneyRules(currency: "EUR", exponent: 2), mappings: [])
        return EditableRules(file: (file, try file.ruleset())) { edits in
            edits.reduce(into: file) { version, edit in
                version.warnings.removeAll { $0.name == edit.object.name }
                guard case .set(let rule) = edit.change else { return }
                version.warnings.append(WarningSource(name: edit.object.name, severity: .low, rule: rule))
            }
        }
    }

    @Test func theFirstRecordWithTheNextNumberWins() throws {
        for group in ["h", "g:1-x"] { append(revision(1, "foreign"), group: group) }
        append(revision(10, "early"))
        #expect(try !publish(revision(1, "slow"), rival: revision(1, "fast")))
        #expect(try !publish(revision(1, "stale")) && publish(revision(2, "slow")))
        #expect(try published().edits.revisions == [revision(1, "fast"), revision(2, "slow")])
    }

    @Test func aRetryTakesEffectOnce() throws {
        var edit = revision(1, "a")
        #expect(throws: TransportFailure.self) { try publish(edit, timesOut: true) }
        #expect(try publish(edit))
        edit.number = 2
        #expect(try publish(edit) && topic.records.count == 1)
    }

    @Test func nothingIsWrittenIfItIsTooLargeOrARestoreRuns() {
        let large = revision(1, "a", .set(String(repeating: "x", count: Revision.maxBytes)))
        #expect(throws: TransportFailure.self) { try publish(large) }
        topic.records.append(RestoreMarker.record(group: "g", isSet: true))
        #expect(throws: TransportFailure.self) { try publish(revision(1, "a")) }
        #expect(topic.records.count == 1)
    }

    @Test func anUnreadableRevisionKeepsItsNumber() throws {
        append(revision(1, "a"))
        topic.records[0].value[0] = 2
        #expect(try editable("recency > 1").inForce(published()).skipped[1] != nil)
        #expect(try !publish(revision(1, "b")) && publish(revision(2, "b")))
    }

    @Test(arguments: ["(", "orders(900d) > 1", "recency > mean(recency)"])
    func anUnusableRevisionIsLeftOutAlone(rule: String) throws {
        append(revision(1, "a", .set("recency > 2")))
        append(revision(2, "a", .set(rule)))
        append(revision(3, "file"))
        let outcome = try editable("recency > 1").inForce(published())
        #expect(outcome.compiled.version.warnings.map(\.rule) == ["recency > 2"] && Array(outcome.skipped.keys) == [2])
    }

    @Test func aRevertWaitsForItsFit() throws {
        let rules = try editable("recency > mean(recency)")
        append(revision(1, "file", .set("spend_total > mean(spend_total)")))
        appendFit("mean(spend_total)")
        append(revision(2, "file", .revert))
        #expect(try rules.inForce(published()).edits.count == 1)
        appendFit("mean(recency)")
        #expect(try rules.inForce(published()).edits.isEmpty)
    }

    @Test func onlyEditedRulesMayReturnToAnOlderFit() throws {
        ["mean(recency)", "mean(spend_total)"].forEach(appendFit)
        let unedited = try published()
        append(revision(1, "file", .revert))
        let state = try published()
        let next = try editable("recency > mean(recency)").inForce(state).compiled
        #expect(state.problem(of: next, after: state.fits.records[0].fit) == nil)
        #expect(unedited.problem(of: next, after: state.fits.records[0].fit) != nil)
    }

    @Test func removingALongWindowCanBeUndone() throws {
        let rules = try editable("orders(900d) > 1")
        let file = try rules.inForce(published()).compiled
        append(revision(1, "file", .set("recency > 1")))
        let bytes = try rules.inForce(published()).compiled.version.encoded
        let stored = try #require(bytes.withUnsafeBytes { Version(encoded: $0) })
        #expect(stored.warnings.map(\.rule) == ["recency > 1"])
        #expect(try VersionCompatibility.problem(of: file, after: (stored, stored.ruleset())) == nil)
    }
}
