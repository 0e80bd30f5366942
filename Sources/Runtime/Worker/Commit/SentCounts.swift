// What transactions have sent, counted by what it says: events by their change, dead letters by their reason.
import Codec
import Model

package struct SentCounts: Sendable, Equatable {
    /// What events of many customers have in common.
    package struct Change: Sendable, Hashable {
        package var kind: EffectKind
        /// CloudEvents' `type`.
        package var type: String
        /// Of the ladder or the warning.
        package var name: String
        /// Rungs; `from` is empty for a new customer. Of a warning `to` is its severity.
        package var from: String
        package var to: String
    }

    package var events: [Change: UInt64] = [:]
    package var letters: [RejectionReason: UInt64] = [:]

    mutating func add(_ sent: [DeadLetter]) {
        for letter in sent { letters[letter.rejection.reason, default: 0] += 1 }
    }

    package mutating func add(_ other: SentCounts) {
        events.merge(other.events, uniquingKeysWith: +)
        letters.merge(other.letters, uniquingKeysWith: +)
    }
}

/// Counts effects of one version without making a text for each. It is valid as long as their buffer is.
struct EffectTally {
    /// The first of each sort stands for all: a batch has few sorts.
    private var sorts: [(subject: Int, first: Effect, count: UInt64)] = []

    /// `subject`: as `EventEncoder.subject` has it.
    mutating func count(_ effect: Effect, subject: Int) {
        let none = UnsafeRawBufferPointer(start: nil, count: 0)
        let place = sorts.firstIndex {
            $0.subject == subject && $0.first.rung == effect.rung && $0.first.kind == effect.kind
                && ($0.first.from ?? none).isSame(as: effect.from ?? none)
        }
        if let place { sorts[place].count += 1 } else { sorts.append((subject, effect, 1)) }
    }

    func add(to sent: inout SentCounts, _ encoder: EventEncoder) {
        func text(_ bytes: UnsafeRawBufferPointer?) -> String {
            bytes.map { String(decoding: $0, as: UTF8.self) } ?? ""
        }
        for (_, effect, count) in sorts {
            let change = SentCounts.Change(
                kind: effect.kind, type: encoder.type(of: effect), name: text(effect.name), from: text(effect.from),
                to: text(effect.to))
            sent.events[change, default: 0] += count
        }
    }
}
