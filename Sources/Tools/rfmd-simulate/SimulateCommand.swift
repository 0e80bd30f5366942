// Parses the arguments of rfmd-simulate, the deterministic fault simulator, and runs the mode that they select. Each
// random seed determines one run. A mutation is a deliberate bug that the simulator must detect.
import Glibc
import Simulator

/// The command-line options.
struct SimulateOptions {
    var firstSeed: UInt64 = 1
    var seedCount: UInt64 = 100
    var singleSeed: UInt64?
    var mutation: Mutation?
    var findsMutations = false
    var showsOnlyDigest = false
    /// The number of child processes that run seeds in parallel.
    var jobs = max(1, Int(sysconf(Int32(_SC_NPROCESSORS_ONLN))))
    /// True if this is one of those child processes.
    var isChildProcess = false
}

enum SimulateCommand {
    private static let usage = """
        usage: rfmd-simulate [--seeds COUNT] [--first SEED] [--jobs COUNT] [--mutation NAME]
               rfmd-simulate --seed SEED [--mutation NAME] [--digest]
               rfmd-simulate --mutations [--seeds COUNT] [--first SEED]

        """

    static func run(_ arguments: [String]) -> Int32 {
        var options = SimulateOptions()
        var rest = arguments[...]
        while let option = rest.popFirst() {
            switch option {
            case "--digest": options.showsOnlyDigest = true
            case "--mutations": options.findsMutations = true
            case "--part": options.isChildProcess = true
            default:
                guard let value = rest.popFirst(), set(option, value, &options) else { return usageError(option) }
            }
        }
        TrapHandler.install()
        if let singleSeed = options.singleSeed { return runOne(singleSeed, options) }
        if options.findsMutations { return findMutations(options) }
        return options.isChildProcess ? SeedRun.runAsChildProcess(options) : SeedRun.runAll(options)
    }

    private static func set(_ option: String, _ value: String, _ options: inout SimulateOptions) -> Bool {
        switch (option, UInt64(value)) {
        case ("--first", let number?): options.firstSeed = number
        case ("--seeds", let number?): options.seedCount = number
        case ("--seed", let number?): options.singleSeed = number
        case ("--jobs", let number?) where number > 0 && number < 1_000: options.jobs = Int(number)
        case ("--mutation", _):
            guard let known = Mutation(rawValue: value) else { return false }
            options.mutation = known
        default: return false
        }
        return true
    }

    private static func usageError(_ argument: String) -> Int32 {
        let text = Array("rfmd-simulate: unknown option, or missing or invalid value: '\(argument)'\n\(usage)".utf8)
        write(STDERR_FILENO, text, text.count)
        return 64
    }

    private static func runOne(_ seed: UInt64, _ options: SimulateOptions) -> Int32 {
        TrapHandler.setCurrentSeed(seed, options.mutation)
        let printTraceLine: ((String) -> Void)? = options.showsOnlyDigest ? nil : { print($0) }
        let outcome = Simulation.run(seed, mutation: options.mutation, printTraceLine: printTraceLine)
        print("seed \(seed): digest \(outcome.digest), \(outcome.statistics.summary)")
        for violation in outcome.violations { print("seed \(seed): \(violation)") }
        print(outcome.passed ? "1 passed, 0 failed" : "0 passed, 1 failed")
        return outcome.passed ? 0 : 1
    }

    /// Prints the first seed that detects each mutation.
    private static func findMutations(_ options: SimulateOptions) -> Int32 {
        var missed = 0
        for mutation in Mutation.allCases {
            var found: Outcome?
            for seed in options.firstSeed..<options.firstSeed + options.seedCount where found == nil {
                TrapHandler.setCurrentSeed(seed, mutation)
                let outcome = Simulation.run(seed, mutation: mutation)
                if !outcome.passed { found = outcome }
            }
            if let found {
                print("\(mutation.rawValue): seed \(found.seed): \(found.violations.first?.prefix(160) ?? "")")
            } else {
                print("\(mutation.rawValue): not found in \(options.seedCount) seeds")
                missed += 1
            }
        }
        print("\(Mutation.allCases.count - missed) found, \(missed) missed")
        return missed == 0 ? 0 : 1
    }
}

/// A failed precondition traps and ends the process. This signal handler prints the seed that was running.
enum TrapHandler {
    // These are written before a run and read by the signal handler, on the same thread.
    nonisolated(unsafe) private static let text = UnsafeMutablePointer<CChar>.allocate(capacity: 128)
    nonisolated(unsafe) private static var length = 0

    static func install() {
        // The parent may have left signals blocked. If a trap's signal were blocked, the trap would end the process
        // without running the handler.
        var emptySet = sigset_t()
        sigemptyset(&emptySet)
        sigprocmask(SIG_SETMASK, &emptySet, nil)
        for number in [SIGILL, SIGTRAP, SIGSEGV, SIGBUS, SIGABRT] {
            signal(number) { number in
                write(STDOUT_FILENO, TrapHandler.text, TrapHandler.length)
                signal(number, SIG_DFL)
                raise(number)
            }
        }
    }

    static func setCurrentSeed(_ seed: UInt64, _ mutation: Mutation?) {
        let line = "seed \(seed): trapped; \(SeedRun.reproductionHint(seed, mutation))\n"
        length = 0
        for byte in line.utf8.prefix(127) {
            text[length] = CChar(bitPattern: byte)
            length += 1
        }
    }
}
