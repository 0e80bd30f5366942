// A cockpit beside the daemon that is asked about all customers once a second, as by people who look at its page.
import Glibc
import HTTPClient
import Synchronization
import Worker

/// Sendable because its process is touched by the owner alone.
final class AskedCockpit: @unchecked Sendable {
    private struct State {
        var stops = false
        /// Of each answer, seconds.
        var times: [Double] = []
        var problem: String?
    }

    private let process: ChildProcess
    private let socket: String
    private let state = Mutex(State())
    private var thread: SystemThread?
    /// SCHED_IDLE, which Glibc's module does not name.
    private static let idle: Int32 = 5
    init(_ daemon: BenchDaemon) throws(BenchFailure) {
        socket = daemon.socket
        process = try ChildProcess(
            "/proc/self/exe", ["cockpit", "--config", daemon.configuration], log: "\(daemon.configuration).cockpit.log")
        thread = SystemThread("questions") { [self] in ask() }
    }

    /// It gets what nobody else wants, as by its unit. Only once it answers: on a busy machine it would take long to begin.
    private func giveWay() {
        guard let threads = opendir("/proc/\(process.pid)/task") else { return }
        defer { closedir(threads) }
        while let thread = readdir(threads) {
            let name = withUnsafePointer(to: &thread.pointee.d_name.0) { String(cString: $0) }
            var none = sched_param()
            if let thread = pid_t(name) { sched_setscheduler(thread, AskedCockpit.idle, &none) }
        }
    }

    private func ask() {
        var (number, givesWay) = (0, false)
        while !state.withLock(\.stops) {
            number += 1
            var options = WebClient.Options(mostBytes: 1 << 24)
            (options.socket, options.mostMilliseconds) = (socket, 30_000)
            // Another one each time, or it would be answered from memory: recency > NUMBER, the largest spenders first.
            let question =
                "http://localhost/v1/customers?where=recency+%3C+\(1_000 + number)&sort=-spend_total&sum=spend_total"
            let began = Machine.seconds()
            do throws(WebClient.Failure) {
                let answer = try WebClient.answer(to: question, options, clock: TrustedClock.monotonic)
                let took = Machine.seconds() - began
                if answer.status == 200 && !givesWay {
                    giveWay()
                    givesWay = true
                }
                state.withLock { state in
                    if answer.status == 200 { state.times.append(took) }
                    state.problem = answer.status == 200 ? nil : String(decoding: answer.body, as: UTF8.self)
                }
            } catch { state.withLock { $0.problem = error.text } }
            while Machine.seconds() < began + 1 && !state.withLock(\.stops) { usleep(20_000) }
        }
    }

    /// How long each answer took. Fails if there was none.
    func stop() throws(BenchFailure) -> [Double] {
        state.withLock { $0.stops = true }
        thread?.join()
        thread = nil
        _ = process.wait(after: SIGTERM)
        let (times, problem) = state.withLock { ($0.times, $0.problem) }
        if times.isEmpty { throw BenchFailure(message: "the cockpit answered nothing: \(problem ?? "")") }
        return times
    }
}
