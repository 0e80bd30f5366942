// Compares `rfmd replay` with Tests/Oracle, a second implementation in Python that shares no code with the engine.
import Foundation
import TestSupport
import Testing

/// The folder that holds the real data sets.
private let data = ProcessInfo.processInfo.environment["RFMD_TEST_DATA"]

/// Runs a script in Tests/Oracle.
private func python(_ script: String, _ arguments: [String]) throws -> Command {
    try Command.run("python3", [Repository.root.appendingPathComponent("Tests/Oracle/\(script)").path] + arguments)
}

/// Runs a comparison script. If the script finds a difference, it exits with code 1. Its standard error then shows the
/// difference and a command that reproduces it.
private func compare(_ arguments: [String], script: String = "compare.py") throws -> Command {
    try python(script, ["--binary", Repository.binary()] + arguments)
}

@Suite("State, profiles and every decision equal an independent oracle")
struct OracleTests {
    /// Covers every zone, rule form, kind of bad record and collision that Tests/Oracle/random_events.py can generate.
    @Test("generated workloads", arguments: [(1, 11), (21, 31), (41, 51)].prefix(TestMode.isQuick ? 2 : .max))
    func randomWorkloads(firstSeeds: (Int, Int)) async throws {
        let seeds = TestMode.choose(quick: "1", short: "2", long: "10")
        try await expectAgreement(
            ["--seed", "\(firstSeeds.0)", "--seeds", seeds], ["--seed", "\(firstSeeds.1)", "--seeds", seeds])
    }

    #if SLOW_TESTS
    @Test(
        "real data",
        .enabled(if: data != nil, "set RFMD_TEST_DATA to the folder that holds cdnow/ and online_retail/"))
    func realData() async throws {
        let share = ["--of", TestMode.choose(short: "40", long: "1")]
        try await expectAgreement(["--dataset", "cdnow"] + share, ["--dataset", "online_retail"] + share)
    }

    @Test("simultaneous updates, imports and reversed refunds of one order")
    func randomRefunds() async throws {
        try await expectAgreement(["--refunds", "--seed", "1"], ["--refunds", "--seed", "2"])
    }
    #endif

    @Test("generated fits, scores, margins and grace periods")
    func randomScoring() async throws {
        let seeds = TestMode.choose(quick: "2", short: "6", long: "50")
        try await expectAgreement(
            ["--scoring", "--seed", "1", "--seeds", seeds], ["--scoring", "--seed", "101", "--seeds", seeds])
    }

    #if SLOW_TESTS
    @Test(
        "the adaptive preset on real data, with the model that rfmd fits",
        .enabled(if: data != nil, "set RFMD_TEST_DATA to the folder that holds cdnow/ and online_retail/"))
    func adaptiveOnRealData() throws {
        let run = try compare(["--scoring", "--dataset", "cdnow", "--of", TestMode.choose(short: "150", long: "10")])
        #expect(run.status == 0, "\(run.errorText)")
    }

    @Test(
        "the call list names the customers who leave, in real order logs",
        .enabled(if: data != nil, "set RFMD_TEST_DATA to the folder that holds science/ and online_retail/"),
        arguments: ["one_cut"] + (TestMode.isLong ? ["all_cuts", "online_retail"] : []))
    func callLists(check: String) throws {
        let run = try compare([check], script: "call_lists.py")
        #expect(run.status == 0, "\(run.outputText)\(run.errorText)")
    }
    #endif

    @Test(
        "generated portraits and tags, with no contact details in the output",
        arguments: TestMode.choose(quick: [1...2], short: [1...12], long: [1...120]))
    func randomPortraits(seeds: ClosedRange<Int>) throws {
        let arguments = ["--seed", "\(seeds.lowerBound)", "--seeds", "\(seeds.count)"]
        let run = try compare(arguments, script: "compare_portraits.py")
        #expect(run.status == 0, "\(run.errorText)")
    }

    @Test("ordered_since still holds 400 days after the order was refunded")
    func orderedSinceOutlastsARefundedOrder() throws {
        let run = try compare(["--seed", "79"], script: "compare_portraits.py")
        #expect(run.status == 0, "\(run.errorText)")
    }

    #if SLOW_TESTS
    @Test(
        "the generated portraits cause tag events of every kind, and reveal misinterpreted rules",
        .enabled(if: TestMode.isLong, "it is slow: run `make long`"))
    func generatedPortraitsCoverEveryTagEvent() throws {
        let run = try python("portrait_coverage.py", ["--seed", "1", "--seeds", "12"])
        #expect(run.status == 0, "\(run.errorText)")
    }

