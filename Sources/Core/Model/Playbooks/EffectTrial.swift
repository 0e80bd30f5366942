// The part of an effect that only actions, trials and feedback have.
//
// In such an effect, `name` is the playbook or the campaign, and `to` is the arm, which may be empty. `from` is the
// reason of a skip or a withdrawal, or the kind of feedback. `raisedAt` is when the customer entered, or for a skip when
// the trigger fired, or for feedback when it occurred.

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
    /// The customer's net spend of all time, in minor units.
    public var spendTotal: Int64
    /// The customer's rung on the first ladder. It is empty if there is none.
    public var rung: UnsafeRawBufferPointer
    /// For a due action, the customer's favourite value of a dimension. It is empty if there is none.
    public var favourite: UnsafeRawBufferPointer
}

extension Effect {
    /// It is nil unless `kind.isAboutCampaigns`. It is decoded on demand, so that other effects stay small.
    public var trial: EffectTrial? {
        var reader = ByteReader(encodedTrial)
        return try? EffectTrial(
            triggeredAt: reader.read(), spendTotal: reader.read(), rung: reader.readLengthPrefixed(),
            favourite: reader.readLengthPrefixed())
    }
}

extension ByteBuffer {
    /// Ends an effect about campaigns.
    public func appendTrial(triggeredAt: Int64, spendTotal: Int64, rung: UnsafeRawBufferPointer?, favourite: [UInt8]) {
        let rung = rung ?? UnsafeRawBufferPointer(start: nil, count: 0)
        append(UInt32(24 + rung.count + favourite.count))
        append(triggeredAt)
        append(spendTotal)
        appendLengthPrefixed(rung)
        favourite.withUnsafeBytes(appendLengthPrefixed)
    }
}
