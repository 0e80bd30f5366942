// Fetches the orders of one source during one session of the intake: first the history, then polls for changes, and
// between these a slow reread. The history and the rereads, which read all orders, are called passes.
import Config
import Intake
import Model
import Pull
import Reporting
import Settings
import Telemetry
import Threads
import Worker

final class SourcePoller {
    /// A poll continues after a failure, so that a rate limit cannot keep a long one from ending.
    private struct Poll {
        let readAt: Int64
        /// The monotonic time at which the poll would have got this far without failures.
        var undelayedTime: Int64
        var slowestPart: Int64 = 0
        var position: String?
    }

    private static let batchOrders = 10_000
    private static let batchBytes = 2 << 20
    /// A reread rests this many times as long as it has worked, also after a failure.
    private static let restFactor: Int64 = 9
    /// Trashing many orders at once must not flood the shop with requests.
    private static let lookUpsPerPoll: Int64 = 20

    private let plan: PullPlan
    private let configuration: Configuration
    private let ports: PollerPorts
    private let status: PullStatus
    private let session: Int
    private var writer: PullWriter?
    /// The two fail separately, so that a reread that times out stops no poll.
    private var polls = PullSchedule()
    private var rereads = PullSchedule()
    private var runningPoll: Poll?
    /// The id after which a reread looks up the missing orders. It is nil until the last part has been read.
    private var lookedUpTo: String?
    private var passCounts = (read: 0, written: 0)
    private var trashWebhooks: TrashWebhooks?
    private var overriddenOrders: [PulledOrderStore.Order] = []

    init(_ plan: PullPlan, _ configuration: Configuration, _ ports: PollerPorts, status: PullStatus, session: Int) {
        (self.plan, self.configuration, self.ports) = (plan, configuration, ports)
        (self.status, self.session) = (status, session)
    }

    var isCurrent: Bool { !status.isStopping && ports.exchange.session == session }
    private var clock: TrustedClock { ports.clock }

    /// Makes at most one read or look-up. Returns false if there was nothing to do.
    func step() -> Bool {
        let start = clock.elapsed()
        let isPoll = start >= polls.dueAt
        if !isPoll, let writer, let order = overriddenOrders.popLast() {
            lookUpOverridden(order, writer)
            return true
        }
        guard isPoll || isRereadDue else { return false }
        do throws(PullFailure) {
            if writer == nil {
                writer = try PullWriter(plan, configuration, ports, session: session, cancellation: status.cancellation)
            }
            guard let writer else { return false }
            if isPoll && writer.mark.hasHistory { try continuePoll(writer) } else { try continuePass(writer) }
            try writer.offerMark()
            if isPoll { polls.succeed() } else { rereads.succeed() }
        } catch {
            writer = nil
            guard isCurrent else { return false }
            fail(error, isPoll: isPoll)
        }
        if !isPoll { rereads.postpone(until: clock.elapsed() + Self.restFactor * (clock.elapsed() - start)) }
        showProblems()
        return true
    }

    private var isRereadDue: Bool {
        guard !polls.isFailing, clock.elapsed() >= rereads.dueAt, let mark = ports.exchange.latest(of: status.topic)
        else { return false }
        return mark.passBeganAt != 0 || abs(clock.now() - mark.passEndedAt) >= plan.settings.reread
    }

    private func fail(_ failure: PullFailure, isPoll: Bool) {
        let (now, every) = (clock.elapsed(), plan.settings.every)
        if isPoll { polls.fail(failure, at: now, every: every) } else { rereads.fail(failure, at: now, every: every) }
        if let retryAfter = failure.retryAfter {
            polls.obey(retryAfter: retryAfter, at: now)
            rereads.obey(retryAfter: retryAfter, at: now)
        }
        log(failure)
    }

    private func log(_ failure: PullFailure) {
        ports.logger.warning(
            .pullFailed, "orders cannot be fetched",
            [("topic", status.topic), ("reason", failure.text), ("remedy", failure.remedy)])
    }

    private func showProblems() {
        status.problems = [problem(polls, verb: "fetch"), problem(rereads, verb: "reread")].compactMap { $0 }
    }

    private func problem(_ schedule: PullSchedule, verb: String) -> HealthProblem? {
        guard let failure = schedule.problem else { return nil }
        var remedy = failure.remedy
        if failure.retryAfter != nil {
            let time = CivilTime.text(clock.now() + schedule.dueAt - clock.elapsed())
            remedy += "; the next attempt is at \(time), or at once after 'rfmd reload'"
        }
        return HealthProblem(
            .pullFailed, "rfmd cannot \(verb) the orders of '\(status.topic)': \(failure.text)", remedy: remedy)
    }

    // MARK: Polls

    private func continuePoll(_ writer: PullWriter) throws(PullFailure) {
        let start = clock.elapsed()
        let reading = Reading(purpose: .poll, time: try time(at: writer.source))
        var poll = runningPoll ?? Poll(readAt: reading.time, undelayedTime: start)
        let since = min(writer.mark.cursor, poll.readAt) - plan.settings.overlap
        poll.position = try readPart(reading, since: since, from: poll.position, writer)
        if poll.position == nil { try findOverriddenOrders(since: since, writer) }
        let duration = clock.elapsed() - start
        poll.undelayedTime += duration
        poll.slowestPart = max(poll.slowestPart, duration)
        runningPoll = poll.position == nil ? nil : poll
        if poll.position == nil { finish(poll, &writer.mark) }
    }

    private func finish(_ poll: Poll, _ mark: inout PullMark) {
        // A clock was ahead, so the polls may have missed orders.
        if mark.cursor > poll.readAt + plan.settings.overlap { mark.passEndedAt = 0 }
        (mark.cursor, mark.slowest) = (poll.readAt, poll.slowestPart)
        // A poll that an outage has interrupted lacks the orders of that outage, so it must not release the actions.
        mark.polledAt = clock.now() - (clock.elapsed() - poll.undelayedTime)
        polls.postpone(until: poll.undelayedTime + plan.settings.every)
    }

