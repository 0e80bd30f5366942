// Formats the result of a backtest as JSON or text. A backtest trains on the orders up to a cutoff day, called the cut.
// It then checks its predictions against the period that follows, called the horizon.
//
// The fit is the churn model and statistics that were trained. A ladder is a customer segmentation, and a gap is a kind
// of missing data that makes a result an estimate.
import Analysis
import Model
import Rules

extension Backtest: HistoricalReportContent {
    var customers: Int { all.customers }
    var allGaps: [ShopHistory.Gap] { gaps + ladders.flatMap(\.gaps) + (warnings?.gaps ?? []) }

    // MARK: JSON

    func write(to json: JSONWriter) {
        json.bool("provisional", fit.isProvisional)
        json.string("no_model_reason", fit.missingModelReason)
        all.write(to: json)
        json.object("last_year") {
            json.number("customers", Int64(lastYear.customers))
            lastYear.write(to: json)
        }
        json.decimal("expected_loss", loss?.expected, digits: currencyExponent)
        json.decimal("actual_loss", loss?.actual, digits: currencyExponent)
        if let calls { json.object("call_list") { calls.write(to: json) } } else { json.string("call_list", nil) }
        writeWarnings(to: json)
        json.objects("ladders", ladders) { ladder in
            json.string("name", ladder.name)
            json.separation(ladder.separation)
            json.gaps(ladder.gaps)
        }
    }

    private func writeWarnings(to json: JSONWriter) {
        if let warnings {
            json.object("warning_period") {
                json.string("from", CivilTime.text(day: warnings.days.lowerBound))
                json.string("to", CivilTime.text(day: warnings.days.upperBound))
                json.string("no_model_reason", warnings.fit.missingModelReason)
            }
            json.object("any_warning") {
                warnings.combined.write(to: json)
                json.number("leavers", Int64(warnings.leavers))
                json.bool("misses_most", warnings.missesMost)
                json.bool("mostly_late", warnings.isMostlyLate)
                json.gaps(warnings.gaps)
            }
        } else {
            json.string("warning_period", nil)
            json.string("any_warning", nil)
        }
        json.objects("warnings", warnings?.warnings ?? []) { warning in
            json.string("name", warning.name)
            warning.score.write(to: json)
            json.gaps(warning.gaps)
        }
    }

    // MARK: Text

    var lines: [String] {
        let parts = [
            modelLines, calibrationLines, lastYearLines, lossLines, calls?.lines ?? [], warningLines, ladderLines,
        ]
        return Array(parts.filter { !$0.isEmpty }.joined(separator: [""]))
    }

    private var modelLines: [String] {
        let share = ReportText.percent(Double(all.churned) / Double(customers))
        var sentences = ["\(all.churned) of them (\(share)) did not order within the horizon."]
        if let reason = fit.missingModelReason {
            sentences.append("There was no churn model at the cut, because \(reason).")
        }
        if let verdict = all.verdict { sentences.append(verdict) }
        if fit.isProvisional {
            sentences.append(
                "The model was provisional, because the order history was too short for it to learn from its own past predictions."
            )
        }
        let rows = [("churn_risk", all.riskAUC), ("recency", all.recencyAUC), ("frequency", all.frequencyAUC)].filter {
            $0.1 != nil
        }
        return [sentences.joined(separator: " ")]
            + (rows.isEmpty
                ? []
                : ["predictor\tAUC, where 0.5 is random guessing and 1 is perfect" + ReportText.estimateLabel(gaps)])
            + rows.map { "\($0)\t\(ReportText.number($1))" }
    }

    private var calibrationLines: [String] {
        guard let calibration = all.calibration else { return [] }
        let rows = calibration.bins.enumerated().filter { $1.customers > 0 }.map { index, bin in
            "\(index * 10) to \(index * 10 + 10) %\t\(bin.customers)\t\(ReportText.percent(bin.predicted))\t\(ReportText.percent(bin.observed))"
        }
        return [
            "Calibration error: \(ReportText.number(calibration.error))\(ReportText.estimateLabel(gaps)). Brier score: \(ReportText.number(calibration.brier)), against \(ReportText.number(all.constantBrier)) for the best constant prediction. Lower is better for both.",
            "churn_risk\tcustomers\tpredicted\tno order",
        ] + rows
    }

    private var lastYearLines: [String] {
        guard let calibration = lastYear.calibration else { return [] }
        if lastYear.customers == customers { return ["All these customers are last year's buyers."] }
        let measures =
            "Among last year's buyers (\(lastYear.customers)), the AUC is \(ReportText.number(lastYear.riskAUC)), against \(ReportText.number(lastYear.recencyAUC)) for recency, and the calibration error is \(ReportText.number(calibration.error))\(ReportText.estimateLabel(gaps))."
        return [measures + (lastYear.verdict.map { " Among them, \($0.lowercased())" } ?? "")]
    }

