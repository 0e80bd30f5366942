// Explains a customer's state in plain text for a terminal: why they have their rung (segment) on each ladder
// (segmentation), which warnings, tags and playbooks (automated campaigns) apply, and what will change if they stay
// inactive.
import Engine
import Model
import Rules
import Worker

extension CustomerDetails {
    /// Returns the explanation as lines of text.
    package func text() -> String {
        var lines: [String] = []
        let features = reader.features(ordinal)
        reader.withCustomer(ordinal) { customer in
            let rungs = reader.awaitsFirstDecision(ordinal) ? "no rung yet" : customer.rungs.joined(separator: ", ")
            lines.append("\(String(decoding: customer.id, as: UTF8.self)): \(rungs)")
            if let known = shard.engine.ordersKnownUntil {
                lines.append(
                    "orders are known until \(day(known)), so everything below counts from \(day(reader.timestamp))")
            }
            if !formerIDs.isEmpty { lines.append("former ids: \(formerIDs.joined(separator: ", "))") }
            if reader.isBeingMerged(ordinal) {
                lines.append("a merge is in progress, so the rules are not applied to this customer until it completes")
            }
            if let recency = customer.recency, let last = customer.lastOrder {
                lines.append(
                    "last order \(day(last)), \(recency.counted("day")) ago; \(customer.ordersTotal.counted("order")), \(money(customer.spendTotal)) in total"
                )
            } else {
                lines.append("no orders yet; last seen \(day(customer.lastEvent))")
            }
        }
        if features.ordersTotal > 1 { lines.append(rhythmLine()) }
        lines += scoreLines() + caveats.sentences + portraitLines()
        for (ladderIndex, ladder) in rules.ladders.enumerated() {
            lines += ["", ladder.source.name]
            let currentRungID = features.rungStringIDs[ladderIndex]
            for (rungIndex, rung) in ladder.source.rungs.enumerated() {
                let mark = currentRungID >= 0 && rules.texts[Int(currentRungID)] == rung.name ? "*" : " "
                lines.append("\(mark) \(rung.name)\(rung.rule.map { ": \($0)" } ?? ": everybody else")")
                if let rule = ladder.rule(of: rungIndex) {
                    lines += conditions(rule.code, rule.conditionTexts, features)
                }
            }
            lines += delayLines(on: ladderIndex, features)
        }
        if !rules.warnings.isEmpty { lines += ["", "warnings"] }
        for (index, since) in reader.raiseTimes(of: ordinal).enumerated() {
            let warning = rules.warnings[index]
            lines.append(
                "\(since == nil ? " " : "*") \(warning.source.name)\(since.map { ", since \(day($0))" } ?? ""): \(warning.source.rule)"
            )
            lines += conditions(warning.compiled.code, warning.compiled.conditionTexts, features)
            if since == nil, let end = holdEnd(ofWarning: index, features) {
                lines.append("    an unpaid or refunded order delays this warning until \(day(end))")
            }
        }
        if !rules.tags.isEmpty { lines += ["", "tags"] }
        for (index, tag) in rules.tags.enumerated() {
            lines.append("\(portrait.tags >> index & 1 == 1 ? "*" : " ") \(tag.source.name): \(tag.source.rule)")
            lines += conditions(tag.compiled.code, tag.compiled.conditionTexts, features)
        }
        let inactivity = shard.engine.ordersKnownUntil == nil ? "stays inactive" : "has no order in the next files"
        lines += playbookLines() + ["", "if this customer \(inactivity)"]
        let upcoming = upcomingChanges()
        if upcoming.isEmpty { lines.append("  nothing changes") }
        lines += upcoming.map { change in
            let description =
                switch change.kind {
                case .rung(let from, let to): "\(change.name): \(from ?? "none") -> \(to)"
                case .warning(let isResolved): "warning \(change.name) \(isResolved ? "is resolved" : "is raised")"
                case .tag(let isEntered): "\(isEntered ? "gains" : "loses") the tag \(change.name)"
                case .playbook(let step): "campaign \(change.name): \(step.text)"
                }
            return "  \(day(change.at))  \(description)"
        }
        return lines.map(CustomerDetails.printable).joined(separator: "\n") + "\n"
    }

    /// Replaces control characters with spaces, so that customer data cannot inject line breaks or terminal commands.
    private static func printable(_ text: String) -> String {
        String(
            String.UnicodeScalarView(text.unicodeScalars.map { $0.properties.generalCategory == .control ? " " : $0 }))
    }

    /// Describes how often a repeat buyer orders. One or two gaps are too few to call usual, and so is a burst.
    private func rhythmLine() -> String {
        let metrics = metrics
        guard let gap = metrics.usualGap else { return "all orders were placed on one day" }
        if let mean = metrics.irregularGap {
            return "orders irregularly, every \(mean) days on average"
        }
        switch metrics.purchaseDays {
        case ...2: return "ordered on only 2 days, \(gap.counted("day")) apart"
        case 3: return "ordered on only 3 days"
        default: return gap == 1 ? "usually orders every day" : "usually orders every \(gap) days"
        }
    }

