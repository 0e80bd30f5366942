// `rfmd bench` runs the selected benchmarks and prints their results.
import Bench
import Config
import Daemon
import Glibc
import Model
import Options
import TextIO

enum BenchCommand {
    private static let maxCount = 100_000_000

    static func run(_ invocation: Invocation) -> Int32 {
        var parts: [Bench.Part] = []
        for name in invocation.operands {
            guard let part = Bench.Part(rawValue: name) else {
                let known = Bench.Part.allCases.map(\.rawValue).joined(separator: ", ")
                return usage("'\(name)' is not a benchmark; choose from \(known)")
            }
            if !parts.contains(part) { parts.append(part) }
        }
        guard let customers = count(invocation, "customers", fallback: 1_000_000),
            let events = count(invocation, "events", fallback: 4_000_000),
            let rate = count(invocation, "rate", fallback: 40_000)
        else { return ExitCode.usage }
        let bootstrap = invocation.value("bootstrap")
        if parts.isEmpty {
            let hasBroker = bootstrap != nil || getenv("KAFKA_HOME") != nil
            parts = Bench.Part.allCases.filter { hasBroker || !$0.needsBroker }
        }
        let bench = Bench(
            customers: customers, events: events, bootstrap: bootstrap, rate: rate,
            adaptive: Configuration.adaptive.version)
        var measurements: [BenchMeasurement] = []
        let isJSON = invocation.flags.contains("json")
        do throws(TextFailure) {
            try bench.measure(parts) { measured in
                measurements += measured
                // Each benchmark takes a while, so print its results as soon as they are available.
                if !isJSON { printOut(BenchMeasurement.table(measured)) }
            }
        } catch {
            printError("rfmd bench: \(error.text)\n")
            return ExitCode.failure
        }
        if isJSON { printOut(BenchMeasurement.json(measurements)) }
        return ExitCode.success
    }

    private static func usage(_ text: String) -> Int32 {
        printError("rfmd bench: \(text)\n")
        return ExitCode.usage
    }

    private static func count(_ invocation: Invocation, _ name: String, fallback: Int) -> Int? {
        guard let text = invocation.value(name) else { return fallback }
        if let count = Int(text), (1...maxCount).contains(count) { return count }
        printError("rfmd bench: --\(name): '\(text)' is not a number from 1 to \(maxCount)\n")
        return nil
    }
}
