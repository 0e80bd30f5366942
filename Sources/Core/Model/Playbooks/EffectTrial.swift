// The extra data in an effect (an encoded decision of the engine) that concerns a playbook or campaign feedback. A
// playbook is an automated campaign. A trial is one customer's entry into a playbook, and an arm is the variant of the
// action that they are assigned.
//
// In such an effect, `name` is the playbook or the campaign, and `to` is the arm, which may be empty. `from` is the
// reason why a customer was skipped or an action was withdrawn, or the kind of feedback. `raisedAt` is when the
// customer entered the playbook. For a skip it is when the trigger fired, and for feedback it is when the feedback
// occurred.

/// Why a customer does not enter a playbook, or why their action is withdrawn, in the order of precedence.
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
    /// The customer's rung (segment) on the first ladder (segmentation). It is empty if there is none.
    public var rung: UnsafeRawBufferPointer
    /// For an action that is due, the customer's most frequent value of an order dimension, such as their favourite
    /// category. It is empty if there is none.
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
