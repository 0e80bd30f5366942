// Fetches the orders of one source during one session of the intake: first the history, then polls for changes, and
// between these a slow reread. The history and the rereads, which read all orders, are called passes.
import Codec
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
    private static let lookUpsPerPoll = 20
    /// Taking a sample reads the whole file, so polls do it only this often, in ms.
    private static let sampleInterval: Int64 = 600_000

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
    private var dueOrders: [PulledOrderStore.Order] = []
    /// Whether a reread must begin, because orders may count that no poll lists. It is nil until the file is open.
    private var wantsReread: Bool?
    /// It exists from the start of a history until its first poll has ended.
    private var buyers: BuyerCount?
    private var uncountedOrders: [HealthProblem]
    private let question: PullQuestion
    private var hasAsked = false
    /// When a poll last renewed the mark's sample, on the monotonic clock.
    private var sampledAt: Int64?

    init(_ plan: PullPlan, _ configuration: Configuration, _ ports: PollerPorts, status: PullStatus, session: Int) {
        (self.plan, self.configuration, self.ports) = (plan, configuration, ports)
        (self.status, self.session) = (status, session)
        (question, uncountedOrders) = (PullQuestion(plan), status.problems.filter { $0.kind == .ordersNotCounted })
    }

    var isCurrent: Bool { !status.isStopping && ports.exchange.session == session }
    private var clock: TrustedClock { ports.clock }

    /// Makes at most one read or look-up. Returns false if there was nothing to do.
    func step() -> Bool {
        if hasAsked && !question.isOpen { resumeAfterAnswer() }
        let start = clock.elapsed()
        let isPoll = start >= polls.dueAt
        if !isPoll, let order = dueOrders.popLast() {
            lookUpDue(order)
            return true
        }
        guard isPoll || isRereadDue else { return false }
        do throws(PullFailure) {
            guard let writer = try openWriter() else { return false }
            if isPoll && writer.mark.hasHistory { try continuePoll(writer) } else { try continuePass(writer) }
            try writer.offerMark()
            if isPoll { polls.succeed() } else { rereads.succeed() }
        } catch {
            // No poll ends now, so the skipped orders are looked up from here. Each that is repaired allows another skip.
            if error == .tooManyUnreadable, let writer { try? findDueOrders(writer) }
            writer = nil
            guard isCurrent else { return false }
            fail(error, isPoll: isPoll)
        }
        if !isPoll { rereads.postpone(until: clock.elapsed() + Self.restFactor * (clock.elapsed() - start)) }
        showProblems()
        return true
    }

    /// Returns nil while an earlier poller still has the file.
    private func openWriter() throws(PullFailure) -> PullWriter? {
        if let writer { return writer }
        writer = try PullWriter(plan, configuration, ports, session: session, cancellation: status.cancellation)
        writer?.buyers = buyers
        if wantsReread == nil, let writer {
            // The configuration may have changed, so the orders that have not counted get another try.
            wantsReread = try onDisk(writer.store.count(where: \.isRetried)) > 0 || !question.answers.isEmpty
        }
        return writer
    }

    private var isRereadDue: Bool {
        guard !polls.isFailing, clock.elapsed() >= rereads.dueAt, let mark = ports.exchange.latest(of: status.topic)
        else { return false }
        guard mark.pass == nil, wantsReread != true, case .done(let time) = mark.reread else { return true }
        return abs(clock.now() - time) >= plan.settings.reread
    }

    // MARK: Problems

    private func fail(_ failure: PullFailure, isPoll: Bool) {
        let (now, every) = (clock.elapsed(), plan.settings.every)
        if isPoll { polls.fail(failure, at: now, every: every) } else { rereads.fail(failure, at: now, every: every) }
        if let retryAfter = failure.retryAfter {
            polls.obey(retryAfter: retryAfter, at: now)
            rereads.obey(retryAfter: retryAfter, at: now)
        }
        if !failure.answers.isEmpty {
            hasAsked = question.ask(failure)
            store(question: failure)
        }
        log(failure)
    }

    /// Keeps the question in the mark until the next pass has ended, so that it also stops a poller without this file.
    private func store(question: PullFailure) {
        guard var mark = ports.exchange.latest(of: status.topic) else { return }
        mark.sample.question = question.spelling
        mark.sample.suspects = question.suspects.sorted { $0.key < $1.key }.map { .init(id: $0, placedAt: $1) }
        ports.exchange.offer(mark, of: status.topic, after: 0, session: session)
    }

    /// The answer applies until a reread has ended, so one must be on its way.
    private func resumeAfterAnswer() {
        (polls, rereads, hasAsked) = (PullSchedule(), PullSchedule(), false)
        if ports.exchange.latest(of: status.topic)?.pass == nil { wantsReread = true }
    }

    private func log(_ failure: PullFailure) {
        ports.logger.warning(
            .pullFailed, "orders cannot be fetched",
            [("topic", status.topic), ("reason", failure.text), ("remedy", failure.remedy)])
    }

    private func showProblems() {
        status.problems =
            [problem(polls, verb: "fetch"), problem(rereads, verb: "reread")].compactMap { $0 } + uncountedOrders
        if [polls, rereads].allSatisfy({ $0.problem?.answers.isEmpty != false }) {
            question.withdraw()
            hasAsked = false
        }
    }

    /// It must run before a poll's mark is offered, because `rfmd serve` reads the tally as soon as it sees that poll.
    private func showTally(_ writer: PullWriter) throws(PullFailure) {
        guard writer.hasChanges else { return }
        let (version, earlier) = (configuration.version, status.tally)
        var tally = try onDisk(writer.store.tally(version.money, zone: version.zone, now: clock.now()))
        uncountedOrders =
            tally.orders.keys.contains(where: \.isRetried) ? try onDisk(writer.store.problems(of: status.topic)) : []
        tally.customers = buyers?.count ?? (tally.orders == earlier.orders ? earlier.customers : nil)
        // A file that was lost lacks most orders until the reread has ended, so its figures would be wrong.
        if writer.mark.reread == .owed && tally.customers == nil { tally.orders = [:] }
        (status.tally, writer.hasChanges, buyers, writer.buyers) = (tally, false, nil, nil)
        showProblems()
    }

    private func problem(_ schedule: PullSchedule, verb: String) -> HealthProblem? {
        guard let failure = schedule.problem else { return nil }
        var remedy = failure.remedy
        if failure.retryAfter != nil {
            let time = CivilTime.text(clock.now() + schedule.dueAt - clock.elapsed())
            remedy += "; the next attempt is at \(time), or at once after 'rfmd reload'"
        }
        return HealthProblem(
            .pullFailed, about: status.topic, "rfmd cannot \(verb) the orders of '\(status.topic)': \(failure.text)",
            remedy: remedy)
    }

    // MARK: Polls

    private func continuePoll(_ writer: PullWriter) throws(PullFailure) {
        let start = clock.elapsed()
        let reading = Reading(purpose: .poll, time: try time(at: writer.source))
        var poll = runningPoll ?? Poll(readAt: reading.time, undelayedTime: start)
        let since = min(writer.mark.cursor ?? poll.readAt, poll.readAt) - plan.settings.overlap
        poll.position = try readPart(reading, since: since, from: poll.position, writer)
        if poll.position == nil {
            try noteTrashWebhooks(since: since, writer)
            try findDueOrders(writer)
            if writer.hasChanges { try renewSample(writer) }
            try showTally(writer)
        }
        let duration = clock.elapsed() - start
        poll.undelayedTime += duration
        poll.slowestPart = max(poll.slowestPart, duration)
        runningPoll = poll.position == nil ? nil : poll
        if poll.position == nil { try finish(poll, writer) }
    }

    /// A file that was lost lacks most orders until the reread has ended, so the former sample is the better one.
    private func renewSample(_ writer: PullWriter) throws(PullFailure) {
        let (now, count) = (clock.elapsed(), writer.mark.sample.orders.count)
        let isDue = count < HistoryGuard.sampleSize || sampledAt.map { now - $0 >= Self.sampleInterval } != false
        guard isDue, writer.mark.reread != .owed || count == 0 else { return }
        try writer.takeSample()
        sampledAt = now
    }

    private func finish(_ poll: Poll, _ writer: PullWriter) throws(PullFailure) {
        if writer.mark.cursor ?? .min > poll.readAt + plan.settings.overlap { try writer.apply(.clockWasAhead) }
        (writer.mark.cursor, writer.mark.slowest) = (poll.readAt, poll.slowestPart)
        // A poll that an outage has interrupted lacks the orders of that outage, so it must not release the actions.
        try writer.apply(.pollEnded(at: clock.now() - (clock.elapsed() - poll.undelayedTime)))
        polls.postpone(until: poll.undelayedTime + plan.settings.every)
    }

    // MARK: Orders that no poll lists

    /// It must run before the cursor moves, because the next session looks for webhooks only from there.
    private func noteTrashWebhooks(since time: Int64, _ writer: PullWriter) throws(PullFailure) {
        // A mapping that obeys these webhooks turns a deletion into a refund.
        guard writer.source is any DeletingSource, plan.mapping.events.contains(where: { $0.kind == .refund }) else {
            return
        }
        trashWebhooks = try writer.noteWebhooks(after: trashWebhooks, orSince: time)
    }

    /// Finds the orders whose retry is due. A shop can be asked for each, whereas a query needs a reread.
    private func findDueOrders(_ writer: PullWriter) throws(PullFailure) {
        let due = try onDisk(writer.store.dueOrders(at: clock.unconfirmedNow(), limit: Self.lookUpsPerPoll))
        dueOrders =
            writer.source is any DeletingSource ? due.filter { !$0.id.hasPrefix(PulledOrder.unnamedPrefix) } : []
        if dueOrders.count < due.count && writer.mark.pass == nil { wantsReread = true }
    }

    private func lookUpDue(_ order: PulledOrderStore.Order) {
        do throws(PullFailure) {
            guard let writer = try openWriter(), let source = writer.source as? any DeletingSource,
                let row = try onDisk(writer.store.row(of: order.id))
            else { return }
            let found: (order: PulledOrder, reading: Reading)
            do { found = try lookUp(order, in: source, at: time(at: source)) } catch {
                if error.retryAfter != nil { throw error }
                // One broken order must not delay the polls, so it only waits for a later one.
                if row.state == .overridden { return log(error) }
                return try onDisk(writer.store.save(due: writer.retryTime(of: order.id), of: order.id))
            }
            let isLeftToReread =
                found.reading.purpose == .removal && row.state != .overridden && row.outcome != .cancelled
            if isLeftToReread {
                try onDisk(writer.store.forgetOutcome(of: order.id))
            } else {
                _ = try writer.write([found.order], found.reading)
            }
            // The repaired plugin may also have hidden orders whose ids were never found.
            if isLeftToReread || row.outcome == .unreadable { wantsReread = true }
        } catch {
            (writer, dueOrders) = (nil, [])
            guard isCurrent else { return }
            fail(error, isPoll: true)
            showProblems()
        }
    }

    // MARK: Passes

    private func continuePass(_ writer: PullWriter) throws(PullFailure) {
        if let lookedUpTo, let pass = writer.mark.pass { return try lookUpOrder(after: lookedUpTo, in: pass, writer) }
        let reading = Reading(purpose: writer.mark.hasHistory ? .reread : .history, time: try time(at: writer.source))
        let pass = if let running = writer.mark.pass { running } else { try beginPass(reading, writer) }
        if pass.position == nil {
            passCounts = (0, 0)
            if reading.purpose == .history {
                (status.ordersRead, buyers) = (0, BuyerCount())
                writer.buyers = buyers
            }
        }
        if let next = try readPart(reading, since: nil, from: pass.position, writer) {
            try writer.apply(.partRead(next: next))
        } else if !(writer.source is any DeletingSource) {
            // The rows that a query no longer returns keep counting, because tills archive them.
            try onDisk(writer.store.keepOrders(unseenSince: pass.beganAt))
            try finishPass(reading.purpose, writer)
        } else if reading.purpose == .reread {
            try writer.historyGuard.checkMissingOrders(unseenSince: pass.beganAt)
            lookedUpTo = ""
        } else {
            try finishPass(.history, writer)
        }
    }

    private func beginPass(_ reading: Reading, _ writer: PullWriter) throws(PullFailure) -> PullMark.Pass {
        (lookedUpTo, wantsReread) = (nil, false)
        if reading.purpose == .history {
            // An edited query keeps the cursor, so that the orders since its last poll are live.
            writer.mark.cursor = writer.mark.cursor ?? reading.time
            let isInputEmpty = try writer.endOffset() == 0
            try writer.apply(.historyBegan(at: reading.time, reread: isInputEmpty ? .done(at: clock.now()) : .owed))
        } else {
            try writer.apply(.rereadBegan(at: reading.time))
        }
        try writer.offerMark()
        return PullMark.Pass(beganAt: reading.time)
    }

    private func lookUpOrder(after id: String, in pass: PullMark.Pass, _ writer: PullWriter) throws(PullFailure) {
        guard let source = writer.source as? any DeletingSource,
            let missing = try onDisk(writer.store.firstOrder(after: id, unseenSince: pass.beganAt))
        else { return try finishPass(.reread, writer) }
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
        try writer.apply(purpose == .history ? .historyEnded(at: clock.now()) : .rereadEnded(at: clock.now()))
        if writer.mark.reread == .owed {
            // The input already had records, and backfill cannot raise an order that one of them has refunded.
            // A reread therefore stays due, and writes everything live.
            try onDisk(writer.store.forgetDigests(afterBatch: 0))
        } else {
            question.forgetAnswers()
        }
        (writer.hasChanges, writer.mark.sample) = (true, PullSample())
        try writer.takeSample()
        if purpose != .history { try showTally(writer) }
        ports.logger.notice(
            .pullCompleted, "all orders have been read",
            [
                ("topic", status.topic), ("pass", purpose.rawValue), ("read", String(passCounts.read)),
                ("written", String(passCounts.written)),
            ])
    }

    // MARK: Reading

    private func time(at source: any PullSource) throws(PullFailure) -> Int64 {
        // In a stored mark, 0 means never.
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
