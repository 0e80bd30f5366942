// What a poller's thread shares with the rest of the daemon.
import Reporting
import Synchronization
import Threads

final class PullStatus: Sendable {
    let topic: String
    /// It stops the thread, and ends the request or the query that the thread is waiting for.
    let cancellation = Cancellation()
    private let state = Mutex((ordersRead: Int64(0), problems: [HealthProblem](), tally: PullTally()))

    init(topic: String) { self.topic = topic }

    var isStopping: Bool { cancellation.isRequested }

    /// How many orders of the history this process has read.
    var ordersRead: Int64 {
        get { state.withLock { $0.ordersRead } }
        set { state.withLock { $0.ordersRead = newValue } }
    }

    var tally: PullTally {
        get { state.withLock { $0.tally } }
        set { state.withLock { $0.tally = newValue } }
    }

    var problems: [HealthProblem] {
        get { state.withLock { $0.problems } }
        set { state.withLock { $0.problems = newValue } }
    }
}