    private func scoreLines() -> [String] {
        let features = scored.scores.features(ordinal)
        func percent(_ score: Score) -> String { "\(((features.score(score) ?? 0) + 5_000) / 10_000) %" }
        var lines: [String] = []
        if features.score(.churnRisk) != nil, let horizon = features.score(.horizon) {
            let orders = JSONWriter.decimal(
                Int128(((features.score(.expectedOrders) ?? 0) + 5_000) / 10_000), digits: 2)
            lines += [
                "risk of no order within \(horizon.counted("day")): \(percent(.churnRisk)) (it was \(percent(.baseRisk)) on the day of the last order)",
                "revenue at risk in that time: \(money(metrics.expectedLoss ?? 0))",
                "p_alive \(percent(.pAlive)), expected_orders \(orders), expected_spend \(money(features.score(.expectedSpend) ?? 0))",
            ]
        }
        let scores = [Score.recency, .frequency, .monetary, .value].compactMap { score in
            features.score(score).map { "\(score.name) \($0)" }
        }
        if !scores.isEmpty { lines.append(scores.joined(separator: ", ")) }
        if !lines.isEmpty, let origin = caveats.display.origin { lines.append(origin) }
        return lines
    }

    /// Returns the lines that explain why the customer keeps their rung even though the rules select a lower one.
    private func delayLines(on ladderIndex: Int, _ features: Features) -> [String] {
        if let downgrade = PendingDowngrade(ordinal, on: ladderIndex, reader, features) {
            let outcome = downgrade.mustHold ? "is met again" : "is no longer met"
            return [
                "  a downgrade to \(downgrade.to) takes effect on \(day(downgrade.effectiveAt)), unless the rule for \(downgrade.decidingRung.name) \(outcome):"
            ] + conditions(downgrade.code, downgrade.conditionTexts, features, isLoosened: downgrade.mustHold)
        }
        if let end = holdEnd(on: ladderIndex, features) {
            return ["  an unpaid or refunded order delays a downgrade until \(day(end))"]
        }
        let ladder = rules.ladders[ladderIndex]
        let selectedRungID = ladder.code.stringID(ofRung: ladder.code.decide(features, rules.constants).rung)
        if ladder.source.margin == LadderSource.noMargin || selectedRungID == features.rungStringIDs[ladderIndex] {
            return []
        }
        return [
            "  the margin of \(JSONWriter.decimal(Int128(ladder.source.margin), digits: 3)) keeps the customer on their rung"
        ]
    }

    func conditions(_ code: RuleCode, _ texts: [String], _ features: Features, isLoosened: Bool = false)
        -> [String]
    {
        zip(code.conditions, texts).map { condition, text in
            let measured = condition.measure(code, features, rules.constants)
            let names = RuleText(text).names
            let line = "    \(measured.holds ? "yes" : "no ")  \(text)"
            let attributes = rules.schema.attributes.indices.filter {
                names.contains("customer.\(rules.schema.attributes[$0].name)")
            }
            if condition.unit == .boolean {
                guard attributes.count == 1 else { return line }
                return "\(line), actual \(fields.text(attributes[0], portrait) ?? "(none)")"
            }
            let comparesDates =
                !names.contains("years") && attributes.contains { rules.schema.attributes[$0].type == .date }
            func shown(_ value: Int64?) -> String {
                guard comparesDates, let date = value.map({ $0 / PortraitValue.numberScale }),
                    PortraitValue.isDate(date)
                else { return format(value, condition.unit) }
                return PortraitValue.text(ofDate: date)
            }
            let actual = names.contains("today") && !comparesDates ? day(features.time) : shown(measured.value)
            // Print the threshold if it cannot be read from the rule's text, as when it comes from fitted statistics or
            // has been loosened by the ladder's downgrade margin.
            let printsThreshold =
                condition.dependsOnCustomer || !names.isDisjoint(with: RuleText.fitValueNames)
                || isLoosened && condition.unit != .text && !names.contains("today")
            let threshold = printsThreshold ? " against \(shown(measured.threshold))" : ""
            return "\(line), actual \(actual)\(threshold)"
        }
    }

    private func format(_ value: Int64?, _ unit: ValueType) -> String {
        guard let value else { return "(none)" }
        switch unit {
        case .number: return JSONWriter.decimal(Int128(value), digits: 6)
        case .money: return money(value)
        case .duration: return JSONWriter.decimal(Int128(value / (CivilTime.millisecondsPerDay / 10)), digits: 1) + "d"
        case .text: return value < 0 ? "(none)" : rules.texts[Int(value)]
        case .boolean: return ""
        }
    }

    private func money(_ minorUnits: Int64) -> String {
        ByteBuffer.text { Decimal.append(minorUnits, exponent: rules.currencyExponent, to: $0) }
    }

    /// Formats a timestamp as a date in the time zone of the rules.
    func day(_ timestamp: Int64) -> String {
        let out = ByteBuffer(capacity: 32)
        CivilTime.append(rules.constants.zone.day(of: timestamp) * CivilTime.millisecondsPerDay, to: out)
        return String(decoding: out.bytes.prefix(10), as: UTF8.self)
    }

    func dayAndTime(_ timestamp: Int64) -> String {
        String(CivilTime.text(rules.zone.local(timestamp)).prefix(16)).replacing("T", with: " ")
    }
}
