// Asks the group for a new number for the rules of this instance's file, after a start or a reload.
//
//   the set is                    after a start                       after a reload that changed it
//   the newest                    it keeps its number                 it keeps its number
//   unknown to the group          it gets the next number             it gets the next number
//   one that has been replaced    it waits until everybody has it     it gets the next number
//
// The instance tells the others about its set before it numbers it. Whoever reads that number, and only then looks at
// the others' sets, therefore cannot believe that everybody still has the former one.
import Codec
import Model
import Synchronization
import Threads

package final class RuleSetClaim: Sendable {
    package enum Cause: Sendable { case start, reload }

    package enum Outcome: Equatable, Sendable {
        case numbered
        /// The group has replaced this set, and not every instance has gone back to it. The claim continues.
        case waiting
        /// The set cannot be put in force, for this reason.
        case refused(String)
    }

    package struct Ports: Sendable {
        /// The ranges of this reader end at the high watermark.
        package var reader: @Sendable () throws(TransportFailure) -> any LogReader
        /// Returns once `rfm.versions` has the record.
        package var write: @Sendable (VersionsRecord.Encoded) throws(TransportFailure) -> Void
        /// Tells the group that this instance has the set. Returns true if all of its instances have it.
        package var announce: @Sendable () throws(TransportFailure) -> Bool
        /// Returns why the shards would refuse these rules, if they would.
        package var objection: @Sendable () throws(TransportFailure) -> String?
        package var clock: TrustedClock
        package var randomID: @Sendable () -> Digest

        package init(
            reader: @escaping @Sendable () throws(TransportFailure) -> any LogReader,
            write: @escaping @Sendable (VersionsRecord.Encoded) throws(TransportFailure) -> Void,
            announce: @escaping @Sendable () throws(TransportFailure) -> Bool,
            objection: @escaping @Sendable () throws(TransportFailure) -> String?, clock: TrustedClock,
            randomID: @escaping @Sendable () -> Digest
        ) {
            (self.reader, self.write, self.announce) = (reader, write, announce)
            (self.objection, self.clock, self.randomID) = (objection, clock, randomID)
        }
    }

    private let set: Digest
    private let cause: Cause
    private let catalog: FitCatalog
    private let group: String
    private let topic: String
    private let ports: Ports
    private let outcomes = Mutex<[Outcome]>([])
    private let isStopping = Atomic(false)

    private static let retryMilliseconds: Int64 = 2_000

    /// `topic` is `OutputTopics.versions`.
    package init(_ set: Digest, after cause: Cause, _ catalog: FitCatalog, group: String, topic: String, _ ports: Ports)
    {
        (self.set, self.cause, self.catalog) = (set, cause, catalog)
        (self.group, self.topic, self.ports) = (group, topic, ports)
    }

    /// What the start or the reload goes by. It is nil until the brokers have responded, and then never changes.
    package var firstOutcome: Outcome? { outcomes.withLock(\.first) }
    package var latestOutcome: Outcome? { outcomes.withLock(\.last) }

    package func requestStop() { isStopping.store(true, ordering: .relaxed) }

    /// Runs on the calling thread until the set is numbered or refused, or a stop is requested.
    package func run() {
        var reader: (any LogReader)?
        defer { reader?.close() }
        while !isStopping.load(ordering: .relaxed) {
            do throws(TransportFailure) {
                let current = if let reader { reader } else { try ports.reader() }
                reader = current
                current.serveCallbacks()
                guard let outcome = try attempt(current) else { continue }
                if outcome != latestOutcome { outcomes.withLock { $0.append(outcome) } }
                if outcome != .waiting { return }
            } catch {
                if case .denied(let text) = error, firstOutcome == nil {
                    return outcomes.withLock { $0 = [.refused(text)] }
                }
                reader.take()?.close()
            }
            ports.clock.sleep(Self.retryMilliseconds)
        }
    }

    /// Returns nil if another instance has won the number, so that everything must be decided again.
    private func attempt(_ reader: any LogReader) throws(TransportFailure) -> Outcome? {
        let sets = try readSets(reader)
        if sets.isNewest(set) { return .numbered }
        let isShared = try ports.announce()
        if cause == .start && sets.number(of: set) > 0 && !isShared { return .waiting }
        if let reason = try ports.objection() { return .refused(reason) }
        try checkNotStopping()
        let number = sets.newest + 1
        let key = VersionsRecord.Key.ruleSetNumber(number, id: ports.randomID().description)
        try ports.write(VersionsRecord(key, text: set.description).encoded(group: group))
        let after = try readSets(reader)
        if after.newest < number { throw .retriable("the number cannot be read back yet") }
        return after.set(numbered: number) == set ? .numbered : nil
    }

    private func readSets(_ reader: any LogReader) throws(TransportFailure) -> RuleSets {
        var published = catalog.current ?? PublishedState(group: group)
        try published.read(topic, reader, progress: checkNotStopping)
        catalog.updateIfNewer(published)
        return published.ruleSets
    }

    private func checkNotStopping() throws(TransportFailure) {
        if isStopping.load(ordering: .relaxed) { throw .abort("stopped") }
    }
}
