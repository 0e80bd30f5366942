// Judges a destination by what arrives, whatever its receiver answers (docs/events/delivery.md). The judgement is stored
// in the queue, so that it outlasts a restart and the expiry of its messages. It delays no message. All times are in ms.
import SQLite

/// Why a destination reaches nobody. A delivery or a discard ends it.
package enum Drought: Sendable, Equatable {
    /// `status` is that of the latest response, or nil if there was none.
    case nothingAccepted(since: Int64, status: Int64?)
    case noAddresses

    package static let patience: Int64 = 3_600_000
    package static let addresslessLimit: Int64 = 20
}

struct Arrivals {
    private let queue: DeliveryQueue
    /// False while the queue is known to hold no failure. This saves a write for each delivery.
    private var mayHaveFailures = true
    /// When the latest request was accepted, unless another has failed since.
    private var acceptedAt: Int64?

    init(_ queue: DeliveryQueue) { self.queue = queue }

    mutating func noteDelivery(now: Int64) throws(DatabaseFailure) {
        acceptedAt = now
        if exchange(&mayHaveFailures, with: false) { try queue.endDrought() }
    }

    /// Notes a request of which nothing was accepted. If it `isFinal`, its messages will not be tried again.
    mutating func noteFailure(status: Int?, isFinal: Bool, now: Int64) throws(DatabaseFailure) {
        // A receiver that has just been working may well object to one message, such as the day's last.
        if let acceptedAt = acceptedAt.take(), isFinal, now - acceptedAt < Drought.patience { return }
        mayHaveFailures = true
        if try queue.value(of: .failingSince) == nil { try queue.set(.failingSince, to: now) }
        try queue.set(.failingStatus, to: status.map(Int64.init))
        if isFinal { try queue.set(.failingCounts, to: 1) }
    }

    /// `hasAddress` says for each of the latest messages whether its customer has one.
    mutating func noteLookups(_ hasAddress: [Bool]) throws(DatabaseFailure) {
        guard !hasAddress.isEmpty, mayHaveFailures || hasAddress.last == false else { return }
        mayHaveFailures = true
        let before = try queue.value(of: .addressless) ?? 0
        if before >= Drought.addresslessLimit { return }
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
        if try value(of: .addressless) ?? 0 >= Drought.addresslessLimit { return .noAddresses }
        guard try value(of: .failingCounts) != nil, let since = try value(of: .failingSince),
            now - since >= Drought.patience
        else { return nil }
        return .nothingAccepted(since: since, status: try value(of: .failingStatus))
    }

    func endDrought() throws(DatabaseFailure) {
        let facts = [Fact.failingSince, .failingStatus, .failingCounts, .addressless].map { "'\($0.rawValue)'" }
        try run("DELETE FROM facts WHERE name IN (\(facts.joined(separator: ", ")))")
    }
}