    @Test("generated shops whose orders stop, so that actions wait") func stoppedSources() throws {
        let seeds = TestMode.choose(short: "2", long: "20")
        let run = try compare(["--seed", "1", "--seeds", seeds], script: "compare_silence.py")
        #expect(run.status == 0, "\(run.errorText)")
    }
    #endif

    @Test(
        "generated playbooks and feedback, which reach every trigger, event type and reason that a replay can produce")
    func randomPlaybooks() throws {
        let seeds = TestMode.choose(quick: "2", short: "6", long: "60")
        let run = try compare(["--seed", "1", "--seeds", seeds], script: "compare_playbooks.py")
        #expect(run.status == 0, "\(run.errorText)")
    }

    #if SLOW_TESTS
    @Test(
        "a ladder with ordered_since wins back no prospect, and no margin reorders a click and an order",
        arguments: ["18", "22"])
    func rarePlaybooks(seed: String) throws {
        let run = try compare(["--seed", seed], script: "compare_playbooks.py")
        #expect(run.status == 0, "\(run.errorText)")
    }
    #endif

    @Test("generated links, merges, moved orders, refusals, visitors and erasures, which reach every required case")
    func randomIdentities() throws {
        let seeds = TestMode.choose(quick: "2", short: "8", long: "80")
        let run = try compare(["--seed", "1", "--seeds", seeds], script: "compare_identity.py")
        #expect(run.status == 0, "\(run.errorText)")
    }

    /// An erased guest's late order in an account's browser is dropped. Its opt-out is not the account's.
    @Test(.enabled(if: !TestMode.isQuick)) func anErasedGuestsOptOutSparesTheBrowsersAccount() throws {
        let run = try compare(["--seed", "100"], script: "compare_identity.py")
        #expect(run.status == 0, "\(run.errorText)")
    }

    /// An opt-in has lifted an opt-out. Then a new spelling of the address orders (158), the erased person returns (120,
    /// 170, 172), or an id that begins with the ledger's opt-in gets an implied one (184).
    @Test(.enabled(if: !TestMode.isQuick), arguments: ["120", "158", "170", "172", "184"])
    func aNewCustomerFollowsALiftedOptOut(seed: String) throws {
        let run = try compare(["--seed", seed], script: "compare_identity.py")
        #expect(run.status == 0, "\(run.errorText)")
    }

    /// A guest repeats an erased id's dropped order (304). A customer's late unsubscribe is marked as anonymous (327).
    @Test(.enabled(if: !TestMode.isQuick), arguments: ["304", "327"])
    func rareIdentities(seed: String) throws {
        let run = try compare(["--seed", seed], script: "compare_identity.py")
        #expect(run.status == 0, "\(run.errorText)")
    }

    /// Two spellings of an address are erased. One orders again, and then the other unsubscribes.
    @Test(.enabled(if: !TestMode.isQuick)) func anUnsubscribeInAnErasedSpellingMakesNoSecondCustomer() throws {
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let workload = ["--seed", "1870945431166432580", "--for-daemon", "2000", "--visitors"]
        let run = try compare(workload + ["--keep", folder.url.path], script: "compare_identity.py")
        #expect(run.status == 0, "\(run.errorText)")
    }

    /// Runs two comparisons in parallel, because each is a single CPU-bound process.
    private func expectAgreement(_ one: [String], _ other: [String]) async throws {
        async let first = compare(one)
        async let second = compare(other)
        for run in try await [first, second] { #expect(run.status == 0, "\(run.errorText)") }
    }

    /// A comparison that cannot fail proves nothing, so this test gives the oracle and rfmd different rules.
    @Test("a difference is detected and reported with a command to reproduce it")
    func differenceIsDetected() throws {
        let run = try compare(["--seed", "7", "--mutate"])
        #expect(run.status == 1, "\(run.outputText) \(run.errorText)")
        #expect(run.errorText.contains("to see it again: python3 Tests/Oracle/compare.py --seed 7 --mutate"))
    }

    #if SLOW_TESTS
    @Test("wrong, missing and repeated profile records are detected")
    func profileFaultsAreDetected() throws {
        let run = try compare([], script: "profile_faults.py")
        #expect(run.status == 0, "\(run.errorText)")
    }
    #endif
}
