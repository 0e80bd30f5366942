// Delivers the queued messages of one destination (a webhook, chat or marketing system). The sender builds requests,
// observes the rate limit, and stores the outcome of each message.
//
// The sender claims messages from the queue and sends them in batches. For a chat, it combines many events into one
// summary, called a digest. A failed request is normally repeated. But if the request may have arrived at a receiver
// that cannot deduplicate, its messages are marked as in doubt instead. After repeated failures the destination is
// paused, and only single requests (probes) test whether it works again.
//
// Some messages are actions, which are automated campaigns' requests to contact a customer. An action is dropped if it
// expires or is withdrawn before it is sent.
import HTTPClient
import Intake
import SQLite
import Webhooks

/// Only one thread may use a sender. After an error, the sender must be replaced, and the new one resumes from the
/// queue.
final class Sender {
    /// A request that is about to start. `contacts` are those that it contains.
    private typealias Prepared = (
        request: WebPool.Request, claims: [Claim], isRepeatable: Bool, contacts: [Secret], withdrawable: [Message]
    )

    let destination: Destination
    /// Exactly one of these is set.
    private let eventKind: (any EventKind.Type)?
    let chatKind: (any ChatKind.Type)?
    let traits: KindTraits
    let queue: DeliveryQueue
    let transport: any Transport
    let now: () -> Int64
    let report: (DeliveryEvent) -> Void
    /// Returns the time up to which the actions topic has been read.
    private let actionsReadAt: () -> Int64?
    private let readHold: () -> HoldState
    /// Returns whether a request may start now. With failover, that needs a commit of the queue's position.
    var allowsRequest: (_ isRepeatable: Bool) -> Bool = { _ in true }
    private var hold = HoldState.unknown
    /// When this sender saw a restore's hold end.
    private var holdEndedAt: Int64?
    var pace: Pace
    var failing = FailingMessages()
    var arrivals: Arrivals
    /// Looks up customers' contact details. It is nil unless the destination uses a contact attribute.
    private var resolver: ContactResolver?
    private let refusals: KnownRefusals?
    /// Keeps messages about erased customers from being sent. It is nil if erasure is not configured.
    private var erasure: ErasureGuard?
    /// With erasure, the time up to which the queue's messages have come back from a backup.
    private let restoredAt: Int64?
    private var inboxes: InboxGuard?
    /// Whether the bytes of deleted messages still have to be removed from the queue's file. No new request is prepared
    /// until that is done.
    private var isScrubDue = false
    /// The earliest time at which any contact in `buffer` was looked up.
    private var lookedUpAt: Int64 = 0

    /// The messages that have been taken from the queue but not sent yet.
    var buffer: ArraySlice<(claim: Claim, message: Message)> = []
    var flights: [Int: Flight] = [:]
    /// The outcomes that have not been stored yet. Storing them in batches is much faster, and a crash merely causes
    /// those messages to be sent again.
    var outcomes: [(claim: Claim, outcome: DeliveryOutcome)] = []
    /// The messages in `buffer`, `flights` or `outcomes`, as a map from message number to customer hash.
    private var held: [Int64: Int64] = [:]
    var lastTag = 0
    var rejections: Rejections
    /// The size of the next batch. It is halved to isolate the message that causes a batch to be refused.
    var batchLimit: Int
    /// Whether some due actions did not fit in the latest action digest.
    var hasMoreActions = false
    var (storedAt, checkedAt, resumedAt): (Int64, Int64, Int64?)

    private static let bufferSize = 256
    /// The maximum time before an outcome is stored, in ms.
    static let storeInterval: Int64 = 50
    /// For how long a step goes on starting requests, in ms.
    private static let startInterval: Int64 = 10
    /// The maximum time between polls of the queue, in ms.
    private static let idleInterval: Int64 = 250
    /// The maximum number of events in one digest.
    static let digestSize: Int = 200_000
    /// How long a looked-up contact stays valid, in ms. If a message waits longer, its contact is looked up again.
    private static let contactLifetime: Int64 = 30_000
    /// An action is removed this many ms before it expires, so that it does not expire while its batch is being built.
    private static let expiryMargin: Int64 = 2_000

