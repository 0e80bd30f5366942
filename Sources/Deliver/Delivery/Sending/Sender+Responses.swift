// Turns the responses to a sender's requests into the outcomes of their messages, and into the pace of the next ones.
import HTTPClient
import SQLite

extension Sender {
    func collect(waiting milliseconds: Int64) throws(DatabaseFailure) {
        var isUrgent = false
        for (tag, outcome) in transport.poll(milliseconds) {
            let before = pause?.name
            defer { reportPause(ifOtherThan: before) }
            if tag == rejections.sampleTag {
                let verdict = destination.verdict(on: outcome, count: 1, now: now())
                if case .done = verdict {
                    try didAccept([], tag: tag)
                    arrivals.noteAcceptedSample(now: now())
                }
                if case .slowDown = verdict { pace.record(verdict, customerHashes: [], wasProbe: false, now: now()) }
                rejections.endSample()
            }
            guard let flight = flights.removeValue(forKey: tag) else { continue }
            var verdict = destination.verdict(
                on: outcome, count: flight.claims.count, contacts: flight.contacts, now: now())
            if case .response(let response) = outcome {
                if case .done = verdict { try didAccept(flight.claims, tag: tag) }
                verdict = rejections.refusingIfOnlyThisMessageFails(verdict, flight, lastTag: lastTag, now: now())
                if case .unknown = verdict, let delay = response.retryAfter {
                    pace.hold(for: delay, now: now())
                    try queue.set(.notBefore, to: Int64(pace.notBefore))
                }
            }
            let turnedDown = flight.turnedDown(outcome, verdict)
            try queue.forgetRequest(with: turnedDown)
            try queue.releaseInboxes(of: turnedDown)
            if turnedDown.isEmpty && verdict != .done() { try queue.keepInboxes(of: flight.claims) }
            try handle(verdict, flight)
            try noteArrival(of: flight, verdict, outcome)
            // Store the outcomes at once, because a crash would leave these messages in doubt although their outcome is
            // known.
            if flight.claims[0].state == .sending { isUrgent = true }
        }
        if isUrgent || now() - storedAt >= Sender.storeInterval { try store() }
    }

    private func noteArrival(of flight: Flight, _ verdict: Verdict, _ outcome: WebPool.Outcome) throws(DatabaseFailure)
    {
        let isFinal: Bool
        switch verdict {
        case .done(let refused) where refused.count < flight.claims.count: return try arrivals.noteDelivery(now: now())
        case .done, .refused: isFinal = true
        case .unknown: isFinal = flight.claims[0].state == .sending
        case .rejected, .unavailable, .slowDown, .misconfigured, .gone: isFinal = false
        }
        let status = if case .response(let response) = outcome { response.status } else { Int?.none }
        try arrivals.noteFailure(status: status, isFinal: isFinal, now: now())
    }

    private func didAccept(_ claims: [Claim], tag: Int) throws(DatabaseFailure) {
        let due = rejections.accept(claims, tag: tag, now: now())
        if due.isEmpty { return }
        try store()
        try queue.makeDue(due)
    }

    private func handle(_ verdict: Verdict, _ flight: Flight) throws(DatabaseFailure) {
        let (claims, isChat) = (flight.claims, chatKind != nil)
        let lastDigest: DeliveryQueue.Fact = claims[0].isAction ? .lastActionDigestAt : .lastDigestAt
        let customerHashes = flight.customerHashes(after: verdict, isChat: isChat)
        pace.record(verdict, customerHashes: customerHashes, wasProbe: flight.isProbe, now: now())
        report(.response(verdict))
        retryReason = nil
        func settleAll(_ outcome: (Claim) -> DeliveryOutcome) { outcomes += claims.map { ($0, outcome($0)) } }
        func sendAgainSoon(_ reason: String) { settleAll { .later(due: 1, attempts: $0.attempts, reason: reason) } }
        switch verdict {
        case .done(let refused):
            for (index, claim) in claims.enumerated() {
                outcomes.append((claim, refused[index].map { .refused($0) } ?? .done))
            }
            if let reason = refused.values.first { report(.refused(count: refused.count, reason: reason)) }
            failing.didSucceed()
            batchLimit = min(2 * batchLimit, traits.batchSize)
            // The next digest follows at once if the queue was full, because more events are then waiting in Kafka. The
            // same applies if some actions did not fit in this digest.
            let hasMore =
                claims[0].isAction ? hasMoreActions : claims.count >= min(Sender.digestSize, destination.queueLimit)
            if isChat && !hasMore { try queue.set(lastDigest, to: now()) }
        case .rejected(let reason) where rejections.needsIsolating(claims):
            batchLimit = max(1, claims.count / 2)
            settleAll { .later(due: 1, attempts: max(1, $0.attempts), reason: reason) }
            // Empty the buffer, so that the two halves are sent next and the refused message is found before the
            // batches grow again.
            emptyBuffer()
        case .rejected(let reason):
            retryReason = reason
            let due = rejections.postpone(claims, reason: reason, now: now())
            settleAll { .later(due: due, attempts: $0.attempts + 1, reason: reason) }
        case .refused(let reason):
            settleAll { _ in .refused(reason) }
            report(.refused(count: claims.count, reason: reason))
            if isChat { try queue.set(lastDigest, to: now()) }
        case .unknown(let reason) where claims[0].state == .sending:
            settleAll { _ in .inDoubt(reason) }
            failing.addDoubt(reason: reason, now: now())
            report(.inDoubt(count: claims.count, reason: reason))
            if isChat { try queue.set(lastDigest, to: now()) }
        case .unavailable(let reason), .unknown(let reason):
            // A failed probe does not count as an attempt, so that its message is not delayed once the receiver
            // recovers. A batch that fails repeatedly is halved, because one message may be the cause.
            if claims.count > 1 && claims[0].attempts > 0 { batchLimit = claims.count / 2 }
            retryReason = reason
            failing.add(claims, reason: reason, now: now())
            let jitter = Double.random(in: 0...1)
            settleAll { claim in
                let attempts = flight.isProbe ? claim.attempts : claim.attempts + 1
                let due = now() + Pace.delay(afterAttempt: attempts, jitter: jitter)
                return .later(due: due, attempts: attempts, reason: reason)
            }
        case .slowDown:
            try queue.set(.notBefore, to: Int64(pace.notBefore))
            sendAgainSoon("the destination asked to slow down")
        case .misconfigured(let reason):
            sendAgainSoon(reason)
        case .gone(let reason):
            try queue.set(.goneAt, to: now())
            sendAgainSoon(reason)
        }
    }
}
