// Lists the seeds that still fail, as expected failures. A seed that begins to pass fails this suite: if its cause is
// fixed, keep that cause as a test of its own, and if a change has only altered its run, find the fault again.
import Testing

@testable import Simulator

@Suite struct OpenSeedTests {
    private static let withoutRestore: [UInt64] = [820_000_963, 820_006_697]
    private static let withRestore: [UInt64] = [
        820_000_519, 820_001_185, 820_002_202, 820_003_988, 820_006_080, 820_007_232,
    ]
    private static let withRecount: [UInt64] = [
        820_001_142, 820_001_570, 820_003_638, 820_005_758, 820_006_744, 820_007_945, 820_008_619, 820_008_630,
        820_009_097, 820_010_498, 820_013_144,
    ]

    @Test(arguments: withoutRestore + withRestore + withRecount) func guaranteesHold(seed: UInt64) {
        let outcome = Simulation.run(seed)
        withKnownIssue("the cause is not known yet") {
            #expect(outcome.passed, "make simulate SEED=\(seed): \(outcome.violations)")
        }
    }
}
