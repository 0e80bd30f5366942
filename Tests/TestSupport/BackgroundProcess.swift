// Starts child processes that cannot outlive the test run, even if the test runner is killed.
import Foundation
import Synchronization

/// Starts every process from one long-lived thread. With `setpriv --pdeathsig`, the kernel kills a child as soon as its
/// parent thread exits. Test threads can exit at any time, so they must not start processes themselves.
enum Spawner {
    /// A request to start a process. It passes from the caller to the spawner thread and back, so only one thread uses
    /// it at a time.
    private final class Job: @unchecked Sendable {
        let process: Process
        let isDone = DispatchSemaphore(value: 0)
        var failure: (any Error)?

        init(_ process: Process) { self.process = process }
    }

    private static let jobs = Mutex<[Job]>([])
    private static let arrived = DispatchSemaphore(value: 0)
    private static let thread: Void = {
        // Killing `swift test` can orphan its test runner. The runner then exits, and the kernel kills its children.
        let parent = getppid()
        Thread.detachNewThread {
            while getppid() == parent { sleep(1) }
            _exit(1)
        }
        Thread.detachNewThread(work)
    }()

    private static let work: @Sendable () -> Void = {
        while true {
            arrived.wait()
            let job = jobs.withLock { $0.removeFirst() }
            do { try job.process.run() } catch { job.failure = error }
            job.isDone.signal()
        }
    }

    /// Starts `process` with the given program and arguments.
    static func run(_ process: Process, _ program: String, _ arguments: [String]) throws {
        _ = thread
        process.executableURL = URL(fileURLWithPath: "/usr/bin/setpriv")
        process.arguments = ["--pdeathsig", "KILL", "--", program] + arguments
        let job = Job(process)
        jobs.withLock { $0.append(job) }
        arrived.signal()
        job.isDone.wait()
        if let failure = job.failure { throw failure }
    }
}

/// A background process whose output is appended to a file.
package final class BackgroundProcess: @unchecked Sendable {
    package let process = Process()
    package var pid: pid_t { process.processIdentifier }

    package init(_ program: String, _ arguments: [String], environment: [String: String], log: URL) throws {
        process.environment = environment
        if !FileManager.default.fileExists(atPath: log.path) { try Data().write(to: log) }
        let output = try FileHandle(forWritingTo: log)
        try output.seekToEnd()
        process.standardOutput = output
        process.standardError = output
        process.standardInput = FileHandle.nullDevice
        try Spawner.run(process, program, arguments)
    }

    package func signal(_ number: Int32) { if process.isRunning { kill(pid, number) } }

    /// Waits for the process to exit and returns its exit status, or the negated signal number if a signal killed it.
    package func waitForExit(seconds: Double = 60, context: () -> String = { "" }) throws -> Int32 {
        try wait(for: "process \(pid) to end", seconds: seconds, context: context()) { !process.isRunning }
        return process.terminationReason == .exit ? process.terminationStatus : -process.terminationStatus
    }

    deinit { if process.isRunning { kill(pid, SIGKILL) } }
}