    init(
        _ destination: Destination, _ queue: DeliveryQueue, _ transport: any Transport, lookup: ContactLookup? = nil,
        erasures: (() -> KnownErasures)? = nil, refusals: KnownRefusals? = nil, inboxes: InboxGuard? = nil,
        hold: @escaping () -> HoldState = { .free },
        now: @escaping () -> Int64, actionsReadAt: @escaping () -> Int64?, report: @escaping (DeliveryEvent) -> Void
    ) throws(DatabaseFailure) {
        (self.destination, self.queue, self.transport) = (destination, queue, transport)
        (self.now, self.report, self.actionsReadAt, self.refusals) = (now, report, actionsReadAt, refusals)
        (erasure, self.inboxes, readHold) = (erasures.map { ErasureGuard($0) }, inboxes, hold)
        arrivals = Arrivals(queue)
        restoredAt = try erasures == nil ? nil : queue.restoreTimeOfWaitingEvents()
        resolver = lookup.map { ContactResolver($0, for: destination, report: report) }
        let kind = destination.kind.implementation
        (eventKind, chatKind) = (kind as? any EventKind.Type, kind as? any ChatKind.Type)
        (traits, batchLimit) = (kind.traits, kind.traits.batchSize)
        pace = Pace(
            rate: destination.rate ?? traits.rate,
            concurrency: destination.kind.isChat ? 1 : destination.concurrency ?? traits.concurrency,
            notBefore: try queue.value(of: .notBefore) ?? 0, isGone: try queue.value(of: .goneAt) != nil, now: now())
        rejections = Rejections(destination.kind, spacing: pace.spacing)
        (storedAt, checkedAt, resumedAt) = (now(), now(), try queue.value(of: .resumedAt))
        self.inboxes?.countsEvents = traits.messagesCustomers
        let inDoubtCount = try queue.recover()
        if inDoubtCount > 0 {
            report(.inDoubt(count: inDoubtCount, reason: "the sender stopped before the response arrived"))
        }
    }

    var pause: Pause? {
        pace.pause ?? rejections.problem.map(Pause.misconfigured) ?? failing.problem.map(Pause.failing)
    }
    private var requestCount: Int { flights.count + (rejections.sampleTag == nil ? 0 : 1) }
    var lookupProblem: String? { resolver?.problem }
    /// Why the latest request failed, if it will be retried.
    var retryReason: String?

    /// Starts the requests that are due, and waits a short while for responses.
    func step() throws(DatabaseFailure) {
        if now() - checkedAt >= 1_000 { try checkQueue() }
        try applyErasures()
        try updateHold()
        var wait = pace.wait(inFlight: requestCount, now: now())
        // With failover, a start may wait for a commit, and the requests in flight advance only in `collect`.
        let end = now() + Sender.startInterval
        while wait == 0 && now() < end {
            guard try startRequest() else {
                wait = nil
                break
            }
            wait = pace.wait(inFlight: requestCount, now: now())
        }
        try collect(waiting: min(wait ?? .max, outcomes.isEmpty ? Sender.idleInterval : Sender.storeInterval))
    }

    /// Waits at most `milliseconds` for the requests in flight, and stores all outcomes.
    func finish(within milliseconds: Int64) throws(DatabaseFailure) {
        let end = now() + milliseconds
        while !flights.isEmpty && now() < end { try collect(waiting: Sender.storeInterval) }
        try store()
    }

    private func checkQueue() throws(DatabaseFailure) {
        checkedAt = now()
        inboxes?.refresh()
        try removeStaleActions()
        if flights.isEmpty { try queue.shrink() }
        let before = pause?.name
        try failing.check(queue, now: now())
        reportPause(ifOtherThan: before)
        try arrivals.check(isHeld: activeHold != nil, now: now())
        // End the pause if the queue is empty, because there is nothing to probe with and nothing is being held up.
        if case .failing? = pace.pause, flights.isEmpty, try queue.oldestQueuedAt(now: now()) == nil {
            pace.resume()
            report(.resumed)
        }
        let resumed = try queue.value(of: .resumedAt)
        guard resumed != resumedAt else { return }
        resumedAt = resumed
        if pace.pause != nil { report(.resumed) }
        pace.resume()
    }

    func reportPause(ifOtherThan name: String?) {
        if pause?.name != name { report(pause.map { .paused($0) } ?? .resumed) }
    }

    func store() throws(DatabaseFailure) {
        storedAt = now()
        guard !outcomes.isEmpty else { return }
        try queue.settle(outcomes)
        for outcome in outcomes { held[outcome.claim.number] = nil }
        outcomes.removeAll(keepingCapacity: true)
    }

    func emptyBuffer() {
        for item in buffer { held[item.claim.number] = nil }
        buffer = []
    }

    /// Holds the outcomes until they are stored, and returns the messages that can be sent.
    private func ready(after resolution: ContactResolver.Resolution) -> [DeliveryQueue.Claimed] {
        for (claim, _) in resolution.outcomes { held[claim.number] = claim.customerHash }
        outcomes += resolution.outcomes
        return resolution.ready
    }

