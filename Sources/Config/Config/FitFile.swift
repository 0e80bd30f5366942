// Reads and writes a fit as human-editable YAML (docs/rules/model.md). A fit is the churn model and population
// statistics from `rfmd fit`. A round trip yields exactly the same fit.
import Analysis
import Codec
import Model
import Rules
import Settings

package enum FitFile {
    /// Keys longer than this many bytes are written with a `?` before them. Without it, YAML allows at most 1,024
    /// characters.
    private static let maxSimpleKey = 1_000

    package static func text(_ fit: Fit) -> String {
        var lines = [
            "# Model and statistics that 'rfmd fit' computed for one shop. Use it with 'rfmd replay --fit'.",
            "# Amounts are in major units of the currency, and durations in statistics are in milliseconds.",
            "format: \(FitDocument.format)", "as_of: \(CivilTime.text(fit.asOf))", "customers: \(fit.customers)",
            "history_days: \(fit.historyDays)", "currency: \(fit.currency)",
        ]
        if let model = fit.model {
            lines += ["# MBG/NBD parameters (time in days), and the weights of the logistic layer on top.", "model:"]
            lines.append("  horizon: \(model.horizon)d")
            let numbers = [model.r, model.alpha, model.a, model.b, model.meanSpend] + model.coefficients
            lines += zip(FitDocument.modelKeys + FitDocument.anniversaryKeys, numbers).map { "  \($0): \($1)" }
        }
        if let reason = fit.missingModelReason { lines.append("# There is no model, because \(reason).") }
        lines += [
            "# A statistic is null if fewer than \(Statistic.minCustomers) customers had a value.", "statistics:",
        ]
        for (name, value) in fit.statistics.sorted(by: { $0.key < $1.key }) {
            let key = name.utf8.count > maxSimpleKey ? "? \"\(name)\"\n  " : "\"\(name)\""
            lines.append("  \(key): \(value?.text ?? "null")")
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// Loads a fit for `configuration`. The fit must use the configured currency and contain every statistic that the
    /// rules need. If `text` is given, it stands in for the file's contents.
    package static func load(_ path: String, text: [UInt8]? = nil, for configuration: Configuration)
        throws(SettingsProblems) -> Fit
    {
        try FitDocument.load(path: path, text: text) { document, problems in
            let currency = configuration.version.money.currency
            if let written = document.currency, written.value != currency {
                problems.add(
                    at: written,
                    "the fit is in \(written.value), but money.currency is \(currency): run 'rfmd fit' with this configuration"
                )
            }
            let fit = Fit(
                asOf: document.asOf.flatMap { time($0, problems) } ?? 0, customers: Int64(document.customers ?? 0),
                historyDays: Int64(document.historyDays ?? 0), currency: currency,
                model: document.hasModel ? model(document, problems) : nil, statistics: statistics(document, problems))
            for name in configuration.rules.statistics(missingFrom: fit) {
                problems.add(
                    document.statisticsLocation, "statistics",
                    "the rules need \(name), which this fit lacks: run 'rfmd fit' with this configuration")
            }
            return fit
        }
    }

    private static func time(_ text: Located<String>, _ problems: Problems) -> Int64? {
        if let time = CivilTime.parse(text.value), (Limits.earliestTime...Limits.latestTime).contains(time) {
            return time
        }
        problems.add(at: text, "expected an RFC 3339 time such as 2026-11-23T00:00:00Z")
        return nil
    }

    private static func model(_ document: FitDocument, _ problems: Problems) -> ChurnModel {
        func number(_ key: String, in range: ClosedRange<Double>, _ reason: String = "") -> Double {
            guard let text = document.modelNumbers[key] else { return 1 }
            if let value = Double(text.value), range.contains(value) { return value }
            let hint = decimalMarkHint(text.value) ?? reason
            problems.add(at: text, "expected a number from \(range.lowerBound) to \(range.upperBound)\(hint)")
            return 1
        }
        let parameter = { number($0, in: ChurnModel.parameterRange) }
        let weight = { number($0, in: ChurnModel.weightRange) }
        let inactivityWeight = {
            number(
                $0, in: 0...ChurnModel.weightRange.upperBound,
                ": the risk must not decrease while a customer is inactive")
        }
        return ChurnModel(
            horizon: Int64(document.horizon ?? 1), r: parameter("r"), alpha: parameter("alpha"), a: parameter("a"),
            b: parameter("b"), meanSpend: parameter("mean_spend"), intercept: weight("w0"),
            weights: [inactivityWeight("w1"), inactivityWeight("w2"), weight("w3"), weight("w4")],
            anniversaryWeights: SIMD3(
                FitDocument.anniversaryKeys.map { document.modelNumbers[$0] == nil ? 0 : weight($0) }))
    }

    private static func statistics(_ document: FitDocument, _ problems: Problems) -> [String: Decimal?] {
        if document.statistics.count > Fit.maxStatistics {
            problems.add(
                document.statisticsLocation, "statistics", "at most \(Fit.maxStatistics) statistics are allowed")
        }
        var statistics: [String: Decimal?] = [:]
        for (name, text) in document.statistics {
            let value = text.flatMap { decimal($0.value) }
            if let text, value == nil {
                problems.add(
                    at: text,
                    "expected null, or a number such as 123.45 with at most \(Fit.statisticScales.upperBound) decimal places"
                        + (decimalMarkHint(text.value) ?? ""))
            }
            // Features are never negative, so a statistic can be negative only if its expression contains a minus sign.
            if let text, let value, value.coefficient < 0, !name.contains("-") {
                problems.add(at: text, "expected 0 or more: this statistic cannot be negative")
            }
            statistics.updateValue(value, forKey: name)
        }
        checkPercentileOrder(document, problems)
        return statistics
    }

    private struct Percentile {
        var name: String
        /// The part of the name before the comma. It is the same for all percentiles of one expression.
        var series: String
        var percent: Double
        var value: Double
        var text: Located<String>
    }

    /// Reports each percentile whose value is below that of the preceding percentile of the same expression.
    private static func checkPercentileOrder(_ document: FitDocument, _ problems: Problems) {
        var percentiles: [Percentile] = []
        for (name, text) in document.statistics where name.hasPrefix("percentile(") {
            guard let text, decimal(text.value) != nil, let value = Double(text.value),
                let comma = name.lastIndex(of: ","), let percent = Double(name[comma...].dropFirst(2).dropLast())
            else { continue }
            percentiles.append(
                Percentile(name: name, series: String(name[..<comma]), percent: percent, value: value, text: text))
        }
        percentiles.sort { $0.series == $1.series ? $0.percent < $1.percent : $0.series < $1.series }
        for (lower, higher) in zip(percentiles, percentiles.dropFirst()) {
            guard lower.series == higher.series, higher.value < lower.value else { continue }
            problems.add(
                at: higher.text,
                "is less than \(lower.name), which is \(lower.text.value): a higher percentile cannot have a lower value"
            )
        }
    }

    private static func decimalMarkHint(_ text: String) -> String? {
        text.contains(",") ? ": use a decimal point and no commas" : nil
    }

    /// Parses the output of `Decimal.text`. Unlike `Decimal.init`, it keeps the scale, which is part of the fit's id.
    private static func decimal(_ text: String) -> Decimal? {
        let parts = text.split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
        let scale = parts.count == 2 ? parts[1].count : 0
        guard parts[0].last?.isNumber == true, Fit.statisticScales.contains(scale) else { return nil }
        return Int64(parts.joined()).map { Decimal(coefficient: $0, scale: scale) }
    }
}

extension Fit {
    /// Whether any statistic that the rules read has a value.
    package func hasStatistics(for rules: Ruleset) -> Bool {
        rules.statistics.contains { statistics[$0.name].flatMap(\.self) != nil }
    }

    /// Returns the reason that `rules` cannot use this fit, or nil if the fit is worth activating.
    package func reasonNotToApply(for rules: Ruleset) -> String? {
        if rules.needsModel {
            return missingModelReason.map { "the rules need a model, and there is none because \($0)" }
        }
        if hasStatistics(for: rules) { return nil }
        return
            "none of the statistics that the rules need has a value yet: each needs \(Statistic.minCustomers) customers"
    }
}
