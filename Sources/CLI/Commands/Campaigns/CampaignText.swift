// Formats JSON campaign results for a terminal. A campaign's customers are split into arms (the variants under test)
// and a holdout (the control group). The results can be broken down by rung (customer segment).
import Analysis
import Codec
import Intake
import Model
import Queries
import Reporting
import TextIO

package struct CampaignText {
    private let zone: ZoneTable
    private let currency: String
    private let showsRungs: Bool
    /// The current time in ms. Nil if the results were computed from files, because no further measurements will
    /// follow.
    private let now: Int64?

    package init(_ version: Version, showsRungs: Bool, now: Int64?) {
        self.now = now
        (zone, currency, self.showsRungs) = (version.zone, version.money.currency, showsRungs)
    }

    /// Formats each element of the `campaigns` array in `json`. Returns an empty string if there are no campaigns.
    package func text(_ json: [UInt8]) -> String {
        let campaigns = Document.reading(json) { root in
            root.elements("campaigns").map { lines($0).map { $0 + "\n" }.joined() }
        }
        return (campaigns ?? []).joined(separator: "\n")
    }

    private func lines(_ campaign: Node) -> [String] {
        let kind =
            (campaign["kind"] ?? "").replacing("playbook", with: "run by rfmd").replacing("_", with: "-")
            + (campaign["phase"].map { ", phase \($0)" } ?? "")
        let hasHoldout = campaign["comparison"] == "holdout"
        var lines = ["\(campaign["name"] ?? "") (\(kind)): \(verdict(campaign) ?? "a before-and-after comparison")"]
        lines += [explanation(campaign), facts(campaign)].map { "  " + TextTable.wrapped($0, indent: 2) }
        guard campaign["entered"] != "0" else { return lines }

        let arms = campaign.elements("arms")
        let header = ["group", "entered", "delivered", "measured", "buyers", "conversion", "revenue per customer"]
        let groups = ([campaign.member("baseline")].compactMap(\.self).filter(\.isObject) + arms).map { group in
            [
                group["name"], group["entered"], group["delivered"], group["measured"], group["buyers"],
                percent(group["conversion"]), group["revenue_per_customer"],
            ].map { $0 ?? "-" }
        }
        lines += [""] + TextTable.lines([header] + groups).map { "  " + $0 }
        for arm in arms {
            let rows = details(arm, hasHoldout: hasHoldout)
            if rows.isEmpty { continue }
            let baseline = hasHoldout ? "the holdout" : "the same customers before the campaign"
            lines += ["", "  \(arm["name"] ?? "") compared with \(baseline)\(verdict(arm).map { ": \($0)" } ?? "")"]
            lines += TextTable.lines(rows).map { "    " + $0 }
        }

        let rungs = campaign.elements("by_rung").flatMap { rung in
            rung.elements("arms").map { arm in
                let baseline = rung.member("baseline").flatMap { $0["measured"] }
                return [rung["rung"] ?? "unknown", arm["name"], arm["measured"], baseline, uplift(arm, "profit")].map {
                    $0 ?? "-"
                }
            }
        }
        guard showsRungs, !rungs.isEmpty else { return lines }
        return lines + [
            "",
            "  By tier. These results are exploratory: confirm any difference in a new campaign before you rely on it.",
        ]
            + TextTable.lines([["tier", "variant", "measured", "holdout", "profit per customer"]] + rungs).map {
                "    " + $0
            }
    }

    /// Returns the verdict, but not "no verdict yet" if waiting will not help.
    private func verdict(_ node: Node) -> String? {
        if isUnmeasurable(node) { return "cannot be measured" }
        guard let code = node["outlook"] ?? node["verdict"] else { return nil }
        switch code {
        case "pays": return "profitable"
        case "too_early": return "no verdict yet"
        default: return code.replacing("_", with: " ")
        }
    }

    private func isUnmeasurable(_ node: Node) -> Bool {
        node["unmeasurable"].map { $0 != "0" && $0 == node["entered"] } ?? false
    }

    private func explanation(_ campaign: Node) -> String {
        if isUnmeasurable(campaign) {
            return
                "This campaign cannot be measured from the stored orders. Measure it from an order export with 'rfmd campaigns measure'."
        }
        switch (campaign["verdict"], campaign["problem"]) {
        case (_, "sample_ratio"):
            return
                "The group sizes differ from the planned split by more than chance can explain, so the groups are not comparable."
        case (_, "not_delivered"):
            return "For at least one variant, almost no actions were delivered. Check 'rfmd deliver status'."
        case (_, "unknown_costs"):
            return "The campaign's costs are unknown. Add the campaign to the cockpit's configuration file."
        case ("pays", _): return "At least one variant earned more than the holdout, after costs."
        case ("costs", _): return "Every variant earned less than the holdout, after costs."
        case (nil, _):
            return
                "There is no holdout, so the differences cannot be attributed to the campaign: they include seasonal changes and orders that would have been placed anyway."
        default:
            if campaign["measured"] == "0" { return "No customer has been measured yet." }
            if campaign["outlook"] == "no_useful_effect" {
                return "It has no useful effect: at best, it adds less than 5% to the profit from these customers."
            }
            var needed = campaign["customers_needed"].map {
                "If the current difference holds, a verdict needs about \($0) more measured customers."
            }
            if campaign["outlook"] == "inconclusive" {
                needed = "The difference so far is too small to prove with the customers that this campaign reaches."
            }
            let lift = percent(campaign["detectable_lift"]).map {
                " So far, the test is large enough to detect a relative conversion lift of \($0)."
            }
            return
                (needed
                ?? "There are too few buyers, or the groups differ too little, to estimate when there will be a verdict.")
                + (lift ?? "")
        }
    }

    private func facts(_ campaign: Node) -> String {
        func date(_ key: StaticString) -> String? {
            campaign[key].flatMap { CivilTime.parse($0) }.map { CivilTime.text(day: zone.day(of: $0)) }
        }
        var facts: [String] = []
        if let first = date("first_entry_at"), let last = date("last_entry_at") {
            facts.append(
                first == last ? "Customers entered on \(first)." : "Customers entered from \(first) to \(last).")
        }
        let days = campaign["window_days"].map { $0 == "1" ? "1 day" : "\($0) days" } ?? "-"
        facts.append(
            "Orders are counted for \(days) after entry. Amounts are in \(currency), and profit assumes a gross margin of \(percent(campaign["margin"]) ?? "-")."
        )
        if let limit = campaign["spend_limit"] {
            let hidden = ([campaign.member("baseline")].compactMap(\.self) + campaign.elements("arms")).map {
                "\($0["hidden_revenue"] ?? "-") in \($0["name"] ?? "")"
            }
            facts.append(
                "Each customer's spend is capped at \(limit), which excludes \(hidden.joined(separator: ", ")).")
        }
        if let now, let due = campaign["next_result_at"].flatMap({ CivilTime.parse($0) }) {
            let day = CivilTime.text(day: zone.day(of: due))
            facts.append(
                due <= now
                    ? "The next customers are being measured now." : "The next customers will be measured on \(day)."
            )
        }
        if let count = campaign["unmeasurable"].flatMap({ Int($0) }), count > 0 {
            facts.append(
                "\(count.counted("customer")) cannot be measured, because their orders from that time are no longer kept."
            )
        }
        if let count = campaign["held_out_sharing_inbox"].flatMap({ Int($0) }), count > 0 {
            facts.append(
                "\(count.counted("held-out account shares", "held-out accounts share")) an inbox with a recipient, so the effect may look smaller than it is."
            )
        }
        let skipped = campaign.elements("skipped").map {
            ShellText.escaped("\($0.asText) (\($0.memberName))")
        }
        if !skipped.isEmpty { facts.append("Skipped: \(skipped.joined(separator: ", ")).") }
        return facts.joined(separator: " ")
    }

    private func details(_ arm: Node, hasHoldout: Bool) -> [[String]] {
        let feedback = [arm["opened"], arm["clicked"], arm["unsubscribed"]].map { $0 ?? "0" }
        let roi = percent(arm["roi"]).map { ", an ROI of \($0)" } ?? ""
        let rows: [(String, String?)] = [
            ("conversion (% points)", uplift(arm, "conversion_uplift", hundredfold)),
            ("revenue per customer", uplift(arm, "revenue_uplift")),
            ("profit per customer", uplift(arm, "profit")),
            // Omit the total if there is no holdout. Readers would mistake it for what the campaign earned, which only
            // a holdout can show.
            (
                "total profit",
                hasHoldout
                    ? arm["total_profit"].map { "\(signed($0)) after costs of \(arm["cost"] ?? "-")\(roi)" } : nil
            ),
            (
                "feedback",
                feedback == ["0", "0", "0"]
                    ? nil : "\(feedback[0]) opened, \(feedback[1]) clicked, \(feedback[2]) unsubscribed"
            ),
        ]
        return rows.compactMap { name, value in value.map { [name, $0] } }
    }

    /// Returns a difference with its interval, such as `+0.77 (+0.30 to +1.24)`.
    private func uplift(_ arm: Node, _ key: StaticString, _ format: (String) -> String = { $0 }) -> String? {
        guard let uplift = arm.member(key), let value = uplift["value"] else { return nil }
        guard let low = uplift["low"], let high = uplift["high"] else { return signed(format(value)) }
        return "\(signed(format(value))) (\(signed(format(low))) to \(signed(format(high))))"
    }

    private func signed(_ number: String) -> String { number.hasPrefix("-") ? number : "+" + number }

    private func percent(_ share: String?) -> String? {
        share.map(hundredfold).map { ($0.hasSuffix(".00") ? String($0.dropLast(3)) : $0) + "%" }
    }

    /// Returns a share times 100, with two decimal places.
    private func hundredfold(_ share: String) -> String {
        Double(share).flatMap { Int64(exactly: ($0 * 10_000).rounded()) }.map {
            Decimal(coefficient: $0, scale: 2).text
        } ?? "-"
    }
}
