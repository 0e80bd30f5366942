// Parses events from the trials topic (docs/events/subscribe.md) for the campaign store. A trial event either reports
// that a customer entered or was skipped by a playbook (an automated campaign), or carries feedback such as "opened".
import Feed
import History
import Intake
import Model
import Rules
import Worker

package final class TrialEventParser {
    private let document = Document()
    /// A feedback event carries the rung (segment) that the customer had when the daemon read the feedback. The rung is
    /// ignored if the feedback was already more than this many ms old. By then the campaign itself may have changed the
    /// rung, which would bias the per-rung results.
    private static let maxRungDelay: Int64 = 3_600_000

    package init() {}

    /// Returns nil if the record is not one of the daemon's trial events or withdrawals.
    package func parse(_ record: RawRecord, _ headers: () -> [RecordHeader]) -> TrialEvent? {
        guard let event = EventEnvelope(record.value, document, headers: headers),
            let customer = event.data.member("customer_id").map({ [UInt8]($0.bytes) }), !customer.isEmpty,
            let decidedAt = event.data.time("decided_at")
        else { return nil }
        let data = event.data
        switch event.kind {
        case .trialEntered: return entry(data, customer, at: decidedAt)
        case .feedback: return feedback(data, customer, readAt: decidedAt)
        case .trialSkipped:
            guard let playbook = data.string("playbook"), let reason = data.string("reason"),
                let triggeredAt = data.time("triggered_at")
            else { return nil }
            return .skipped(
                playbook: playbook, customer: customer, reason: reason, triggeredAt: triggeredAt, at: decidedAt)
        // A merged id's mark would pass to the survivor, whose own action stands.
        case .actionWithdrawn where ![.merged, .erased].contains(data.string("reason").flatMap(PlaybookReason.init)):
            let member = CampaignMember(customer: customer, arm: "", enteredAt: decidedAt)
            return data.string("playbook").map { .feedback(campaign: $0, member, mark: .withdrawn, joins: false) }
        default: return nil
        }
    }

    private func entry(_ data: Intake.Node, _ customer: [UInt8], at time: Int64) -> TrialEvent? {
        func text(_ bytes: UnsafeRawBufferPointer) -> String { String(decoding: bytes, as: UTF8.self) }
        guard let playbook = data.string("playbook"), let phase = data.string("phase"), let arm = data.string("arm"),
            let endsAt = data.time("ends_at"), let holdout = data.member("holdout").flatMap({ Double(text($0.bytes)) }),
            let weights = data.member("weights")?.children.map({ (text($0.key), Double(text($0.bytes)) ?? 0) }),
            endsAt >= time, (0...1).contains(holdout), weights.allSatisfy({ $0.1 >= 0 && $0.1.isFinite })
        else { return nil }
        let campaign = CampaignRecord(
            name: playbook, kind: .playbook, phase: phase, window: endsAt - time,
            shares: Assignment.shares(holdout: holdout, weights: weights))
        return .entered(
            campaign, CampaignMember(customer: customer, arm: arm, rung: data.string("rung") ?? "", enteredAt: time))
    }

    private func feedback(_ data: Intake.Node, _ customer: [UInt8], readAt: Int64) -> TrialEvent? {
        guard let campaign = data.string("campaign"), let kind = data.string("feedback").flatMap(FeedbackKind.init),
            let occurredAt = data.time("occurred_at")
        else { return nil }
        let mark: CampaignMark? =
            switch kind {
            case .sent: .sent
            case .opened: .opened
            case .clicked: .clicked
            case .unsubscribed: .unsubscribed
            case .heldOut: nil
            }
        let arm = kind == .heldOut ? Assignment.holdoutName : data.string("arm") ?? PlaybookSource.Arm.defaultName
        let rung = readAt - occurredAt <= TrialEventParser.maxRungDelay ? data.string("rung") : nil
        let member = CampaignMember(customer: customer, arm: arm, rung: rung ?? "", enteredAt: occurredAt)
        return .feedback(campaign: campaign, member, mark: mark, joins: kind == .sent || kind == .heldOut)
    }
}

extension Assignment {
    /// Returns the planned share of each arm (variant), and of the holdout (the control group) if there is one.
    package static func shares(holdout: Double, weights: [(arm: String, weight: Double)]) -> [String: Double] {
        let total = max(1, weights.reduce(0) { $0 + $1.weight })
        var shares = holdout > 0 ? [holdoutName: holdout] : [:]
        for (arm, weight) in weights { shares[arm] = (1 - holdout) * weight / total }
        return shares
    }
}