    // MARK: Webhooks about the trash

    /// It must run before the cursor moves, because the next session looks for webhooks only from there.
    private func findOverriddenOrders(since time: Int64, _ writer: PullWriter) throws(PullFailure) {
        // A mapping that obeys these webhooks turns a deletion into a refund.
        guard writer.source is any DeletingSource, plan.mapping.events.contains(where: { $0.kind == .refund }) else {
            return
        }
        trashWebhooks = try writer.noteWebhooks(after: trashWebhooks, orSince: time)
        overriddenOrders = try writer.overriddenOrders(limit: Self.lookUpsPerPoll)
    }

    private func lookUpOverridden(_ order: PulledOrderStore.Order, _ writer: PullWriter) {
        guard let source = writer.source as? any DeletingSource else { return }
        do throws(PullFailure) {
            let (found, reading) = try lookUp(order, in: source, at: time(at: source))
            _ = try writer.write([found], reading)
        } catch {
            self.writer = nil
            // The order is tried again after the next poll, which one broken order must not delay.
            if error.retryAfter == nil { log(error) } else { fail(error, isPoll: true) }
            showProblems()
        }
    }

    // MARK: Passes

    private func continuePass(_ writer: PullWriter) throws(PullFailure) {
        if let lookedUpTo, writer.mark.passBeganAt != 0 { return try lookUpOrder(after: lookedUpTo, writer) }
        let reading = Reading(purpose: writer.mark.hasHistory ? .reread : .history, time: try time(at: writer.source))
        if writer.mark.passBeganAt == 0 { try beginPass(reading, writer) }
        if writer.mark.position == nil {
            passCounts = (0, 0)
            if reading.purpose == .history { status.ordersRead = 0 }
        }
        if let next = try readPart(reading, since: nil, from: writer.mark.position, writer) {
            writer.mark.position = next
        } else if reading.purpose == .reread {
            lookedUpTo = ""
        } else {
            try finishPass(.history, writer)
        }
    }

    private func beginPass(_ reading: Reading, _ writer: PullWriter) throws(PullFailure) {
        (writer.mark.passBeganAt, lookedUpTo) = (reading.time, nil)
        if reading.purpose == .history {
            // An edited query keeps the cursor, so that the orders since its last poll are live.
            if writer.mark.cursor == 0 { writer.mark.cursor = reading.time }
            writer.mark.passEndedAt = try writer.endOffset() == 0 ? clock.now() : 0
        }
        try writer.offerMark()
    }

    private func lookUpOrder(after id: String, _ writer: PullWriter) throws(PullFailure) {
        guard let source = writer.source as? any DeletingSource, let missing = try writer.missingOrder(after: id) else {
            return try finishPass(.reread, writer)
        }
        let time = try time(at: source)
        let found: (order: PulledOrder, reading: Reading)
        do { found = try lookUp(missing, in: source, at: time) } catch {
            // One broken order must not stop all rereads.
            if error.retryAfter == nil { lookedUpTo = missing.id }
            throw error
        }
        try write([found.order], found.reading, writer)
        lookedUpTo = missing.id
    }

    private func finishPass(_ purpose: Reading.Purpose, _ writer: PullWriter) throws(PullFailure) {
        if purpose == .history && writer.mark.passEndedAt == 0 {
            // The input already had records, and backfill cannot raise an order that one of them has refunded.
            // A reread therefore stays due, and writes everything live.
            try writer.forgetDigests()
        } else {
            writer.mark.passEndedAt = clock.now()
        }
        (writer.mark.hasHistory, writer.mark.passBeganAt, writer.mark.position) = (true, 0, nil)
        ports.logger.notice(
            .pullCompleted, "all orders have been read",
            [
                ("topic", status.topic), ("pass", purpose.rawValue), ("read", String(passCounts.read)),
                ("written", String(passCounts.written)),
            ])
    }

    // MARK: Reading

    private func time(at source: any PullSource) throws(PullFailure) -> Int64 {
        // In a mark, 0 means never.
        max(1, min(try source.now(), clock.unconfirmedNow()))
    }

    private func lookUp(_ order: PulledOrderStore.Order, in source: any DeletingSource, at time: Int64)
        throws(PullFailure) -> (order: PulledOrder, reading: Reading)
    {
        let found = try source.lookUp(order.id, placedAt: order.placedAt)
        return (found.order, Reading(purpose: found.isRemoval ? .removal : .lookUp, time: time))
    }

    /// Writes one part in batches, and returns the position of the next part.
    private func readPart(_ reading: Reading, since: Int64?, from position: String?, _ writer: PullWriter)
        throws(PullFailure) -> String?
    {
        var batch: [PulledOrder] = []
        var bytes = 0
        let next = try writer.source.read(since: since, from: position) { (order) throws(PullFailure) in
            batch.append(order)
            bytes += order.value.count
            if batch.count < Self.batchOrders && bytes < Self.batchBytes { return }
            try write(batch, reading, writer)
            (batch, bytes) = ([], 0)
        }
        try write(batch, reading, writer)
        return next
    }

    private func write(_ orders: [PulledOrder], _ reading: Reading, _ writer: PullWriter) throws(PullFailure) {
        guard isCurrent else { throw PullFailure("the poller has been stopped", remedy: "wait for its successor") }
        let written = try writer.write(orders, reading)
        if reading.purpose == .history { status.ordersRead += Int64(orders.count) }
        if reading.purpose != .poll { passCounts = (passCounts.read + orders.count, passCounts.written + written) }
    }
}
