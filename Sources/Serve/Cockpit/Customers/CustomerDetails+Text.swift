// Explains one customer in plain text, for a terminal.
import Codec
import Engine
import Model
import Rules

extension CustomerDetails {
    /// Returns the explanation as lines of text.
    func text() -> String {
        var lines: [String] = []
        let features = reader.features(ordinal)
        let metrics = CustomerMetrics(features, reader.query)
        reader.withCustomer(ordinal) { customer in
            lines.append("\(String(decoding: customer.id, as: UTF8.self)): \(customer.rungs.joined(separator: ", "))")
            if let recency = customer.recency, let last = customer.lastOrder {
                lines.append(
                    "last order \(day(last)), \(recency) days ago; \(customer.ordersTotal) orders, \(money(customer.spendTotal)) in total"
                )
            } else {
                lines.append("no order yet; last seen \(day(customer.lastEvent))")
            }
        }
        if let gap = metrics.typicalGap {
            lines.append(
                "usually \(JSONWriter.decimal(Int128(gap * 10 / CivilTime.millisecondsPerDay), digits: 1)) days between orders; expected spend in 90 days: \(money(metrics.valueAtRisk ?? 0))"
            )
        }
        for (ladderIndex, ladder) in rules.ladders.enumerated() {
            lines += ["", ladder.source.name]
            let actual = features.rungStringIDs[ladderIndex]
            for (rungIndex, rung) in ladder.source.rungs.enumerated() {
                let mark = actual >= 0 && rules.texts[Int(actual)] == rung.name ? "*" : " "
                lines.append("\(mark) \(rung.name)\(rung.rule.map { ": \($0)" } ?? ": everybody else")")
                lines += conditions(ladder.rule(of: rungIndex), features)
            }
        }
        if !rules.warnings.isEmpty { lines += ["", "warnings"] }
        for (warning, since) in zip(rules.warnings, reader.raiseTimes(of: ordinal)) {
            lines.append(
                "\(since == nil ? " " : "*") \(warning.source.name)\(since.map { ", since \(day($0))" } ?? ""): \(warning.source.rule)"
            )
            lines += conditions(warning.compiled, features)
        }
        lines += ["", "if this customer stays inactive"]
        let upcoming = upcomingChanges()
        if upcoming.isEmpty { lines.append("  nothing changes") }
        lines += upcoming.map { change in
            change.from.map { "  \(day(change.at))  \(change.name): \($0) -> \(change.to)" }
                ?? "  \(day(change.at))  warning \(change.name) \(change.isResolved ? "is resolved" : "is raised")"
        }
        return lines.joined(separator: "\n") + "\n"
    }

    private func conditions(_ rule: CompiledRule?, _ features: Features) -> [String] {
        guard let rule else { return [] }
        return zip(rule.conditions, rule.conditionTexts).map { condition, text in
            let measured = condition.measure(rule.code, features, rules.constants)
            let actual = format(measured.value, condition.unit)
            let threshold = condition.dependsOnCustomer ? " against \(format(measured.threshold, condition.unit))" : ""
            return "    \(measured.holds ? "yes" : "no ")  \(text), actual \(actual)\(threshold)"
        }
    }

    private func format(_ value: Int64?, _ unit: ValueType) -> String {
        guard let value else { return "nothing" }
        switch unit {
        case .number: return JSONWriter.decimal(Int128(value), digits: 6)
        case .money: return money(value)
        case .duration: return JSONWriter.decimal(Int128(value * 10 / CivilTime.millisecondsPerDay), digits: 1) + "d"
        case .text: return value < 0 ? "nothing" : rules.texts[Int(value)]
        case .boolean: return ""
        }
    }

    private func money(_ minorUnits: Int64) -> String {
        let out = ByteBuffer(capacity: 32)
        Decimal.append(minorUnits, exponent: rules.currencyExponent, to: out)
        return String(decoding: out.bytes, as: UTF8.self)
    }

    /// Formats a timestamp as a date in the time zone of the rules.
    private func day(_ timestamp: Int64) -> String {
        let out = ByteBuffer(capacity: 32)
        CivilTime.append(rules.constants.zone.day(of: timestamp) * CivilTime.millisecondsPerDay, to: out)
        return String(decoding: out.bytes.prefix(10), as: UTF8.self)
    }
}