    // MARK: Holds

    /// `rfmd resume` ends a hold once the repeated erasures and the withdrawals are committed. The hold lasts here until
    /// those erasures have been read, and actions wait for the withdrawals in `sendable`.
    private func updateHold() throws(DatabaseFailure) {
        let next = readHold()
        guard hold == .held(.restore), next == .free else {
            hold = next
            return
        }
        let endedAt = holdEndedAt ?? now()
        holdEndedAt = endedAt
        if let erasure, erasure.known.readAt ?? .min < endedAt { return }
        hold = .free
        try store()
        try queue.makeAllDue()
    }

    var activeHold: Hold? { if case .held(let hold) = hold { hold } else { nil } }

    private func withoutHeld(_ messages: [DeliveryQueue.Claimed]) -> [DeliveryQueue.Claimed] {
        guard let activeHold else { return messages }
        var result = ContactResolver.Resolution()
        for item in messages {
            if let outcome = activeHold.outcome(of: item.claim, now: now()) {
                result.outcomes.append((item.claim, outcome))
            } else {
                result.ready.append(item)
            }
        }
        return ready(after: result)
    }

    // MARK: Erasure

    private func applyErasures() throws(DatabaseFailure) {
        // The buffer was checked against the previous list of erased customers, and may hold an erased customer's
        // contact.
        if erasure?.update() == true { emptyBuffer() }
        if erasure?.isSweepDue(now: now()) == true { try sweep() }
        // Scrubbing blocks the thread, so let unrepeatable requests finish first. They would be in doubt if they timed
        // out in the meantime.
        guard isScrubDue, !hasUnrepeatableFlight, let known = erasure?.known else { return }
        isScrubDue = false
        do throws(DatabaseFailure) { try queue.scrub(known, now: now()) } catch {
            report(.stalled("deleted messages cannot be removed from the queue's file: \(error.text)"))
        }
    }

    /// Deletes the queued messages about erased customers, except those in flight.
    private func sweep() throws(DatabaseFailure) {
        guard erasure != nil else { return }
        try store()
        emptyBuffer()
        try erasure?.sweep(queue, except: Set(flights.values.flatMap(\.claims).map(\.number)), now: now)
        isScrubDue = true
    }

    private func withoutErased(_ messages: [DeliveryQueue.Claimed]) throws(DatabaseFailure) -> [DeliveryQueue.Claimed] {
        guard let result = try erasure?.screen(messages, in: queue, now: now()) else { return messages }
        return ready(after: result)
    }

    // MARK: Actions

    private func removeStaleActions() throws(DatabaseFailure) {
        let time = now() + Sender.expiryMargin
        guard try queue.hasStaleActions(at: time) else { return }
        try store()
        let inFlight = Set(flights.values.flatMap(\.claims).map(\.number))
        let removed = try queue.removeStaleActions(at: time, except: inFlight)
        buffer = buffer.filter { !removed.contains($0.claim.number) }[...]
        for number in removed { held[number] = nil }
    }

    /// Postpones the messages that must wait, skips those whose customer has refused, and returns the others.
    private func sendable(_ messages: [DeliveryQueue.Claimed]) throws(DatabaseFailure) -> [DeliveryQueue.Claimed] {
        let time = now()
        let hold = ActionHold(
            now: time, endOfQuiet: destination.actions.endOfQuiet(at: time),
            readAt: actionsReadAt().flatMap { $0 < holdEndedAt ?? .min ? nil : $0 },
            late: try queue.lateRecords())
        let eventDelay = traits.messagesCustomers ? hold.quietDelay : nil
        return messages.filter { claim, message in
            let delay = claim.isAction ? hold.delay(ofActionQueuedAt: claim.queuedAt) : eventDelay
            let outcome: DeliveryOutcome? =
                delay.map { .later(due: $0.due, attempts: claim.attempts, reason: $0.reason) }
                ?? refusals?.outcome(
                    of: (claim, message), to: destination, mayBeErased: claim.mayBeErased(restoredAt: restoredAt),
                    now: time)
            if let outcome { outcomes.append((claim, outcome)) }
            return outcome == nil
        }
    }

    // MARK: Requests