    private var lossLines: [String] {
        guard let loss else { return [] }
        let amounts = [loss.expected, loss.actual].map {
            "\(Decimal(coefficient: Int64(clamping: $0), scale: currencyExponent).text) \(fit.currency)"
        }
        return [
            "Revenue at risk: \(amounts[0]) expected, \(amounts[1]) with hindsight\(ReportText.estimateLabel(gaps)). A customer who did not order within the horizon counts with their spend in an average \(split.horizon.counted("day")) of the year before the cut, even if they ordered later."
        ]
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
            "warning\traised\tright\tprecision\tbaseline\trecall\tearly",
        ] + warnings.warnings.map { $0.score.row($0.name, $0.gaps) } + [""] + warnings.summary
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

extension RiskAccuracy {
    fileprivate func write(to json: JSONWriter) {
        json.number("churned", Int64(churned))
        json.object("auc") {
            json.ratio("churn_risk", riskAUC)
            json.ratio("recency", recencyAUC)
            json.ratio("frequency", frequencyAUC)
        }
        json.verdict("better_than_guessing", isBetterThanGuessing)
        json.verdict("better_than_recency", isBetterThanRecency)
        json.ratio("brier", calibration?.brier)
        json.ratio("constant_brier", constantBrier)
        json.ratio("calibration_error", calibration?.error)
        json.objects("calibration", (calibration?.bins ?? []).enumerated()) { index, bin in
            json.ratio("from", Double(index) / 10)
            json.ratio("to", Double(index + 1) / 10)
            json.number("customers", Int64(bin.customers))
            json.ratio("predicted", bin.predicted)
            json.ratio("observed", bin.observed)
        }
    }

    fileprivate var verdict: String? {
        guard let recencyAUC else {
            return "\(churned == 0 ? "Everybody" : "Nobody") ordered again, so there is no ranking to measure."
        }
        guard let riskAUC else { return nil }
        if isBetterThanRecency == true { return "The model ranks customers better than recency does." }
        let (rival, auc) = isBetterThanGuessing == true ? ("recency", recencyAUC) : ("guessing", 0.5)
        return "The model is no better than \(rival)"
            + (riskAUC > auc ? ": its higher score may be due to chance." : ".")
    }
}

extension CallListCheck {
    fileprivate func write(to json: JSONWriter) {
        json.number("names", Int64(names))
        json.number("days", days)
        json.number("leavers", Int64(leavers))
        for (name, score) in [("list", list), ("top_spenders", topSpenders)] {
            json.object(name) {
                json.ratio("spend_share", score.spendShare)
                json.ratio("precision", score.precision)
            }
        }
    }

    fileprivate var lines: [String] {
        [
            "Regular customers who were not lost at the cut, and placed no order in the next \(days.counted("day")): \(leavers). Calling \(names.counted("customer")) would have reached this share of their yearly spend.",
            "calling\tshare of spend\tplaced no order",
        ]
            + [("the call list", list), ("the top spenders", topSpenders)].map {
                "\($0)\t\(ReportText.percent($1.spendShare))\t\(ReportText.percent($1.precision))"
            }
    }
}

extension WarningBacktest {
    fileprivate var gaps: [ShopHistory.Gap] {
        warnings.flatMap(\.gaps).reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
    }

    fileprivate var summary: [String] {
        var sentences = [
            "The baseline is the precision of picking at random among those who could have been warned. Recall is the share of the leavers' yearly spend that was warned in time, even if before or after this period. Early is that share among regular customers, counting only warnings within two usual gaps and 14 days of the last order."
        ]
        if combined.raised > 0 {
            sentences.append(
                "The first warning of a silence had a precision of \(ReportText.percent(combined.precision)).")
        }
        if let recall = combined.recall {
            let repeatBuyers = combined.repeatBuyerRecall.map { " (\(ReportText.percent($0)) among repeat buyers)" }
            sentences.append(
                "The warnings reached \(combined.warnedLeavers) of \(leavers.counted("leaver")), for a recall of \(ReportText.percent(recall))\(repeatBuyers ?? "")."
            )
        }
        if let early = combined.earlyRecall {
            sentences.append("They came early for \(ReportText.percent(early)) of the regular leavers' spend.")
        }
        if missesMost { sentences.append("The warnings miss most of the revenue that leaves with repeat buyers.") }
        sentences += warnings.filter { $0.score.isBetterThanBaseline == false }.map {
            "The warning \($0.name) is no better than its baseline."
        }
        return sentences
    }
}

extension WarningScore {
    fileprivate func write(to json: JSONWriter) {
        json.number("raised", Int64(raised))
        json.number("right", Int64(correct))
        json.ratio("precision", precision)
        json.ratio("baseline", baseline)
        json.verdict("better_than_baseline", isBetterThanBaseline)
        json.number("warned_leavers", Int64(warnedLeavers))
        json.ratio("recall", recall)
        json.ratio("repeat_buyer_recall", repeatBuyerRecall)
        json.ratio("early_recall", earlyRecall)
    }

    fileprivate func row(_ name: String, _ gaps: [ShopHistory.Gap]) -> String {
        let cells =
            [name, "\(raised)", "\(correct)"] + [precision, baseline, recall, earlyRecall].map(ReportText.percent)
        return cells.joined(separator: "\t") + ReportText.estimateLabel(gaps)
    }
}

extension JSONWriter {
    fileprivate func verdict(_ key: String, _ value: Bool?) { raw(key, (value?.description ?? "null").utf8) }
}
