// Asks the other services how they are, and keeps the daemon's pace and lag of the last hour for the Operations view.
import Config
import Hosting
import Model
import Reporting
import Settings
import Synchronization
import Threads

final class ShopMonitor: Sendable {
    private struct State {
        /// The latest settings, which say which services there are.
        var settings: Settings
        var minutes: [ShopHealth.MinuteSample] = []
        /// The daemon's record count at the previous sample.
        var records: Double?
        var sampledAt: Int64 = .min / 2
    }

    private let board: StatusBoard
    private let state: Mutex<State>
    private let problemLookup = SlowLookup<[HealthProblem.Kind]>("health", patience: 200, maxAge: 3_000)
    private static let sampleIntervalMilliseconds: Int64 = 60_000

    init(_ board: StatusBoard, _ settings: Settings) {
        self.board = board
        state = Mutex(State(settings: settings))
    }

    func apply(_ settings: Settings) { state.withLock { $0.settings = settings } }

    var health: ShopHealth {
        var health = board.health(state.withLock(\.settings))
        health.minutes = state.withLock(\.minutes)
        return health
    }

    /// Every open page asks this every few seconds, so it waits only briefly for a service that does not respond.
    var recentProblems: [HealthProblem.Kind] {
        problemLookup.latest { [self] in health.problems.map(\.kind) }.value ?? []
    }

    var destinations: Result<String, TextFailure>? { board.destinations(state.withLock(\.settings)) }

    /// Takes a sample if a minute has passed since the previous one. Call it about once a second.
    func sample() {
        let now = TrustedClock.monotonic()
        guard now >= state.withLock(\.sampledAt) + Self.sampleIntervalMilliseconds else { return }
        let daemon = try? board.status(of: .daemon, at: state.withLock(\.settings.listen)).daemon
        let records = daemon?.records.values.reduce(0, +)
        state.withLock { state in
            if let previous = state.records, let records, records >= previous {
                let seconds = Double(max(1, now - state.sampledAt)) / 1_000
                state.minutes.append(
                    ShopHealth.MinuteSample(
                        at: TrustedClock.systemClocks().real, recordsPerSecond: (records - previous) / seconds,
                        lagSeconds: daemon?.figures[.lagSeconds]))
                state.minutes = state.minutes.suffix(60)
            }
            (state.records, state.sampledAt) = (records, now)
        }
    }
}
