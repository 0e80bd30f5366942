// The extra data that the engine's encoded decisions (see Effect.swift) carry if they concern a campaign. An automated
// campaign is called a playbook. When a customer enters one, they are assigned to an arm, which is a variant of its
// action, and that entry is called a trial.
//
// These decisions use the common fields of `Effect` as follows. `name` is the playbook or the campaign, and `to` is the
// arm, which may be empty. `from` is the reason for a skip or a withdrawal, or the kind of feedback. `raisedAt` is when
// the customer entered the playbook. For a skip it is when the trigger fired, and for feedback it is when the feedback
// occurred.

/// Why a customer does not enter a playbook, or why their action is withdrawn, in order of precedence.
package enum PlaybookReason: String, Sendable, CaseIterable {
    case removed, ordered, ended, condition, consent, again, cap
    /// The id was merged into another, or erased.
    case merged, erased
}

/// What a marketing system reports about one customer and one campaign.
package enum FeedbackKind: String, Sendable, CaseIterable {
    case sent, opened, clicked, unsubscribed
    /// The customer belongs to the campaign's control group.
    case heldOut = "held_out"
}

public struct EffectTrial {
    /// When the trigger fired, in ms. It is 0 for a withdrawal and for feedback.
    public var triggeredAt: Int64
    /// The customer's lifetime spend after refunds, in minor units.
    public var spendTotal: Int64
    /// The customer's segment in the first configured segmentation. It is empty if there is none.
    public var rung: UnsafeRawBufferPointer
    /// The most frequent value of an order dimension in the customer's orders, such as their favourite category. It is
    /// set only for a due action, and is empty if there is no such value.
    public var favourite: UnsafeRawBufferPointer
}

extension Effect {
    /// The effect's trial data, or nil unless `kind.isCampaignEffect`. The data is decoded on demand, so that `Effect`
    /// stays small for all other kinds.
    public var trial: EffectTrial? {
        var reader = ByteReader(encodedTrial)
        return try? EffectTrial(
            triggeredAt: reader.read(), spendTotal: reader.read(), rung: reader.readLengthPrefixed(),
            favourite: reader.readLengthPrefixed())
    }
}

extension ByteBuffer {
    /// Appends the trial data, which is the last part of a playbook or feedback effect.
    public func appendTrial(triggeredAt: Int64, spendTotal: Int64, rung: UnsafeRawBufferPointer?, favourite: [UInt8]) {
        let rung = rung ?? UnsafeRawBufferPointer(start: nil, count: 0)
        append(UInt32(24 + rung.count + favourite.count))
        append(triggeredAt)
        append(spendTotal)
        appendLengthPrefixed(rung)
        favourite.withUnsafeBytes(appendLengthPrefixed)
    }
}
