// Counts the messages that transactions have sent: events by kind of change, and dead letters by rejection reason.
import Codec
import Model

package struct SentCounts: Sendable, Equatable {
    /// The attributes by which events are grouped for counting. None of them is specific to a customer.
    package struct Change: Sendable, Hashable {
        package var kind: EffectKind
        /// The CloudEvents `type` attribute.
        package var type: String
        /// The name of the warning, tag, customer segmentation or automated campaign that the event is about. It is
        /// empty for campaign feedback, merges and erasures.
        package var name: String
        /// For a segmentation, this is the old segment, or empty for a new customer. For a campaign, it is the reason
        /// why the customer was skipped or the action was withdrawn. For campaign feedback, it is the kind of feedback.
        package var from: String
        /// For a segmentation, this is the new segment. For a warning, it is the severity. For a campaign, it is the
        /// variant that the customer was assigned to. It is empty for campaign feedback, merges and erasures.
        package var to: String
    }

    package var events: [Change: UInt64] = [:]
    package var deadLetters: [RejectionReason: UInt64] = [:]

    mutating func add(_ sent: [DeadLetter]) {
        for deadLetter in sent { deadLetters[deadLetter.rejection.reason, default: 0] += 1 }
    }

    package mutating func add(_ other: SentCounts) {
        events.merge(other.events, uniquingKeysWith: +)
        deadLetters.merge(other.deadLetters, uniquingKeysWith: +)
    }
}

/// Counts the effects of one rules version without allocating strings for each effect. Effects are events that have not
/// been encoded yet. The tally points into the effects buffer and must not outlive it.
struct EffectTally {
    /// One entry per group of similar effects, represented by its first effect. A linear search is enough, because a
    /// batch has few groups.
    private var groups: [(templateIndex: Int, first: Effect, count: UInt64)] = []

    /// Counts one effect. `templateIndex` is the result of `EventEncoder.templateIndex(of:)`.
    mutating func count(_ effect: Effect, templateIndex: Int) {
        let none = UnsafeRawBufferPointer(start: nil, count: 0)
        let index = groups.firstIndex {
            $0.templateIndex == templateIndex && $0.first.rung == effect.rung && $0.first.kind == effect.kind
                && ($0.first.from ?? none).hasSameBytes(as: effect.from ?? none)
                && (!effect.kind.isCampaignEffect || effect.kind == .feedback
                    || $0.first.name.hasSameBytes(as: effect.name) && $0.first.to.hasSameBytes(as: effect.to))
        }
        if let index { groups[index].count += 1 } else { groups.append((templateIndex, effect, 1)) }
    }

    func add(to sent: inout SentCounts, _ encoder: EventEncoder) {
        func text(_ bytes: UnsafeRawBufferPointer?) -> String {
            bytes.map { String(decoding: $0, as: UTF8.self) } ?? ""
        }
        for (_, effect, count) in groups {
            var change = SentCounts.Change(
                kind: effect.kind, type: encoder.type(of: effect), name: text(effect.name), from: text(effect.from),
                to: text(effect.to))
            // Drop the names that would make the number of groups unbounded: feedback can name any number of campaigns
            // and variants, and a merge names a customer.
            if effect.kind == .feedback || effect.kind.isMergeOrErasure { (change.name, change.to) = ("", "") }
            sent.events[change, default: 0] += count
        }
    }
}