    /// Returns false if nothing is due.
    private func startRequest() throws(DatabaseFailure) -> Bool {
        if hold == .unknown || isScrubDue || erasure?.known.isCurrent(at: now()) == false { return false }
        if pace.pause == nil && rejections.beginSample(tag: lastTag + 1, now: now()) {
            start(destination.sampleRequest(now: now()))
            return true
        }
        var next: Prepared?
        if let eventKind { next = try nextBatch(eventKind) }
        if let chatKind { next = try nextDigest(chatKind) }
        if let chatKind, next == nil, hold == .free { next = try nextActionDigest(chatKind) }
        guard let (request, waiting, isRepeatable, contacts, withdrawable) = next else { return false }
        guard try queue.beginRequest(with: waiting, withdrawable: withdrawable, now: now()) else {
            // The request's other messages are taken from the queue again.
            for claim in waiting { held[claim.number] = nil }
            try queue.releaseInboxes(of: waiting)
            try removeStaleActions()
            return true
        }
        // Store the earliest time at which the next request may start, so that a restart does not bypass a low rate
        // limit. The time is an estimate, because storing takes time too.
        if pace.spacing >= 100 { try queue.set(.notBefore, to: now() + Int64(pace.spacing)) }
        let claims = isRepeatable ? waiting : try queue.markSending(waiting)
        guard allowsRequest(isRepeatable) else {
            try putBack(claims)
            return false
        }
        start(request)
        flights[lastTag] = Flight(
            claims: claims, isProbe: pace.pause != nil, acceptedTag: rejections.acceptedTag, contacts: contacts)
        return true
    }

    /// Undoes the preparation of a request that has not started.
    private func putBack(_ claims: [Claim]) throws(DatabaseFailure) {
        try queue.forgetRequest(with: claims)
        try queue.releaseInboxes(of: claims)
        let reason = "it waits until the sender's position has been committed"
        outcomes += claims.map { ($0, .later(due: 1, attempts: $0.attempts, reason: reason)) }
        try store()
        emptyBuffer()
    }

    private func start(_ request: WebPool.Request) {
        pace.didStart(now: now())
        lastTag += 1
        transport.start(request, tag: lastTag)
    }

    private func nextBatch(_ kind: any EventKind.Type) throws(DatabaseFailure) -> Prepared? {
        // A probe has one message, because a failure may leave its messages in doubt. It prefers an untried message, in
        // case the earlier failures were specific to those messages.
        let isProbe = pace.pause != nil && pace.pause != .throttled
        if isProbe || resolver != nil && now() - lookedUpAt > Sender.contactLifetime { emptyBuffer() }
        if buffer.count < batchLimit && mayRefill {
            try store()
            let limit = isProbe ? 1 : max(batchLimit, Sender.bufferSize) - buffer.count
            var more = try queue.ready(now: now(), limit: limit, except: held, prefersUntried: isProbe)
            more = try withoutErased(try queue.addingSentContacts(to: withoutHeld(more)))
            if resolver != nil || destination.body != nil { more = try completed(more) }
            for item in more { held[item.claim.number] = item.claim.customerHash }
            buffer = (buffer + more)[...]
        }
        if refusals != nil && destination.kind.isMarketing || traits.messagesCustomers
            || buffer.prefix(batchLimit).contains(where: {
                $0.claim.isAction || $0.claim.mayBeErased(restoredAt: restoredAt)
            })
        {
            buffer = try sendable(Array(buffer))[...]
        }
        let offered = try takeBatchFromBuffer()
        if offered.isEmpty { return nil }
        let (request, included) = kind.request(for: offered.map(\.message), to: destination, now: now())
        if included.count < offered.count {
            let taken = Set(included)
            let rest = offered.indices.filter { !taken.contains($0) }.map { offered[$0] }
            try queue.releaseInboxes(of: rest.map(\.claim))
            buffer = (rest + buffer)[...]
        }
        let sent = included.map { offered[$0] }
        // Setting a profile's properties twice does no harm.
        let isRepeatable = traits.deduplicatesEvents || !sent.contains(where: \.message.sendsEvent)
        var contacts = sent.compactMap(\.message.contact) + sent.flatMap(\.message.contacts.values)
        // The receiver's response may be logged, and an erased id must not appear in the log.
        let first = offered[0].claim
        if first.isCustomerErased { contacts.append(Secret(String(decoding: first.customer, as: UTF8.self))) }
        let withdrawable = destination.kind == .webhook ? sent.filter(\.claim.isAction).map(\.message) : []
        return (request, sent.map(\.claim), isRepeatable, contacts, withdrawable)
    }

