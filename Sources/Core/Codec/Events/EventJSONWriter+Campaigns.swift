// Writes the fields that are specific to events about campaigns (docs/events/subscribe.md).
//
// An automated campaign is called a playbook. When a customer enters one, a trial event records which arm, or variant,
// they were assigned to. An action event then asks another system to contact them, and a feedback event reports how
// they reacted.
import Model
import Rules

/// The constant parts of action, trial and feedback events.
struct CampaignTemplate {
    struct Playbook {
        var source: PlaybookSource
        /// The JSON members shared by `trialEntered` and `actionDue` events.
        var common: JSONFragments.Piece
        /// The `holdout` and `weights` members, which give the shares of the control group and of the arms. They appear
        /// only in `trialEntered` events.
        var shares: JSONFragments.Piece
        /// Each arm's `with` member, which holds its parameters, and its `route` member if it has one.
        var parameters: [JSONFragments.Piece]
    }

    var heads: [EffectKind: JSONFragments.Piece] = [:]
    var playbooks: [Playbook] = []

    static let types: [EffectKind: EventType] = [
        .actionDue: .actionDue, .actionWithdrawn: .actionWithdrawn,
        .trialEntered: .trialEntered, .trialSkipped: .trialSkipped, .feedback: .feedback,
    ]
}

extension CampaignTemplate.Playbook {
    init(_ source: PlaybookSource, _ fragments: inout JSONFragments) {
        func object(_ members: [(String, String)]) -> String {
            "{" + members.map { "\(JSONFragments.json($0)):\($1)" }.joined(separator: ",") + "}"
        }
        let trigger =
            switch source.trigger {
            case .warning(let name): ("warning", JSONFragments.json(name))
            case .tag(let name): ("tag", JSONFragments.json(name))
            case .once(let time): ("once", JSONFragments.json(CivilTime.text(time)))
            case .ladder(let name, _, _): ("ladder", JSONFragments.json(name))
            }
        let routes = source.destinations.map { destination in
            let members = [("to", destination), ("consent", source.consent)]
            return ",\"route\":"
                + object(members.map { key, name in (key, name.map { JSONFragments.json($0) } ?? "null") })
        }
        let holdout = ByteBuffer()
        holdout.appendMillionths(Int64(source.holdout * 1_000_000 / Assignment.buckets))
        self.init(
            source: source, common: fragments.add(",\"phase\":\"\(source.phase)\",\"trigger\":\(object([trigger]))"),
            shares: fragments.add(
                ",\"holdout\":\(String(decoding: holdout.bytes, as: UTF8.self)),\"weights\":"
                    + object(source.arms.map { ($0.name, String($0.weight)) })),
            parameters: source.arms.enumerated().map { index, arm in
                let members = arm.parameters.sorted { $0.key < $1.key }.map { ($0.key, JSONFragments.json($0.value)) }
                return fragments.add(",\"with\":" + object(members) + (routes.isEmpty ? "" : routes[index]))
            })
    }
}

extension EventJSONWriter {
    @inline(never)
    func appendCampaignFields(_ effect: Effect) {
        guard let trial = effect.trial else { preconditionFailure("an effect about campaigns has no trial") }
        append(effect.kind == .feedback ? "campaign" : "playbook", effect.name)
        if effect.kind != .trialSkipped { append("arm", effect.to) }
        switch effect.kind {
        case .feedback:
            append("feedback", effect.from)
            append("occurred_at", time: effect.raisedAt)
            append("rung", trial.rung)
        case .trialSkipped:
            append("reason", effect.from)
            append("triggered_at", time: trial.triggeredAt)
        case .actionWithdrawn:
            appendDigest("trial", of: effect)
            append("reason", effect.from)
        default: appendEntry(effect, trial)
        }
    }

    /// Appends the fields of a `trialEntered` or `actionDue` event.
    private func appendEntry(_ effect: Effect, _ trial: EffectTrial) {
        let playbooks = encoder.templates.campaign.playbooks
        guard let playbook = playbooks.first(where: { $0.source.name.utf8.elementsEqual(effect.name) }) else {
            preconditionFailure("the playbook is not in this rules version")
        }
        appendDigest("trial", of: effect)
        append(playbook.common)
        append("triggered_at", time: trial.triggeredAt)
        append("rung", trial.rung)
        if effect.kind == .trialEntered {
            append(playbook.shares)
            append("ends_at", time: effect.decidedAt + playbook.source.window)
            out.append(contentsOf: ",\"spend_total\":")
            return out.appendMoney(trial.spendTotal, exponent: encoder.exponent)
        }
        if let arm = playbook.source.arms.firstIndex(where: { $0.name.utf8.elementsEqual(effect.to) }) {
            append(playbook.parameters[arm])
        }
        if playbook.source.favourite != nil { append("favourite", trial.favourite) }
        append("expires_at", time: effect.decidedAt + playbook.source.expires)
    }

    /// Appends a JSON member with a string value. A missing or empty string is written as null.
    private func append(_ key: String, _ text: UnsafeRawBufferPointer?) {
        out.append(text: ",\"\(key)\":")
        if let text, !text.isEmpty { out.appendJSON(text) } else { out.append(contentsOf: "null") }
    }

    private func append(_ key: String, time: Int64) {
        out.append(text: ",\"\(key)\":")
        out.appendTimestamp(time)
    }
}
