// Tests that every `rfmd bench` benchmark reports a measurement and the baseline that it is compared with.
import Foundation
import TestSupport
import Testing

@Suite struct BenchTests {
    /// Runs `rfmd bench` without a broker. BrokerTests covers the benchmarks that need one.
    private func bench(_ arguments: [String]) throws -> Command {
        try Command.run("env", ["-u", "KAFKA_HOME", try Repository.binary(), "bench"] + arguments)
    }

    #if SLOW_TESTS
    @Test func everyBenchmarkReportsMeasurements() throws {
        let result = try bench(["--customers", "2000", "--events", "100000", "--json"])
        #expect(result.status == 0, "\(result.errorText)")
        let object = try #require(try JSONSerialization.jsonObject(with: result.output) as? [String: [String: Any]])
        for part in [
            "engine", "decode", "workers", "snapshot", "restore", "deadlines", "question", "fit", "deliver", "ledger",
        ] {
            let measurements = object.filter { $0.key.hasPrefix(part) }
            #expect(!measurements.isEmpty, "\(part)")
            #expect(measurements.values.contains { $0["ratio"] != nil && $0["divided_by"] != nil }, "\(part)")
            for (name, measurement) in measurements { #expect((measurement["value"] as? Double ?? -1) >= 0, "\(name)") }
        }
        #expect(object["engine_customers"]?["value"] as? Int == 2_000)
        #expect(object["export_rows"]?["value"] as? Int == 2_000 && object["export_follow_up_memory"] != nil)
        #expect(object["intake_alias_memory"]?["value"] as? Double ?? 0 > 0)
        #expect(object["deadlines_due"]?["value"] as? Int == 2_000)
        #expect(object["deliver_webhooks"]?["value"] as? Int == 2_500)
        // The baseline is a copy whose result is never read. Check that it has not been optimised away, in which case
        // it would take about 40 ns.
        let snapshot = try #require(object["snapshot_time"])
        let seconds = try #require(snapshot["value"] as? Double)
        let ratio = try #require(snapshot["ratio"] as? Double)
        #expect(ratio > 0 && seconds / ratio > 200e-9)
    }

    /// The state is large enough for the restore to use all of its background executors.
    @Test func largeStateIsRestored() throws {
        let result = try bench(["restore", "--customers", "60000", "--events", "1000", "--json"])
        #expect(result.status == 0, "\(result.errorText)")
        let object = try #require(try JSONSerialization.jsonObject(with: result.output) as? [String: [String: Any]])
        #expect(object["snapshot_customers"]?["value"] as? Int == 60_000)
        #expect(object["restore_time"]?["value"] as? Double ?? 0 > 0)
    }

    @Test func tableOutputUsesTheSameNamesAsJSON() throws {
        let result = try bench(["engine", "decode", "--customers", "100", "--events", "1000"])
        #expect(result.status == 0, "\(result.errorText)")
        let names = result.outputText.split(separator: "\n").compactMap { $0.split(separator: " ").first }
        #expect(names.first == "engine_customers" && names.contains("decode_rate"), "\(names)")
    }
    #endif

    @Test func unknownBenchmarkIsAUsageError() throws {
        let result = try bench(["engines"])
        #expect(
            result.status == 64 && result.errorText.contains("'engines' is not a benchmark; choose from engine, decode")
        )
    }
}
