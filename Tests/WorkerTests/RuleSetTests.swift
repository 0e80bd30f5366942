// Tests which number a set of rules gets after a start or a reload.
import Codec
import Model
import Synchronization
import Testing
import Threads

@testable import Worker

@Suite struct RuleSetTests {
    /// `rfm.versions`. Only the test's thread uses it.
    private final class Topic: LogReader, @unchecked Sendable {
        var records: [VersionsRecord.Encoded] = []
        /// A record of another instance that arrives just before the next write.
        var rival: VersionsRecord.Encoded?
        var onSleep: () -> Void = {}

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
    private let old = Digest(high: 1, low: 1)
    private let new = Digest(high: 2, low: 2)
    private let other = Digest(high: 3, low: 3)

    private func record(_ number: Int, _ text: String) -> VersionsRecord.Encoded {
        VersionsRecord(.ruleSetNumber(number, id: "\(topic.records.count)"), text: text).encoded(group: "g")
    }

    private func sets() throws -> RuleSets {
        var state = PublishedState(group: "g")
        try state.read("versions", topic)
        return state.ruleSets
    }

    /// Runs a claim until it ends, or until it has waited three times. `isShared` is asked at each attempt.
    @discardableResult private func claim(
        _ set: Digest, after cause: RuleSetClaim.Cause, objection: String? = nil,
        isShared: @escaping @Sendable () -> Bool = { false }
    ) -> RuleSetClaim {
        let topic = topic
        let ports = RuleSetClaim.Ports(
            reader: { topic }, write: { topic.records += [topic.rival.take(), $0].compactMap(\.self) },
            announce: isShared, objection: { objection }, clock: TrustedClock(pause: { _ in topic.onSleep() }),
            randomID: { Digest(high: 0, low: UInt64(topic.records.count)) })
        let claim = RuleSetClaim(set, after: cause, FitCatalog(), group: "g", topic: "versions", ports)
        var sleeps = 0
        topic.onSleep = {
            sleeps += 1
            if sleeps == 3 { claim.requestStop() }
        }
        claim.run()
        topic.onSleep = {}
        return claim
    }

    @Test func aRestartWithTheNewestRulesWritesNothing() throws {
        for _ in 1...2 { #expect(claim(old, after: .start).firstOutcome == .numbered) }
        #expect(try sets().number(of: old) == 1 && topic.records.count == 1)
    }

    @Test func aStartWithReplacedRulesWaitsUntilEverybodyHasThem() throws {
        for set in [old, new] { claim(set, after: .start) }
        #expect(claim(old, after: .start).latestOutcome == .waiting)
        #expect(try [old, new].map(sets().number) == [1, 2])

        let attempts = Atomic(0)
        let rollback = claim(old, after: .start) { attempts.add(1, ordering: .relaxed).newValue == 2 }
        #expect(rollback.firstOutcome == .waiting && rollback.latestOutcome == .numbered)
        #expect(try [old, new].map(sets().number) == [3, 2])
    }

    @Test func aReloadPutsReplacedRulesInForceAtOnce() throws {
        for set in [old, new, old] { claim(set, after: .reload) }
        #expect(try [old, new].map(sets().number) == [3, 2])
    }

    @Test func theLoserOfANumberTakesTheNextUnlessItHasTheSameRules() throws {
        topic.rival = record(1, other.description)
        claim(old, after: .start)
        #expect(try [other, old].map(sets().number) == [1, 2])
        topic.rival = record(3, new.description)
        claim(new, after: .start)
        #expect(try sets().number(of: new) == 3 && sets().newest == 3)
    }

    @Test func rulesThatTheShardsWouldRefuseGetNoNumber() {
        #expect(claim(new, after: .start, objection: "another currency").firstOutcome == .refused("another currency"))
        #expect(topic.records.isEmpty)
    }

    @Test func anUnreadableRecordUsesUpItsNumber() throws {
        topic.records = [record(1, "not a digest"), record(1, other.description)]
        claim(old, after: .start)
        #expect(try [other, old].map(sets().number) == [0, 2])
    }
}
