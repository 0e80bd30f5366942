// Tests how `rfmd serve` waits for a nightly job.
import Testing

@testable import Processes

@Suite struct NightlyChildTests {
    #if SLOW_TESTS
    @Test func aJobThatHangsIsEndedAndFails() throws {
        let job = try ChildProcess(program: "/bin/sh", ["-c", "echo copying; exec sleep 600"])
        let (hasSucceeded, output) = job.waitForExit(patience: 1)
        #expect(!hasSucceeded && output.hasSuffix("it was ended after 1 s without progress"))
    }
    #endif

    @Test(arguments: [0, 1])
    func aJobThatEndsReportsItsOutput(exitCode: Int) throws {
        let job = try ChildProcess(program: "/bin/sh", ["-c", "echo out; echo error >&2; exit \(exitCode)"])
        #expect(job.waitForExit(patience: 600) == (exitCode == 0, "out\nerror\n"))
    }
}
