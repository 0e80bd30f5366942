// Tests when the intake warns that a merge is stalled.
import Codec
import Intake
import Model
import Testing

@testable import Worker

@Suite struct StalledMergeTests {
    /// A restored merge began before the backup, but a shard gets its full minute to answer this intake.
    @Test func aMergeFromBeforeTheStartIsNotStalledAtOnce() throws {
        let began: Int64 = 1_800_000_000_000
        var options = IntakeOptions(
            sources: [], group: "rfmd", directInputs: [], maxFuture: 0,
            topics: OutputTopics(ladders: [:], warnings: "w", deadLetters: "d", journal: "j", versions: "v"),
            partitions: 1, allowsRebuild: false)
        options.identity = IdentityPolicy()
        var state = IntakeState()
        let alias = AliasTable.Alias(id: [1], into: [2], isExplicit: true, openMerge: began * 1_000)
        state.aliases[Digest(of: alias.id)] = alias
        let identity = try #require(try IntakeIdentity(options, state, ErasedList(), isRebuild: false))
        var warnings: [Int64: WorkerEvent] = [:]
        for second: Int64 in 0...100 {
            warnings[second] = identity.stalledEvent(now: began + (392 + second) * 1_000, elapsed: (7 + second) * 1_000)
        }
        #expect(warnings == [90: .mergesStalled(count: 1, milliseconds: 482_000)])
    }
}
