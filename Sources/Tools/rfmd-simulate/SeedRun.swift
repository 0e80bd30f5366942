// Runs the simulation for a range of random seeds, by default on all cores. The seeds are split into parts, and each
// part runs in a child process, so that a trap in one seed ends only that seed's part.
import Glibc
import Simulator
import Synchronization

enum SeedRun {
    private static let seedsPerPart: UInt64 = 100
    /// The prefix of the line in which a child process reports its failure count and statistics.
    private static let resultPrefix = "#part"

    static func reproductionHint(_ seed: UInt64, _ mutation: Mutation?) -> String {
        "reproduce with 'make simulate SEED=\(seed)\(mutation.map { " MUTATION=\($0.rawValue)" } ?? "")'"
    }

    // MARK: Child process

    static func runAsChildProcess(_ options: SimulateOptions) -> Int32 {
        var failed = 0
        var statistics = Statistics()
        for seed in options.firstSeed..<options.firstSeed + options.seedCount {
            TrapHandler.setCurrentSeed(seed, options.mutation)
            let outcome = Simulation.run(seed, mutation: options.mutation)
            statistics.add(outcome.statistics)
            if outcome.passed { continue }
            failed += 1
            for violation in outcome.violations { print("seed \(seed): \(violation)") }
            print("seed \(seed): \(reproductionHint(seed, options.mutation))")
            // Flush now, so that this output is not lost if a later seed traps.
            fflush(nil)
        }
        print(([resultPrefix, String(failed)] + statistics.numbers.map { String($0) }).joined(separator: " "))
        return failed == 0 ? 0 : 1
    }

    // MARK: Parent process

    private struct Progress {
        var next: UInt64
        /// The seeds left over from parts that ended in a trap.
        var pendingParts: [Range<UInt64>] = []
        var failed = 0
        var statistics = Statistics()
        var problem: String?
    }

    /// The state shared by the threads that wait for the child processes.
    private final class Shared: Sendable {
        let options: SimulateOptions
        let progress: Mutex<Progress>
        /// Serialises spawning, so that no child inherits another child's pipe.
        private let spawning = Mutex(())

        init(_ options: SimulateOptions) {
            self.options = options
            progress = Mutex(Progress(next: options.firstSeed))
        }

        private func nextPart() -> Range<UInt64>? {
            progress.withLock { progress in
                if let part = progress.pendingParts.popLast() { return part }
                let end = options.firstSeed + options.seedCount
                if progress.next >= end || progress.problem != nil { return nil }
                let part = progress.next..<min(end, progress.next + seedsPerPart)
                progress.next = part.upperBound
                return part
            }
        }

        func work() {
            while let part = nextPart() {
                guard let output = run(part) else {
                    progress.withLock { $0.problem = "cannot start a child process" }
                    return
                }
                collect(output, part)
            }
        }

        private func collect(_ output: String, _ part: Range<UInt64>) {
            var lines = output.split(separator: "\n", omittingEmptySubsequences: false)[...]
            if lines.last == "" { lines.removeLast() }
            var numbers = lines.last.map { $0.split(separator: " ") } ?? []
            let isComplete = numbers.first.map { $0 == resultPrefix } ?? false
            if isComplete { lines.removeLast() }
            numbers.removeFirst(min(1, numbers.count))
            let parsed = numbers.compactMap { Int($0) }
            progress.withLock { progress in
                for line in lines { print(line) }
                fflush(nil)
                if isComplete, let statistics = Statistics(numbers: Array(parsed.dropFirst())) {
                    progress.failed += parsed[0]
                    progress.statistics.add(statistics)
                    return
                }
                // The child trapped. Its last line names the seed, and its earlier failures are in the output too.
                progress.failed += lines.filter { $0.contains("reproduce with") }.count
                let trapped = lines.last.flatMap { $0.split(separator: " ").dropFirst().first }
                    .flatMap { UInt64($0.dropLast()) }
                guard let trapped, part.contains(trapped) else {
                    progress.problem =
                        "the child process for the seeds from \(part.lowerBound) onwards exited without a result"
                    return
                }
                if trapped + 1 < part.upperBound { progress.pendingParts.append(trapped + 1..<part.upperBound) }
            }
        }

        /// Runs these seeds in a child process and returns its output, or nil if the process cannot be started.
        private func run(_ part: Range<UInt64>) -> String? {
            var arguments = ["rfmd-simulate", "--part", "--first", "\(part.lowerBound)", "--seeds", "\(part.count)"]
            if let mutation = options.mutation { arguments += ["--mutation", mutation.rawValue] }
            guard let (child, output) = spawning.withLock({ _ in SeedRun.spawn(arguments) }) else { return nil }
            defer { close(output) }
            var bytes: [UInt8] = []
            var buffer = [UInt8](repeating: 0, count: 65_536)
            while true {
                let count = read(output, &buffer, buffer.count)
                if count > 0 { bytes += buffer[..<count] } else if count == 0 || errno != EINTR { break }
            }
            var status: Int32 = 0
            while waitpid(child, &status, 0) < 0 && errno == EINTR {}
            return String(decoding: bytes, as: UTF8.self)
        }
    }

    /// Starts this program with the given arguments. Returns the child's process id and a file descriptor for its
    /// output.
    private static func spawn(_ arguments: [String]) -> (pid_t, Int32)? {
        var pipeEnds: [Int32] = [-1, -1]
        guard pipe(&pipeEnds) == 0 else { return nil }
        for end in pipeEnds { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        defer { close(pipeEnds[1]) }
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_adddup2(&actions, pipeEnds[1], STDOUT_FILENO)
        var argv = arguments.map { strdup($0) } + [nil]
        defer { for word in argv { free(word) } }
        var child = pid_t()
        if posix_spawn(&child, "/proc/self/exe", &actions, nil, &argv, environ) == 0 { return (child, pipeEnds[0]) }
        close(pipeEnds[0])
        return nil
    }

    static func runAll(_ options: SimulateOptions) -> Int32 {
        let startedAt = seconds()
        let shared = Shared(options)
        let threads = (0..<options.jobs).map { _ in
            var thread = pthread_t()
            let failure = pthread_create(
                &thread, nil,
                { opaque in
                    guard let opaque else { return nil }
                    Unmanaged<Shared>.fromOpaque(opaque).takeRetainedValue().work()
                    return nil
                }, Unmanaged.passRetained(shared).toOpaque())
            precondition(failure == 0, "cannot start a thread")
            return thread
        }
        for thread in threads { pthread_join(thread, nil) }
        let (failed, statistics, problem) = shared.progress.withLock { ($0.failed, $0.statistics, $0.problem) }
        if let problem {
            print("rfmd-simulate: \(problem)")
            return 1
        }
        let elapsed = seconds() - startedAt
        print(statistics.summary)
        print(statistics.waiverSummary)
        let tenths = Int(Double(options.seedCount) / max(elapsed, 0.001) * 10)
        print("\(Int(elapsed * 10) / 10) s, \(tenths / 10).\(tenths % 10) seeds per second")
        print("\(options.seedCount - UInt64(failed)) passed, \(failed) failed")
        return failed == 0 ? 0 : 1
    }

    private static func seconds() -> Double {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }
}
