// Simulates users of the cockpit (rfmd's web UI and query API) during a benchmark. It runs a cockpit next to the daemon
// and queries all customers once per second.
import Glibc
import HTTPClient
import Model
import SnapshotStore
import Synchronization
import Threads

/// This class is `Sendable` because only the owner starts and stops the child process.
final class CockpitQueryLoad: @unchecked Sendable {
    private struct State {
        var stopRequested = false
        /// The duration of each successful request, in seconds.
        var times: [Double] = []
        var problem: String?
    }

    private let process: ChildProcess
    private let socket: String
    private let state = Mutex(State())
    private var thread: SystemThread?
    /// `SCHED_IDLE`, which the Glibc module does not export.
    private static let idlePolicy: Int32 = 5
    init(_ daemon: BenchDaemon) throws(TextFailure) {
        socket = daemon.socket
        process = try daemon.startCockpit()
        thread = SystemThread("questions") { [self] in queryUntilStopped() }
    }

    /// Gives the cockpit only idle CPU time, as its systemd unit does. This is called after the first response, because
    /// at idle priority the cockpit would take a long time to start on a busy machine.
    private func lowerPriority() {
        for name in FileCalls.system.names("/proc/\(process.pid)/task") ?? [] {
            var parameters = sched_param()
            if let thread = pid_t(name) { sched_setscheduler(thread, CockpitQueryLoad.idlePolicy, &parameters) }
        }
    }

    private func queryUntilStopped() {
        var (number, isPriorityLowered) = (0, false)
        while !state.withLock(\.stopRequested) {
            number += 1
            var options = WebClient.Options(maxResponseBytes: 1 << 24)
            (options.socket, options.timeoutMilliseconds) = (socket, 30_000)
            // Change the recency threshold each time, or the result would come from the cache. The query sorts by total
            // spend, highest first.
            let url =
                "http://localhost/v1/customers?where=recency+%3C+\(1_000 + number)&sort=-spend_total&sum=spend_total"
            let start = Machine.seconds()
            do throws(TextFailure) {
                let response = try WebClient.response(to: url, options, clock: TrustedClock.monotonic)
                let elapsed = Machine.seconds() - start
                if response.status == 200 && !isPriorityLowered {
                    lowerPriority()
                    isPriorityLowered = true
                }
                state.withLock { state in
                    if response.status == 200 { state.times.append(elapsed) }
                    state.problem = response.status == 200 ? nil : String(decoding: response.body, as: UTF8.self)
                }
            } catch { state.withLock { $0.problem = error.text } }
            while Machine.seconds() < start + 1 && !state.withLock(\.stopRequested) { usleep(20_000) }
        }
    }

    /// Stops the cockpit and returns the duration of each successful request. Throws if none succeeded.
    func stop() throws(TextFailure) -> [Double] {
        state.withLock { $0.stopRequested = true }
        thread?.join()
        thread = nil
        _ = process.wait(after: SIGTERM)
        let (times, problem) = state.withLock { ($0.times, $0.problem) }
        if times.isEmpty { throw TextFailure(text: "no cockpit query succeeded: \(problem ?? "")") }
        return times
    }
}
