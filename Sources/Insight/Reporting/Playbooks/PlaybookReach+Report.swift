// Writes the reach of playbooks as JSON for the API and `rfmd replay`, and as sentences for `rfmd whatif`. The reach is
// the number of customers that a playbook (an automated campaign) would have reached in the last 90 days.
import Analysis
import Model
import Rules

extension PlaybookReach {
    /// The reach as one JSON object.
    package var json: [UInt8] {
        let json = JSONWriter()
        json.object {
            json.timestamp("from", start)
            json.timestamp("to", end)
            json.bool("estimate", playbooks.contains { !$0.estimates.isEmpty })
            json.objects("playbooks", playbooks) { counts in counts.write(to: json) }
        }
        return json.out.array
    }

    /// The reach as lines of text.
    package var text: String { playbooks.flatMap(\.lines).map { $0 + "\n" }.joined() }
}

extension PlaybookReach.Counts {
    private var orderedSkips: [(reason: String, count: Int)] {
        PlaybookReason.allCases.compactMap { reason in skipped[reason].map { (reason.rawValue, $0) } }
    }

    package func write(to json: JSONWriter) {
        json.string("name", playbook.name)
        json.number("triggered", Int64(triggered))
        json.number("entered", Int64(entered))
        json.number("customers", Int64(customers))
        json.number("held_out", Int64(heldOut))
        json.number("actions", Int64(actions))
        if withoutAddress > 0 { json.number("without_address", Int64(withoutAddress)) }
        if hasNoAddresses { json.bool("no_addresses", true) }
        json.object("skipped") { for (reason, count) in orderedSkips { json.number(reason, Int64(count)) } }
        json.ratio("conversion", conversion)
        json.measurement("window_days", PlaybookSource.days(playbook.window))
        json.decimal("holdout", Int128(playbook.holdout), digits: 4)
        json.ratio("detectable_lift", detectableLift(holdout: holdoutShare))
        json.ratio("detectable_lift_at_half", detectableLift(holdout: 0.5))
        json.bool("enough", detectableLift(holdout: holdoutShare).map { $0 <= 0.5 } ?? false)
        json.strings("estimated", estimates.map(\.rawValue))
    }

    private var holdoutShare: Double { Double(playbook.holdout) / Double(Assignment.buckets) }

    fileprivate var lines: [String] {
        let reasons = orderedSkips.map { "\($0.count) \($0.reason)" }.joined(separator: ", ")
        var lines = [
            "campaign \(playbook.name) would have reached \(estimates.isEmpty ? "" : "about ")\(customers.counted("customer")) in the last 90 days",
            "  \(triggered.counted("trigger")): \(actions.counted("action")), \(heldOut) held out, \(triggered - entered) skipped"
                + (reasons.isEmpty ? "" : " (\(reasons))"),
        ]
        if withoutAddress > 0 { lines.append("  \(withoutAddress) of the actions would lack an address") }
        let window = playbook.window.quotientAndRemainder(dividingBy: CivilTime.millisecondsPerDay)
        let windowText = window.remainder == 0 ? window.quotient.counted("day") : "the 'measure.for' window"
        if let conversion {
            lines.append("  \(percent(conversion)) ordered within \(windowText) anyway")
            if playbook.holdout == 0 {
                lines.append("  without a holdout, its effect cannot be measured")
            } else if playbook.holdout != Assignment.buckets / 2 {
                let share = JSONWriter.decimal(Int128(playbook.holdout), digits: 2)
                lines.append(liftLine("\(share) %", holdout: holdoutShare))
            }
            lines.append(liftLine("half", holdout: 0.5))
        } else if entered > 0 {
            lines.append("  all entries are too recent to show how many customers order within \(windowText) anyway")
        }
        return lines + estimates.map { "  this is an estimate, because \($0.explanation)" }
    }

    private func liftLine(_ share: String, holdout: Double) -> String {
        let result = detectableLift(holdout: holdout).map { "could detect a lift in conversion of \(percent($0))" }
        return "  with \(share) held out, a 90-day test \(result ?? "is too short to detect a lift")"
    }

    private func percent(_ share: Double) -> String { "\(Int((share * 100).rounded())) %" }
}

extension PlaybookReach.Estimate {
    fileprivate var explanation: String {
        switch self {
        case .sample: "it is extrapolated from a sample of the customers"
        case .clicks: "the state does not keep past clicks; to include them, run 'rfmd replay' on the events"
        case .portraits: "the campaign's rules read portraits, and only the current attribute values are known"
        case .consents: "only the customers' current consents are known"
        case .fit: "it applies the current fit to past dates"
        case .refundDates: "the state does not keep the dates of refunds"
        case .rolledUpOrders: "the state keeps only the totals of old orders"
        }
    }
}
