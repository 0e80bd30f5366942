// Runs a thread for each pull. They fetch orders only while this process runs the intake
// (docs/development/decisions/0099).
import Config
import Intake
import Reporting
import Settings
import Synchronization
import Telemetry
import Threads
import Worker

struct PollerPorts: Sendable {
    let brokers: any Brokers
    let exchange: PullExchange
    let clock: TrustedClock
    let logger: Logger
}

package final class Pollers: Sendable {
    private static let idleMilliseconds: Int64 = 100

    private let ports: PollerPorts
    private let statuses = Mutex<[PullStatus]>([])

    package init(_ brokers: any Brokers, exchange: PullExchange, clock: TrustedClock, logger: Logger) {
        ports = PollerPorts(brokers: brokers, exchange: exchange, clock: clock, logger: logger)
    }

    /// Stops the former threads, and starts one for each pull. A reload therefore also retries at once.
    package func apply(_ configuration: Configuration) {
        requestStop()
        let former = statuses.withLock { $0 }
        let started = configuration.pulls.map { plan in
            let status = PullStatus(topic: plan.settings.topic.value)
            if let earlier = former.first(where: { $0.topic == status.topic }) {
                (status.ordersRead, status.tally) = (earlier.ordersRead, earlier.tally)
                status.problems = earlier.problems.filter { $0.kind == .ordersNotCounted }
            }
            SystemThread.detached("poller") { self.run(plan, configuration, status) }
            return status
        }
        statuses.withLock { $0 = started }
    }

    /// Does not wait for the threads, because connecting cannot be cancelled. They begin no further batch.
    package func requestStop() {
        for status in statuses.withLock({ $0 }) { status.cancellation.request() }
    }

    package var problems: [HealthProblem] { activeStatuses.flatMap(\.problems) }

    package func progress(_ intake: IntakeStatus?) -> [PullProgress] {
        activeStatuses.map {
            PullProgress(
                topic: $0.topic, ordersRead: $0.ordersRead, polledAt: intake?.polledAt[$0.topic], tally: $0.tally)
        }
    }

    private var activeStatuses: [PullStatus] { ports.exchange.session == nil ? [] : statuses.withLock { $0 } }

    private func run(_ plan: PullPlan, _ configuration: Configuration, _ status: PullStatus) {
        var poller: SourcePoller?
        while !status.isStopping {
            if poller?.isCurrent != true {
                poller = ports.exchange.session.map {
                    SourcePoller(plan, configuration, ports, status: status, session: $0)
                }
            }
            if poller?.step() != true { ports.clock.sleep(Self.idleMilliseconds) }
        }
    }
}
