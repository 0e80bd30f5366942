// Tests the `rfmd-simulate` command: its counts, its exit codes, and the command that it prints to reproduce a failure.
import Foundation
import TestSupport
import Testing

@Suite struct CommandTests {
    #if SLOW_TESTS
    @Test func printsCountsAndAReproductionCommand() throws {
        let program = try SeedTests.program()
        let passingRun = try Command.run(program, ["--seeds", "12", "--first", "5"])
        #expect(passingRun.status == 0)
        #expect(passingRun.outputText.hasSuffix("12 passed, 0 failed\n"))
        #expect(passingRun.outputText.contains("seeds per second"))

        let failingRun = try Command.run(program, ["--seeds", "12", "--mutation", "commitBeforeFlush"])
        #expect(failingRun.status == 1)
        let failed = try #require(
            failingRun.outputText.firstMatch(of: /reproduce with 'make simulate SEED=(\d+) MUTATION=/))
        let count = failingRun.outputText.matches(of: /reproduce with/).count
        #expect(failingRun.outputText.hasSuffix("\(12 - count) passed, \(count) failed\n"))

        let reproduction = try Command.run(program, ["--seed", String(failed.1), "--mutation", "commitBeforeFlush"])
        #expect(reproduction.status == 1)
        #expect(reproduction.outputText.hasSuffix("0 passed, 1 failed\n"))
    }

    /// A failed precondition crashes the child process that runs the seed. This test simulates the crash with a signal.
    @Test func trappingSeedIsReportedAndTheOthersContinue() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write("", to: "output")
        let process = Process()
        process.executableURL = URL(filePath: "/usr/bin/prlimit")
        process.arguments = ["--core=0", try SeedTests.program(), "--seeds", "15", "--jobs", "1"]
        process.standardOutput = try FileHandle(forWritingTo: URL(filePath: path))
        try process.run()
        var child: pid_t?
        while child == nil && process.isRunning {
            child = try CommandTests.children(of: process.processIdentifier).first {
                try CommandTests.isRunningSeeds($0)
            }
            usleep(1_000)
        }
        kill(try #require(child), SIGABRT)
        process.pollUntilExit()
        let output = try String(contentsOfFile: path, encoding: .utf8)
        #expect(process.terminationStatus == 1)
        #expect(output.matches(of: /seed \d+: trapped; reproduce with 'make simulate SEED=\d+'/).count == 1)
        #expect(output.hasSuffix("14 passed, 1 failed\n"), "\(output)")
    }
    #endif

    private static func children(of process: pid_t) throws -> [pid_t] {
        let threads = try FileManager.default.contentsOfDirectory(atPath: "/proc/\(process)/task")
        return try threads.flatMap { thread in
            let path = "/proc/\(process)/task/\(thread)/children"
            return try String(contentsOfFile: path, encoding: .utf8).split(separator: " ").compactMap { pid_t($0) }
        }
    }

    /// Returns true if the process has used a tenth of a second of CPU time, which means that it has started running
    /// seeds.
    private static func isRunningSeeds(_ process: pid_t) throws -> Bool {
        let fields = try String(contentsOfFile: "/proc/\(process)/stat", encoding: .utf8).split(separator: " ")
        return (Int(fields[13]) ?? 0) * 10 >= sysconf(Int32(_SC_CLK_TCK))
    }

    @Test(arguments: [["--seeds"], ["--seeds", "many"], ["--jobs", "0"], ["--mutation", "none"], ["--what", "1"]])
    func invalidArgumentsPrintTheUsage(arguments: [String]) throws {
        let result = try Command.run(try SeedTests.program(), arguments)
        #expect(result.status == 64)
        #expect(result.errorText.contains("usage: rfmd-simulate"))
    }
}
