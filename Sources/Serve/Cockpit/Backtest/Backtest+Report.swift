// Formats the result of a backtest as JSON or text. A backtest trains on the orders up to a cutoff day, called the cut.
// It then checks its predictions against the period that follows, called the horizon.
//
// The fit is the churn model and statistics that were trained. A ladder is a customer segmentation, and a gap is a kind
// of missing data that makes a result an estimate.
import Analysis
import Codec
import Model
import Rules

extension Backtest: HistoricalReportContent {
    var allGaps: [ShopHistory.Gap] { gaps + ladders.flatMap(\.gaps) + (warnings?.warnings.flatMap(\.gaps) ?? []) }

    // MARK: JSON

    func write(to json: JSONWriter) {
        json.number("churned", Int64(churned))
        json.bool("provisional", fit.isProvisional)
        json.string("no_model_reason", fit.missingModelReason)
        json.object("auc") {
            json.ratio("churn_risk", riskAUC)
            json.ratio("recency", recencyAUC)
            json.ratio("frequency", frequencyAUC)
        }
        json.raw("better_than_recency", (isBetterThanRecency?.description ?? "null").utf8)
        json.ratio("brier", calibration?.brier)
        json.ratio("constant_brier", constantBrier)
        json.ratio("calibration_error", calibration?.error)
        json.array("calibration") {
            for (index, bin) in (calibration?.bins ?? []).enumerated() {
                json.object {
                    json.ratio("from", Double(index) / 10)
                    json.ratio("to", Double(index + 1) / 10)
                    json.number("customers", Int64(bin.customers))
                    json.ratio("predicted", bin.predicted)
                    json.ratio("observed", bin.observed)
                }
            }
        }
        writeWarnings(to: json)
        json.array("ladders") {
            for ladder in ladders {
                json.object {
                    json.string("name", ladder.name)
                    json.separation(ladder.separation)
                    json.gaps(ladder.gaps)
                }
            }
        }
    }

    private func writeWarnings(to json: JSONWriter) {
        if let warnings {
            json.object("warning_period") {
                json.string("from", CivilTime.text(day: warnings.days.lowerBound))
                json.string("to", CivilTime.text(day: warnings.days.upperBound))
                json.string("no_model_reason", warnings.fit.missingModelReason)
            }
        } else {
            json.string("warning_period", nil)
        }
        json.array("warnings") {
            for warning in warnings?.warnings ?? [] {
                json.object {
                    json.string("name", warning.name)
                    json.number("raised", Int64(warning.raised))
                    json.number("right", Int64(warning.correct))
                    json.ratio("precision", warning.precision)
                    json.gaps(warning.gaps)
                }
            }
        }
    }

    // MARK: Text

    var lines: [String] {
        Array([modelLines, calibrationLines, warningLines, ladderLines].filter { !$0.isEmpty }.joined(separator: [""]))
    }

    private var modelLines: [String] {
        let share = ReportText.percent(Double(churned) / Double(customers))
        var sentences = ["\(churned) of them (\(share)) did not order within the horizon."]
        if let reason = fit.missingModelReason {
            sentences.append("There was no churn model at the cut, because \(reason).")
        }
        if recencyAUC == nil {
            sentences.append("\(churned == 0 ? "Nobody" : "Everybody") churned, so there is no ranking to measure.")
        } else if let isBetterThanRecency {
            sentences.append(
                isBetterThanRecency
                    ? "The model ranks customers better than recency does."
                    : "The model is no better than recency"
                        + (riskAUC ?? 0 > recencyAUC ?? 0 ? ": its higher score may be due to chance." : "."))
        }
        if fit.isProvisional {
            sentences.append(
                "The model was provisional, because the order history was too short for it to learn from its own past predictions."
            )
        }
        let rows = [("churn_risk", riskAUC), ("recency", recencyAUC), ("frequency", frequencyAUC)].filter {
            $0.1 != nil
        }
        return [sentences.joined(separator: " ")]
            + (rows.isEmpty
                ? []
                : ["predictor\tAUC, where 0.5 is random guessing and 1 is perfect" + ReportText.estimateLabel(gaps)])
            + rows.map { "\($0)\t\(ReportText.number($1))" }
    }

    private var calibrationLines: [String] {
        guard let calibration else { return [] }
        let rows = calibration.bins.enumerated().filter { $1.customers > 0 }.map { index, bin in
            "\(index * 10) to \(index * 10 + 10) %\t\(bin.customers)\t\(ReportText.percent(bin.predicted))\t\(ReportText.percent(bin.observed))"
        }
        return [
            "Calibration error: \(ReportText.number(calibration.error))\(ReportText.estimateLabel(gaps)). Brier score: \(ReportText.number(calibration.brier)), against \(ReportText.number(constantBrier)) for the best constant prediction. Lower is better for both.",
            "churn_risk\tcustomers\tpredicted\tchurned",
        ] + rows
    }

    private var warningLines: [String] {
        guard let warnings else {
            return [
                "No warnings were tested: either the rules define none, or the order history is too short to follow a warning for a full horizon."
            ]
        }
        let (first, last) = (warnings.days.lowerBound, warnings.days.upperBound)
        let model = warnings.fit.missingModelReason.map { " That fit had no model, because \($0)." } ?? ""
        return [
            "Warnings raised from \(CivilTime.text(day: first)) to \(CivilTime.text(day: last)), using the fit from \(CivilTime.text(day: first - 1)).\(model) A warning was right if no order followed within \(split.horizon.counted("day")).",
            "warning\traised\tright\tprecision",
        ]
            + warnings.warnings.map {
                "\($0.name)\t\($0.raised)\t\($0.correct)\t\(ReportText.percent($0.precision))\(ReportText.estimateLabel($0.gaps))"
            }
    }

    private var ladderLines: [String] {
        if ladders.isEmpty { return [] }
        return ladders.flatMap { ladder in
            let value =
                ladder.separation.value.map(ReportText.number)
                ?? "not available, because all customers spent the same amount"
            return ["Ladder \(ladder.name) at the cut. Separation: \(value)\(ReportText.estimateLabel(ladder.gaps))."]
                + ReportText.table(ladder.separation) + [""]
        } + [ReportText.separationNote]
    }
}
