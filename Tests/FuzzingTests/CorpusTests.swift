// Runs each fuzz target's corpus, and random mutations of it, through the same checks that libFuzzer uses.
import Foundation
import Fuzzing
import Model
import TestSupport
import Testing

@Suite struct CorpusTests {
    /// Returns the corpus of one target. `make fuzz` discovers these inputs.
    private static func corpus(_ target: FuzzTarget) throws -> [(name: String, bytes: [UInt8])] {
        let folder = Repository.root.appending(path: "Tests/Corpus/\(target.name)")
        return try FileManager.default.contentsOfDirectory(atPath: folder.path()).sorted().map {
            ($0, [UInt8](try Data(contentsOf: folder.appending(path: $0))))
        }
    }

    private static func check(_ target: FuzzTarget, _ bytes: [UInt8], _ inputDescription: String) {
        do {
            try bytes.withUnsafeBytes { try target.check($0) }
        } catch {
            Issue.record("\(target.name), \(inputDescription): \(error)\n\(Data(bytes).base64EncodedString())")
        }
    }

    #if SLOW_TESTS
    @Test(arguments: FuzzTarget.all.map(\.name))
    func everyCorpusInputPasses(name: String) throws {
        let target = try #require(FuzzTarget.all.first { $0.name == name })
        let corpus = try CorpusTests.corpus(target)
        #expect(corpus.count >= 5)
        for (name, bytes) in corpus { CorpusTests.check(target, bytes, name) }
    }
    #endif

    /// A seed that its parser rejects exercises little, so a change of format must not make seeds stale unnoticed.
    @Test func seedsAreAcceptedOrRejectedAsNamed() throws {
        for target in FuzzTarget.all {
            guard let accepts = target.accepts else { continue }
            for (name, bytes) in try CorpusTests.corpus(target) where name.contains("valid-") {
                let isAccepted = try bytes.withUnsafeBytes { try accepts($0) }
                #expect(isAccepted == name.hasPrefix("valid-"), "\(target.name), \(name)")
            }
        }
    }

    /// The first edition must still accept these states, which shows the harm that rejecting them prevents.
    @Test(arguments: ["clock", "raise", "playbook-entry", "sum", "activity"])
    func anImplausibleStateDamagesAShardOfTheFirstEdition(name: String) throws {
        let bytes = try Data(contentsOf: Repository.root.appending(path: "Tests/Corpus/moved/invalid-\(name)"))
        #expect(throws: Finding.self) { try bytes.withUnsafeBytes { try ControlCheck(edition: .first).join($0) } }
    }

    #if SLOW_TESTS
    /// A trap kills the test process. The stack trace and the test name show where the trap occurred, and `make fuzz`
    /// finds the input.
    @Test(arguments: FuzzTarget.all.map(\.name))
    func randomlyMutatedInputsPass(name: String) throws {
        let target = try #require(FuzzTarget.all.first { $0.name == name })
        let corpus = try CorpusTests.corpus(target).map(\.bytes)
        for seed in UInt64(1)...TestMode.choose(short: 1, long: 8) {
            var mutator = Mutator(target, corpus: corpus, seed: seed)
            for number in 0..<250 { CorpusTests.check(target, mutator.next(), "seed \(seed), number \(number)") }
        }
    }
    #endif

    /// Limits the total size of all corpora.
    @Test func theCorpusIsSmall() throws {
        let sizes = try FuzzTarget.all.flatMap { try CorpusTests.corpus($0).map(\.bytes.count) }
        #expect(sizes.reduce(0, +) < 200_000)
    }
}
