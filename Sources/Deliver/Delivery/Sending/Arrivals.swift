// Judges a destination by what arrives, whatever its receiver answers (docs/events/delivery.md). The judgement is stored
// in the queue, so that it outlasts a restart and the expiry of its messages. It delays no message. All times are in ms.
import SQLite

/// Why a destination reaches nobody. A delivery or a discard ends it.
package enum Drought: Sendable, Equatable {
    /// `status` is that of the latest response, or nil if there was none.
    case nothingAccepted(since: Int64, status: Int64?)
    case noAddresses

    package static let patience: Int64 = 3_600_000
    /// This many lost messages in a row are no chance.
    package static let runLength: Int64 = 20
}

struct Arrivals {
    private let queue: DeliveryQueue
    /// False while the queue is known to hold no failure. This saves a write for each delivery.
    private var mayHaveFailures = true
    /// When the receiver last accepted a request, and how many have failed for good since the last delivery.
    private var acceptedAt: Int64?
    private var finalFailures: Int64 = 0

    init(_ queue: DeliveryQueue) { self.queue = queue }

    mutating func noteAcceptedSample(now: Int64) { acceptedAt = now }

    mutating func noteDelivery(now: Int64) throws(DatabaseFailure) {
        (acceptedAt, finalFailures) = (now, 0)
        if exchange(&mayHaveFailures, with: false) { try queue.endDrought() }
    }

    /// Notes a request of which nothing was accepted. If it `isFinal`, its messages will not be tried again.
    mutating func noteFailure(status: Int?, isFinal: Bool, now: Int64) throws(DatabaseFailure) {
        // A receiver that has just been working may well object to a few messages, and retries put those last.
        if isFinal {
            finalFailures += 1
            let wasWorking = acceptedAt.map { now - $0 < Drought.patience } == true
            if wasWorking && finalFailures < Drought.runLength { return }
        }
        mayHaveFailures = true
        if try queue.value(of: .failingSince) == nil { try queue.set(.failingSince, to: now) }
        try queue.set(.failingStatus, to: status.map(Int64.init))
        if isFinal { try queue.set(.failingCounts, to: 1) }
    }

    /// Notes which of the `candidates` can be sent, and which `outcomes` lack an address or a value for the body.
    mutating func noteScreening(
        of candidates: [Claim], ready: [Claim], outcomes: some Sequence<(claim: Claim, outcome: DeliveryOutcome)>
    ) throws(DatabaseFailure) {
        var verdicts = Dictionary(ready.map { ($0.number, true) }) { $1 }
        for case (let claim, .refused(_, let cause)) in outcomes where cause != .consent {
            verdicts[claim.number] = false
        }
        let hasAddress = candidates.compactMap { verdicts[$0.number] }
        guard !hasAddress.isEmpty, mayHaveFailures || hasAddress.last == false else { return }
        mayHaveFailures = true
        let before = try queue.value(of: .addressless) ?? 0
        if before >= Drought.runLength { return }
        let run = hasAddress.reduce(before) { $1 ? 0 : $0 + 1 }
        if run != before { try queue.set(.addressless, to: run) }
    }

    /// Forgets the failures of less than an hour once rfmd has stopped trying, because their messages are held or gone.
    func check(isHeld: Bool, now: Int64) throws(DatabaseFailure) {
        guard mayHaveFailures, let since = try queue.value(of: .failingSince),
            try queue.value(of: .failingCounts) == nil
        else { return }
        let isTrying = try queue.hasUnheldMessage()
        if isHeld || !isTrying {
            try queue.set(.failingSince, to: nil)
        } else if now - since >= Drought.patience {
            try queue.set(.failingCounts, to: 1)
        }
    }
}

extension DeliveryQueue {
    package func drought(now: Int64) throws(DatabaseFailure) -> Drought? {
        if try value(of: .addressless) ?? 0 >= Drought.runLength { return .noAddresses }
        guard try value(of: .failingCounts) != nil, let since = try value(of: .failingSince),
            now - since >= Drought.patience
        else { return nil }
        return .nothingAccepted(since: since, status: try value(of: .failingStatus))
    }

    package func endDrought() throws(DatabaseFailure) {
        let facts = [Fact.failingSince, .failingStatus, .failingCounts, .addressless].map { "'\($0.rawValue)'" }
        try run("DELETE FROM facts WHERE name IN (\(facts.joined(separator: ", ")))")
    }
}
