// Measures how long the cockpit (rfmd's web UI and query API) takes to run a query over all customers.
import Cockpit
import Codec
import Engine
import Glibc
import HTTPServer
import Model
import Reporting
import Rules

/// Splits the customers into one shard per processor, as the cockpit does. The shards hold the engine benchmark's
/// customers after two months without a sale, so nearly every customer is overdue and on the follow-up list.
struct QueryBench {
    private let shards = FollowedShards()
    let cockpit: Cockpit
    private let customers: Int
    private let stateBytes: Int

    init(customers: Int, events: Int, orderDays: Int64 = 60) {
        self.customers = customers
        let count = min(customers, max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN))))
        let engines = (0..<count).map { number in
            let (from, to) = (customers * number / count, customers * (number + 1) / count)
            var workload = Workload(customers: to - from, mixed: events / count)
            (workload.orderDays, workload.mixedDay) = (orderDays, orderDays)
            return EngineBench.makeLoadedEngine(workload, from: from, idleDays: 60)
        }
        stateBytes = engines.reduce(0) { $0 + $1.stateBytes }
        shards.start(engines.enumerated().map { StaticShard($1, WorkerRun.version, index: Int32($0)) })
        cockpit = Cockpit(
            shards,
            .init(
                version: "bench", startedAt: 0,
                compileRules: { bytes in
                    guard let version = bytes.withUnsafeBytes({ Version(encoded: $0) }),
                        let rules = try? version.ruleset()
                    else { return .failure(.init(text: "the benchmark's rules are invalid")) }
                    return .success((version, rules))
                }, fetchEndOffsets: { _ in .failure(.init(text: "the benchmark has no output topics")) }))
    }

    func measure() throws(TextFailure) -> [BenchMeasurement] {
        let read = QueryBench.readTime(bytes: stateBytes)
        let baselineDescription = "reading the same amount of memory once on one core"
        return [
            BenchMeasurement("question_customers", Double(customers), "customers"),
            BenchMeasurement(
                "question_time",
                try fastest { number in
                    HTTPRequest(
                        "/v1/customers",
                        [
                            "where": "tier == \"high_value\" && recency > \(number)", "sort": "-spend(90d)",
                            "sum": "spend(90d)",
                        ])
                }, "s", over: read, baselineDescription),
            BenchMeasurement(
                "question_count_time",
                try fastest { HTTPRequest("/v1/count", ["where": "orders(90d) == 4 && recency > \($0)"]) }, "s",
                over: read, baselineDescription),
            BenchMeasurement(
                "question_follow_up_time",
                try fastest { HTTPRequest("/v1/follow-up", ["reason": ["", "falling", "overdue"][$0]]) }, "s",
                over: read, baselineDescription),
            BenchMeasurement(
                "question_overview_time",
                // The first request computes the aggregates for all views, and they are cached afterwards.
                try responseTime(HTTPRequest("/v1/overview")), "s", over: read, baselineDescription),
            BenchMeasurement(
                "question_whatif_time", try whatIfTime(), "s",
                over: read, baselineDescription),
        ]
    }

    /// Measures the time to fit the parameters of `preset` to the order history, including the preview of which
    /// customers would change segment.
    func measureFit(of preset: Version) throws(TextFailure) -> [BenchMeasurement] {
        var rules = WorkerRun.version
        (rules.ladders, rules.warnings) = (preset.ladders, preset.warnings)
        return [
            BenchMeasurement("fit_customers", Double(customers), "customers"),
            BenchMeasurement(
                "fit_time", try fastest { _ in HTTPRequest("/v1/fit", post: rules.encoded) }, "s",
                over: try whatIfTime(), "a what-if query on the same customers"),
        ]
    }

    private func whatIfTime() throws(TextFailure) -> Double {
        var rules = WorkerRun.version
        for ladder in rules.ladders.indices where rules.ladders[ladder].name == "tier" {
            rules.ladders[ladder].rungs[0].rule = "orders(90d) >= 4 && average_order(90d) >= 80"
        }
        return try fastest { _ in HTTPRequest("/v1/whatif", post: rules.encoded) }
    }

    /// Returns the time of the fastest of three requests. The requests should differ, because results are cached for a
    /// while.
    private func fastest(_ request: (Int) -> HTTPRequest) throws(TextFailure) -> Double {
        var best = Double.infinity
        for number in 0..<3 { best = min(best, try responseTime(request(number))) }
        return best
    }

    private func responseTime(_ request: HTTPRequest) throws(TextFailure) -> Double {
        let start = Machine.seconds()
        let response = cockpit.handle(request)
        let seconds = Machine.seconds() - start
        if response.status != 200 {
            guard case .whole(let body) = response.body else {
                preconditionFailure("an error response must not be streamed")
            }
            throw TextFailure(text: String(decoding: body, as: UTF8.self))
        }
        return seconds
    }

    private static func readTime(bytes: Int) -> Double {
        let words = [UInt64](repeating: 1, count: max(8, bytes / 8))
        var sum: UInt64 = 0
        let seconds = Machine.fastest { for word in words { sum &+= word } }
        precondition(sum > 0, "the words that were read must have a positive sum")
        return seconds
    }
}
