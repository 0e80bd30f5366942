// Limits the instructions and allocations per event, to catch regressions. Unlike timings, these counts do not depend
// on machine load.
import Foundation
import TestSupport
import Testing

private let hasValgrind = FileManager.default.isExecutableFile(atPath: "/usr/bin/valgrind")

#if SLOW_TESTS
@Suite(
    .enabled(if: TestMode.isRelease, "the limits apply to the release build: run `make test-release`"),
    .enabled(if: hasValgrind, "counting instructions needs valgrind, which `make` installs"))
struct CostTests {
    /// A part of the hot path and its limits per event. Each limit is 10 % above the last measured cost.
    struct Part: Sendable, CustomTestStringConvertible {
        var name: String
        var maxInstructions: Double
        var maxAllocations: Double
        /// Returns the command line for a run with the given number of events.
        var arguments: @Sendable (_ events: Int, TemporaryFolder) throws -> [String]
        var testDescription: String { name }
    }

    static let parts = [
        Part(name: "engine", maxInstructions: 1_780, maxAllocations: 0.05) { events, _ in
            ["bench", "engine", "--customers", "5000", "--events", String(events)]
        },
        Part(name: "decode", maxInstructions: 3_410, maxAllocations: 0.01) { events, _ in
            ["bench", "decode", "--events", String(events)]
        },
        // Covers the whole path from input lines to emitted JSON events.
        Part(name: "replay", maxInstructions: 12_900, maxAllocations: 0.1) { events, folder in
            let input = folder.url("\(events).ndjson")
            try CostTests.records(events).write(to: input, atomically: false, encoding: .utf8)
            let configuration = folder.url("rfmd.yaml")
            try CostTests.configuration.write(to: configuration, atomically: false, encoding: .utf8)
            return ["replay", "--config", configuration.path, input.path]
        },
        // The same path with the churn model. The limit ensures that the model's series expansion and the search for
        // each customer's next timer stop as early as they can. The allocations come from rolling up the orders of
        // customers who have had a pending downgrade.
        Part(name: "adaptive", maxInstructions: 16_100, maxAllocations: 0.22) { events, folder in
            let (input, configuration, fit) = (
                folder.url("\(events).ndjson"), folder.url("rfmd.yaml"), folder.url("fit.yaml")
            )
            try CostTests.records(events).write(to: input, atomically: false, encoding: .utf8)
            try (CostTests.configuration + "preset: adaptive\n")
                .write(to: configuration, atomically: false, encoding: .utf8)
            try CostTests.fit.write(to: fit, atomically: false, encoding: .utf8)
            return ["replay", "--config", configuration.path, "--fit", fit.path, input.path]
        },
    ]

    /// Measures the difference between two runs, which cancels out the process start-up cost.
    @Test(arguments: parts) func costPerEventIsWithinItsLimit(part: Part) throws {
        let sizes = (few: 10_000, many: 30_000)
        let folder = try TemporaryFolder()
        let arguments = (few: try part.arguments(sizes.few, folder), many: try part.arguments(sizes.many, folder))
        let events = Double(sizes.many - sizes.few)
        let instructions = try instructions(arguments.many, folder) - instructions(arguments.few, folder)
        let allocations = try allocations(arguments.many) - allocations(arguments.few)
        print("\(part.name): \(instructions / events) instructions and \(allocations / events) allocations per event")
        #expect(
            instructions / events > part.maxInstructions / 10,
            "\(part.name) costs almost nothing: check that it is measured")
        #expect(instructions / events <= part.maxInstructions, "\(part.name): too many instructions per event")
        #expect(allocations / events <= part.maxAllocations, "\(part.name): too many allocations per event")
        if instructions / events < 0.8 * part.maxInstructions { print("\(part.name): lower its limit") }
    }

    private func instructions(_ arguments: [String], _ folder: TemporaryFolder) throws -> Double {
        // valgrind 3.19 does not read Swift's debug information.
        let binary = folder.url("rfmd").path
        if !FileManager.default.fileExists(atPath: binary) {
            let stripped = try Command.run("strip", ["-g", "-o", binary, try Repository.binary()])
            try #require(stripped.status == 0, "\(stripped.errorText)")
        }
        // Pin simdjson's implementation, which would otherwise depend on the processor.
        let run = try Command.run(
            "env",
            [
                "SIMDJSON_FORCE_IMPLEMENTATION=westmere", "valgrind", "--tool=callgrind",
                "--callgrind-out-file=/dev/null", binary,
            ] + arguments)
        try #require(run.status == 0, "\(run.errorText)")
        let collected = try #require(run.errorText.firstMatch(of: /Collected : (\d+)/), "\(run.errorText)")
        return try #require(Double(collected.1))
    }

    private static let counter = PreloadLibrary("Tests/DaemonTests/Preload/allocations.c")

    private func allocations(_ arguments: [String]) throws -> Double {
        let preload = "LD_PRELOAD=\(try CostTests.counter.path())"
        let run = try Command.run("env", [preload, try Repository.binary()] + arguments)
        try #require(run.status == 0, "\(run.errorText)")
        let counted = try #require(run.errorText.firstMatch(of: /allocations: (\d+)/), "\(run.errorText)")
        return try #require(Double(counted.1))
    }

    static let configuration = """
        kafka: { bootstrap: "127.0.0.1:1" }
        inputs: [ { topic: events } ]
        time: { clock: event }
        money: { currency: USD }

        """

    /// A fitted churn model in which hardly anybody churns, which makes the series for `expected_orders` converge
    /// slowly.
    static let fit = """
        format: 1
        as_of: 2021-01-01T00:00:00.000Z
        customers: 1000
        history_days: 366
        currency: USD
        model: { horizon: 90d, r: 900, alpha: 110000, a: 0.01, b: 70, mean_spend: 55, w0: 0, w1: 1, w2: 0, w3: 0, w4: 0 }
        statistics:
          "percentile(spend(365d), 80)": 240

        """

    /// Returns events for 1,000 customers, each of whom has an event every three weeks. One event in six is an order,
    /// and most orders move the customer to another segment.
    static func records(_ count: Int) -> String {
        var text = ""
        for index in 0..<count {
            let at = Date(timeIntervalSince1970: 1_577_836_800 + Double(index) * 1_800).ISO8601Format()
            let customer = "customer-\(index % 1_000)"
            let kind =
                (index / 1_000) % 6 == 0
                ? #""type":"purchase","order_id":"o\#(index)","amount":"\#(10 + index % 90).50","currency":"USD""#
                : #""type":"click""#
            text += #"{"event_id":"e\#(index)","customer_id":"\#(customer)","occurred_at":"\#(at)",\#(kind)}"# + "\n"
        }
        return text
    }
}
#endif