    /// Adds the contacts, and sets aside the messages that lack one, or a value that the body needs.
    private func completed(_ messages: [DeliveryQueue.Claimed]) throws(DatabaseFailure) -> [DeliveryQueue.Claimed] {
        let known = outcomes.count
        var rest = messages
        if let resolution = resolver?.resolve(rest, now: now()) {
            if buffer.isEmpty { lookedUpAt = now() }
            rest = ready(after: resolution)
        }
        if let body = destination.body { rest = ready(after: CustomWebhook.screen(rest, for: body, report: report)) }
        try arrivals.noteScreening(of: messages.map(\.claim), ready: rest.map(\.claim), outcomes: outcomes[known...])
        return rest
    }

    /// Skips or postpones the actions whose inbox has had enough. The result is empty only if the buffer is.
    private func takeBatchFromBuffer() throws(DatabaseFailure) -> [DeliveryQueue.Claimed] {
        while !buffer.isEmpty {
            let unsuspected = buffer.prefix(batchLimit).prefix { !rejections.suspects($0.claim, now: now()) }
            let batch = Array(buffer.prefix(max(1, unsuspected.count)))
            buffer = buffer.dropFirst(batch.count)
            guard let result = try inboxes?.reserve(for: batch, in: queue, now: now()) else { return batch }
            outcomes += result.outcomes
            if !result.ready.isEmpty { return result.ready }
        }
        return []
    }

    /// Whether more messages may be taken from the queue now. A contact lookup blocks the thread, so unrepeatable
    /// requests must finish first. They would be in doubt if they timed out in the meantime.
    private var mayRefill: Bool {
        guard let resolver else { return true }
        return resolver.isDue(now: now()) && !hasUnrepeatableFlight
    }

    private var hasUnrepeatableFlight: Bool { flights.values.contains { $0.claims[0].state == .sending } }

    private func nextActionDigest(_ chat: any ChatKind.Type) throws(DatabaseFailure) -> Prepared? {
        let found = try queue.dueActions(now: now(), limit: ChatDigest.maxActions + 1)
        var due = try withoutErased(found)
        let suspects = due.filter { rejections.suspects($0.claim, now: now()) }
        if !suspects.isEmpty { due = suspects }
        guard let oldest = due.first?.claim.queuedAt,
            try queue.isDigestDue(to: destination, oldest: oldest, last: .lastActionDigestAt, now: now())
                || !suspects.isEmpty
        else { return nil }
        let document = Document()
        let actions = try sendable(due).prefix(ChatDigest.maxActions).compactMap { claim, message in
            message.event(document).map { (claim: claim, event: $0) }
        }
        if actions.isEmpty { return nil }
        let names = resolver?.names(of: actions.map { Array(($0.event.customer ?? "").utf8) }) ?? [:]
        let digest = ChatDigest(actions: actions.map(\.event), names: names, for: destination)
        let claims = actions.prefix(digest.actionLines.count).map(\.claim)
        hasMoreActions = claims.count < found.count
        return (chat.request(for: digest, to: destination, now: now()), claims, false, Array(names.values), [])
    }

    private func nextDigest(_ chat: any ChatKind.Type) throws(DatabaseFailure) -> Prepared? {
        try store()
        if let last = rejections.digest?.last, try queue.oldestEventQueuedAt(in: 0...last) == nil {
            rejections.digest = nil
        }
        let (lastRejected, retryAt) = rejections.digest ?? (-1, .max)
        let isRetry = now() >= retryAt
        let numbers = isRetry ? 0...lastRejected : lastRejected + 1...Int64.max
        guard let oldest = try queue.oldestEventQueuedAt(in: numbers, despite: activeHold),
            try queue.isDigestDue(to: destination, oldest: oldest, last: .lastDigestAt, now: now()) || isRetry
        else { return nil }
        try sweep()
        var digest = ChatDigest()
        if let refusals { digest.mayContact = { [destination] in refusals.allows($0, to: destination) } }
        let (document, erased) = (Document(), erasure?.known.list)
        let claims = try queue.forEachWaiting(in: numbers, limit: Sender.digestSize, despite: activeHold) { body in
            guard let event = body.withUnsafeBytes({ OutputEvent($0, document) }) else { return true }
            // Skip a message about an erased customer. The sweep kept it, because only a newer list of erased customers
            // can show whether they have returned.
            if erased?[Array((event.customer ?? "").utf8)]?.covers(event.time) == true { return false }
            digest.add(event)
            return true
        }
        if digest.isEmpty {
            try queue.settle(claims.map { ($0, .done) })
            return nil
        }
        if let resolver { digest.names = resolver.names(of: digest.listedCustomers) }
        return (chat.request(for: digest, to: destination, now: now()), claims, false, Array(digest.names.values), [])
    }
}
