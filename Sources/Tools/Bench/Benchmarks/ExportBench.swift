// Measures the memory that an export adds, for all customers and for a tenth of them.
import Cockpit
import HTTPClient
import HTTPServer
import Model
import Synchronization
import Threads

enum ExportBench {
    static func measure(customers: Int, events: Int) throws(TextFailure) -> [BenchMeasurement] {
        var measurements: [BenchMeasurement] = []
        let tenth = QueryBench(customers: max(1, customers / 10), events: events / 10).cockpit
        let all = QueryBench(customers: customers, events: events).cockpit
        for (name, path) in [("export", "/v1/customers.csv"), ("export_follow_up", "/v1/follow-up.csv")] {
            let (small, large) = (try export(path, from: tenth), try export(path, from: all))
            let baseline = "the same with a tenth of the customers"
            measurements += [
                BenchMeasurement("\(name)_rows", large.rows, "rows", over: small.rows, baseline),
                BenchMeasurement("\(name)_memory", large.mebibytes, "MiB", over: small.mebibytes, baseline),
            ]
        }
        return measurements
    }

    /// The server and the client both run in this process, so the peak covers both.
    private static func export(_ path: String, from cockpit: Cockpit) throws(TextFailure) -> (
        rows: Double, mebibytes: Double
    ) {
        guard let address = ListenAddress("127.0.0.1:0"),
            let server = try? HTTPServer(
                at: address, .init(usesThreadPerConnection: true), handler: { cockpit.handle($0) })
        else { throw TextFailure(text: "cannot listen on the loopback interface") }
        Machine.releaseFreeMemory()
        let before = Machine.residentBytes()
        let peak = Atomic(before)
        let isDone = Atomic(false)
        SystemThread.detached("memory") {
            while !isDone.load(ordering: .relaxed) {
                peak.max(Machine.residentBytes(), ordering: .relaxed)
                Machine.pause(milliseconds: 1)
            }
        }
        defer { withExtendedLifetime(server) { isDone.store(true, ordering: .relaxed) } }
        var (options, lines) = (WebClient.Options(maxResponseBytes: 1 << 24), 0)
        options.timeoutMilliseconds = 3_600_000
        let url = server.address + path
        let response = try WebClient.response(to: url, options, clock: TrustedClock.monotonic) { part in
            lines += part.count { $0 == 0x0A }
            return true
        }
        if response.status != 200 { throw TextFailure(text: String(decoding: response.body, as: UTF8.self)) }
        return (Double(lines - 1), Double(peak.load(ordering: .relaxed) - before) / 1_048_576)
    }
}
