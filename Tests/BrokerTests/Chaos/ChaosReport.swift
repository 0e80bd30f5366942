// Records a chaos run: a timestamped trace, the count of each fault, the failures, and the folder in which they are
// saved.
import Foundation
import Synchronization
import TestSupport

final class ChaosReport: Sendable {
    let seed: UInt64
    let minutes: Double
    /// The folder with the trace and the logs of every daemon process. It is deleted if the run passes.
    let folder: URL
    private let startedAt = Date()

    private struct State {
        var trace = ""
        var counts: [String: Int] = [:]
        var problems: [String] = []
    }

    private let state = Mutex(State())

    init(seed: UInt64, minutes: Double) throws {
        self.seed = seed
        self.minutes = minutes
        folder = Repository.root.appending(path: ".build/chaos/\(seed)-\(Int(startedAt.timeIntervalSince1970))")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
    }

    var seconds: Double { Date().timeIntervalSince(startedAt) }
    var hasFailed: Bool { state.withLock { !$0.problems.isEmpty } }
    var counts: [String: Int] { state.withLock { $0.counts } }
    var problems: [String] { state.withLock { $0.problems } }

    /// Appends a line to the trace.
    func note(_ message: String) {
        let time = seconds
        state.withLock { $0.trace += String(format: "%8.2f ", time) + message + "\n" }
    }

    func count(_ fault: String, _ amount: Int = 1) { state.withLock { $0.counts[fault, default: 0] += amount } }

    func fail(_ message: String) {
        note("FAILED: \(message)")
        state.withLock { $0.problems.append(message) }
    }

    /// Appends the log of one process to the daemon's log file.
    func appendLog(_ log: String, of daemon: String) throws {
        let file = folder.appending(path: "\(daemon).log")
        if !FileManager.default.fileExists(atPath: file.path) { try Data().write(to: file) }
        let handle = try FileHandle(forWritingTo: file)
        try handle.seekToEnd()
        try handle.write(contentsOf: Data("--- process that ended \(Int(seconds)) s into the run\n\(log)".utf8))
        try handle.close()
    }

    /// The counts as one line, highest first.
    var summary: String {
        counts.filter { $0.value > 0 }.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map {
            "\($0.value) \($0.key)"
        }
        .joined(separator: ", ")
    }

    /// If the run failed, saves the trace and the brokers' data and returns a failure report. Otherwise removes the
    /// folder.
    func close(_ cluster: TestCluster) throws -> String? {
        guard hasFailed else {
            try FileManager.default.removeItem(at: folder)
            return nil
        }
        try Data(state.withLock { $0.trace }.utf8).write(to: folder.appending(path: "trace.txt"))
        try cluster.copyFiles(to: folder.appending(path: "brokers"))
        return problems.joined(separator: "\n")
            + "\nseed \(seed); logs and the brokers' data are kept in \(folder.path)\n"
            + "To run it again: make chaos MINUTES=\(minutes.formatted()) SEED=\(seed)"
    }
}
