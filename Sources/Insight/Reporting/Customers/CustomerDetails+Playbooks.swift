// Writes a customer's status in each playbook (an automated campaign), and what the playbooks will do if the customer
// stays inactive. A playbook assigns each customer to an arm (a variant) or to the holdout (the control group).
import Engine
import Model
import Rules

extension CustomerDetails {
    /// Something that a playbook will do: let the customer enter, skip them, make its action (a request to contact
    /// them) due, or withdraw that action.
    struct PlaybookChange {
        enum Event: String {
            case entered
            case actionDue = "action_due"
            case skipped, withdrawn
        }

        let event: Event
        let arm: String?
        let reason: String?

        init(_ event: Event, _ effect: Effect) {
            self.event = event
            arm = effect.to.isEmpty ? nil : String(decoding: effect.to, as: UTF8.self)
            reason = effect.from.map { String(decoding: $0, as: UTF8.self) }
        }

        var text: String {
            switch event {
            case .entered: "the customer enters \(CustomerDetails.text(ofArm: arm))"
            case .actionDue: "the action is issued"
            case .skipped: "the customer is skipped (\(reason ?? ""))"
            case .withdrawn: "the action is withdrawn (\(reason ?? ""))"
            }
        }
    }

    private struct PlaybookStatus {
        enum State: String {
            case waiting
            case actionDue = "action_due"
            case entered
        }

        var state: State
        var arm: String?
        var since: Int64
        var until: Int64?
    }

    private static func text(ofArm arm: String?) -> String {
        arm == Assignment.holdoutName ? "the holdout" : "variant \(arm ?? "")"
    }

    /// Returns the arm that the running configuration assigns to the customer. The arm is not stored with the entry.
    private func arm(in playbook: PlaybookSource) -> String {
        reader.withID(ordinal) { playbook.arm(of: $0) }?.name ?? Assignment.holdoutName
    }

    /// Returns a status for the customer's due action, or for their latest entry if no action is due. It is followed by
    /// a `waiting` status if the customer has triggered the playbook and is waiting to enter it.
    private func statuses(in playbook: PlaybookSource) -> [PlaybookStatus] {
        let (state, now) = (reader.playbooks(of: ordinal), reader.clock)
        let steps = state.steps.filter { $0.playbook == playbook.name }
        var statuses: [PlaybookStatus] = []
        if let action = steps.first(where: { $0.isAction && $0.until > now }) {
            statuses.append(
                PlaybookStatus(state: .actionDue, arm: action.arm, since: action.since, until: action.until))
        } else if let entry = state.entries.last(where: { $0.playbook == playbook.name }) {
            let reentry = entry.time + playbook.again
            statuses.append(
                PlaybookStatus(
                    state: .entered, arm: arm(in: playbook), since: entry.time, until: reentry > now ? reentry : nil))
        }
        return statuses
            + steps.filter { !$0.isAction }.map { PlaybookStatus(state: .waiting, since: $0.since, until: $0.until) }
    }

    /// Writes the entries into playbooks that no longer run. They still count towards the cap, so they explain a skip.
    private func writePastEntries(to json: JSONWriter) {
        let past = reader.playbooks(of: ordinal).entries.filter { entry in
            !rules.playbooks.contains { $0.source.name == entry.playbook }
        }
        if past.isEmpty || rules.hasLadder(named: "playbooks_past") { return }
        json.objects("playbooks_past", past) { entry in
            json.string("playbook", entry.playbook)
            json.timestamp("since", entry.time)
        }
    }

    func writePlaybooks(_ upcoming: [Change], to json: JSONWriter) {
        writePastEntries(to: json)
        if rules.playbooks.isEmpty { return }
        if !rules.hasLadder(named: "playbooks") {
            json.array("playbooks") {
                for playbook in rules.playbooks.map(\.source) {
                    for status in statuses(in: playbook) {
                        json.object {
                            json.string("playbook", playbook.name)
                            json.string("state", status.state.rawValue)
                            json.string("arm", status.arm)
                            json.timestamp("since", status.since)
                            json.timestamp("until", status.until)
                        }
                    }
                }
            }
        }
        if rules.hasLadder(named: "playbooks_ahead") { return }
        json.array("playbooks_ahead") {
            for change in upcoming {
                guard case .playbook(let step) = change.kind else { continue }
                json.object {
                    json.timestamp("at", change.at)
                    json.string("playbook", change.name)
                    json.string("event", step.event.rawValue)
                    json.string("arm", step.arm)
                    json.string("reason", step.reason)
                }
            }
        }
    }

    func playbookLines() -> [String] {
        if rules.playbooks.isEmpty { return [] }
        var lines = ["", "campaigns"]
        let features = reader.features(ordinal)
        for playbook in rules.playbooks {
            let (source, statuses) = (playbook.source, statuses(in: playbook.source))
            let mark = statuses.contains { $0.state != .entered } ? "*" : " "
            let condition = source.condition.map { ": \($0)" } ?? ""
            lines.append("\(mark) \(source.name), in \(CustomerDetails.text(ofArm: arm(in: source)))\(condition)")
            if let rule = playbook.condition { lines += conditions(rule.code, rule.conditionTexts, features) }
            if statuses.isEmpty { lines.append("    has not entered this campaign") }
            lines += statuses.map { status in
                let (since, until) = (day(status.since), status.until.map(day))
                return switch status.state {
                case .waiting: "    triggered on \(since); waiting until \(status.until.map(dayAndTime) ?? "")"
                case .actionDue: "    entered on \(since); the action was issued, and expires on \(until ?? "")"
                case .entered: "    entered on \(since)" + (until.map { "; cannot re-enter before \($0)" } ?? "")
                }
            }
        }
        return lines
    }
}
