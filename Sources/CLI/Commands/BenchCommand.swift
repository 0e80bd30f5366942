// `rfmd bench` runs the selected benchmarks and prints their results.
import Bench
import Config
import Glibc
import Model
import Options
import TextIO

enum BenchCommand {
    private static let maxCount = 100_000_000

    static func run(_ invocation: Invocation) throws {
        var parts: [Bench.Part] = []
        for name in invocation.operands {
            guard let part = Bench.Part(rawValue: name) else {
                let known = Bench.Part.allCases.map(\.rawValue).joined(separator: ", ")
                throw invocation.usageError("'\(name)' is not a benchmark; choose from \(known)")
            }
            if !parts.contains(part) { parts.append(part) }
        }
        let customers = try count(invocation, "customers", fallback: 1_000_000)
        let events = try count(invocation, "events", fallback: 4_000_000)
        let rate = try count(invocation, "rate", fallback: 40_000)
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
        try bench.measure(parts) { measured in
            measurements += measured
            // Each benchmark takes a while, so print its results as soon as they are available.
            if !isJSON { printOut(BenchMeasurement.table(measured)) }
        }
        if isJSON { printOut(BenchMeasurement.json(measurements)) }
    }

    private static func count(_ invocation: Invocation, _ name: String, fallback: Int) throws -> Int {
        guard let text = invocation.value(name) else { return fallback }
        if let count = Int(text), (1...maxCount).contains(count) { return count }
        throw invocation.usageError("--\(name): '\(text)' is not a number from 1 to \(maxCount)")
    }
}
