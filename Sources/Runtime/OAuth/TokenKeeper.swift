// Keeps one token for all Kafka clients of a process (docs/development/decisions/0113). Left to itself, librdkafka
// fetches one for each client, and rfmd opens dozens of short-lived clients for every snapshot.
import Glibc
import Model
import Synchronization
import TextIO
import Threads

package protocol TokenSource: Sendable {
    /// Names the source in messages, such as "the command of kafka.token".
    var title: String { get }
    /// Sources with equal settings share a keeper.
    var settings: [String] { get }
    /// The longest time between two calls of `fetch`, in ms.
    var longestPause: Int64 { get }
    /// May block for up to a minute. The failure's text must not quote what the source has supplied.
    func fetch() throws(TextFailure) -> BearerToken
}

package final class TokenKeeper: Sendable {
    /// Receives each new token. It runs under the keeper's lock, so it must not block.
    package typealias Subscriber = @Sendable (BearerToken) -> Void

    private struct State {
        var renewal: TokenRenewal
        var subscribers: [Int: Subscriber] = [:]
        var lastSubscription = 0
        var hasThread = false
    }

    private let source: any TokenSource
    private let state: Mutex<State>

    private static let keepers = Mutex<[TokenKeeper]>([])
    private static let reporter = Mutex<(@Sendable (String) -> Void)?>(nil)

    /// Returns the process's keeper for this source. It asks the source only once it has a subscriber.
    package static func shared(_ source: any TokenSource) -> TokenKeeper {
        keepers.withLock { keepers in
            if let known = keepers.first(where: { $0.source.settings == source.settings }) { return known }
            let keeper = TokenKeeper(source)
            keepers.append(keeper)
            return keeper
        }
    }

    /// The keeper with which this process has started. Any other only tries out an edited configuration.
    package static var running: TokenKeeper? { keepers.withLock(\.first) }

    /// Passes each new `failure` of the running keeper to `report`, instead of printing it.
    package static func reportFailures(to report: @escaping @Sendable (String) -> Void) {
        reporter.withLock { $0 = report }
    }

    private init(_ source: any TokenSource) {
        self.source = source
        state = Mutex(State(renewal: TokenRenewal(longestPause: source.longestPause)))
    }

    private var now: Int64 { TrustedClock.systemClocks().real }

    /// The token, unless it has expired. This never asks the source.
    package var token: BearerToken? { state.withLock(\.renewal.token).flatMap { $0.isValid(at: now) ? $0 : nil } }

    /// Says what is wrong with the source, or is nil.
    package var failure: String? { state.withLock(\.renewal.failure).map { "\(source.title): \($0)" } }

    /// Passes the present token and every later one to `subscriber`. Returns the number for `unsubscribe`.
    package func subscribe(_ subscriber: @escaping Subscriber) -> Int {
        state.withLock { state in
            state.lastSubscription += 1
            state.subscribers[state.lastSubscription] = subscriber
            if let token = state.renewal.token { subscriber(token) }
            if !exchange(&state.hasThread, with: true) { SystemThread.detached("token") { self.renewWhileNeeded() } }
            return state.lastSubscription
        }
    }

    /// Once this has returned, the subscriber is not called again.
    package func unsubscribe(_ subscription: Int) { state.withLock { $0.subscribers[subscription] = nil } }

    private func renewWhileNeeded() {
        while true {
            let (isNeeded, isDue) = state.withLock { state in
                state.hasThread = !state.subscribers.isEmpty
                return (state.hasThread, state.renewal.isDue(at: now))
            }
            guard isNeeded else { return }
            if isDue { renew() }
            usleep(500_000)
        }
    }

    private func renew() {
        let earlierFailure = failure
        let result = Result { () throws(TextFailure) in try source.fetch() }
        state.withLock { state in
            let earlier = state.renewal.token
            state.renewal.record(result, at: now)
            guard let token = state.renewal.token, token != earlier else { return }
            for subscriber in state.subscribers.values { subscriber(token) }
        }
        guard let failure, failure != earlierFailure, self === Self.running else { return }
        let report = Self.reporter.withLock { $0 } ?? { printError("rfmd: no new token for Kafka from \($0)\n") }
        report(failure)
    }
}
