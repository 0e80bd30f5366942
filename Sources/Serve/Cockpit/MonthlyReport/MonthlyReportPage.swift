// Lays the monthly report out as one HTML page that needs no script and no other file.
import History
import Model
import Rules

struct MonthlyReportPage {
    let report: MonthlyReport
    let accuracy: WarningAccuracy?
    let campaigns: CampaignsSection
    let findings: [RuleFinding]
    let words: ReportWording

    /// The style sheet. It uses neither CSS variables nor grids, because mail programs do not support them.
    private static let style: Markup = """
        @page { size: A4; margin: 15mm }
        body { margin: 0; background: #fff; color: #1c2430 }
        .page { max-width: 720px; margin: 0 auto; padding: 24px 16px; overflow-wrap: break-word;
          font: 14px/1.5 system-ui, "Segoe UI", "PingFang SC", "Microsoft YaHei", "Noto Sans CJK SC", sans-serif }
        h1 { font-size: 24px; line-height: 1.25; margin: 0 }
        h2 { font-size: 17px; margin: 26px 0 8px; break-after: avoid }
        h3 { font-size: 14px; margin: 14px 0 2px; break-after: avoid }
        p, ul { margin: 6px 0 }
        ul { padding-left: 20px }
        li { margin: 3px 0; break-inside: avoid }
        .summary { margin-top: 16px; padding: 6px 12px; border-left: 4px solid #1f5fbf; background: #f2f6fc; font-size: 15px }
        .caution { padding: 6px 12px; border: 1px solid #b36b00; color: #7a4a00 }
        .note, .terms, small { color: #56606d; font-size: 12px }
        .good { color: #13713d }
        .bad { color: #b3261e }
        .wide { overflow-x: auto }
        table { width: 100%; border-collapse: collapse; font-variant-numeric: tabular-nums }
        th, td { padding: 5px 0 5px 12px; border-bottom: 1px solid #dde2e8; text-align: right; font-weight: normal }
        td { white-space: nowrap }
        th:first-child { padding-left: 0; text-align: left }
        thead th { color: #56606d; font-size: 12px; vertical-align: bottom; border-bottom-color: #9aa3af }
        td svg { vertical-align: middle }
        .chart { display: block; width: 100%; margin-top: 8px }
        .bar { display: inline-block; margin-right: 6px; border-top: 9px solid #7fa3d8 }
        tr, .block { break-inside: avoid }
        @media print { .page { max-width: none; padding: 0; font-size: 13px } .wide { overflow: visible } }
        """

    var days: DayRange { report.period.days }

    var html: String {
        let heading = words.pick("Monthly report", "月报")
        let sections: [Markup] = [
            .section(words.pick("Revenue", "收入"), revenue), .section(words.pick("Key metrics", "关键指标"), metrics),
            .section(words.pick("Tiers and their movement", "分层与变动"), report.ladders.map(ladder)),
            .section(words.pick("How accurate the warnings were", "预警的准确率"), warnings),
            .section(words.pick("Campaigns", "营销活动"), campaigns.content),
            .section(words.pick("Rules to review", "需要检查的规则"), review),
            .section(words.pick("About these figures", "指标说明"), definitions),
        ]
        let page: Markup = """
            <!doctype html>
            <html lang="\(words.language.rawValue)">
            <head>
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
            <title>\(heading) \(report.name)</title>
            <style>
            \(MonthlyReportPage.style)
            </style>
            </head>
            <body><div class="page" role="main">
            <h1>\(heading)\(words.pick(": ", "："))\(words.month(of: days.lowerBound))</h1>
            \(Markup.note(subtitle))\(cautions)<div class="summary">\(Markup.list(summary.map(Markup.text)))</div>
            \(sections)</div></body>
            </html>

            """
        return page.html
    }

    private var subtitle: String {
        let (today, zone) = (words.date(report.aggregates.today), report.aggregates.rules.zone.name)
        return words.pick(
            "Made by rfmd from the data as of \(today). Amounts are in \(words.currency), and days in the time zone \(zone).",
            "rfmd 根据截至 \(today)的数据生成。金额单位为 \(words.currency)，时区为 \(zone)。")
    }

    private var cautions: [Markup] {
        var texts: [String] = []
        if report.isProvisional {
            texts.append(
                words.pick(
                    "The cockpit is still loading its data, so these figures may be incomplete.",
                    "驾驶舱仍在加载数据，这些数字可能不完整。"))
        }
        if !report.period.isComplete {
            let last = words.date(days.upperBound)
            texts.append(
                words.pick(
                    "This month is unfinished. It is counted up to \(last), and other months for as many days.",
                    "本月尚未结束，统计到 \(last)；其他月份也只取相同的天数。"))
        }
        let opening = report.aggregates.days.opening
        if days.lowerBound < opening && opening <= days.upperBound {
            let first = words.date(opening)
            texts.append(
                words.pick(
                    "The orders begin on \(first), so they cover only part of this month.", "订单从 \(first)开始，只覆盖本月的一部分。")
            )
        }
        return texts.map { "<p class=\"caution\">\($0)</p>\n" }
    }

    // MARK: Revenue and key metrics

    private var revenue: [Markup] {
        let months = report.months.drop { report.value(.revenue, in: $0) == nil }
        var content: [Markup] = []
        if let total = report.value(.revenue, in: days), total > 0, let new = report.newRevenue.map({ Double($0) }) {
            let (amount, share) = (words.money(new), words.percent(new / total))
            let text = words.pick(
                "New customers brought \(amount), which is \(share) of the month’s revenue.",
                "新客户带来 \(amount)，占本月收入的 \(share)。")
            content.append("<p>\(text)</p>\n")
        }
        guard months.count > 1 else { return content }
        let bars = months.map { month in
            let (value, date) = (report.value(.revenue, in: month), CivilTime.date(ofDay: month.lowerBound))
            return ReportCharts.Bar(
                value: value, valueLabel: value.map(words.shortAmount) ?? "",
                label: words.shortMonth(of: month.lowerBound),
                year: date.month == 1 || month == months.first ? String(date.year) : nil)
        }
        return content + [ReportCharts.bars(bars, title: words.pick("Revenue by month", "每月收入"))]
    }

    /// The metrics whose value in the report's month is known.
    var knownMetrics: [MonthlyReport.Metric] {
        MonthlyReport.Metric.allCases.filter { report.value($0, in: days) != nil }
    }

    func format(_ metric: MonthlyReport.Metric, _ value: Double) -> String {
        metric.isRate ? words.percent(value) : metric == .revenue ? words.amount(value) : words.count(Int64(value))
    }

    private var metrics: [Markup] {
        let columns = [days, report.previous, report.yearBefore]
        let trends = knownMetrics.map { metric in
            ReportCharts.sparkline(report.months.map { report.value(metric, in: $0) })
        }
        let noTrend: Markup? = trends.contains { $0 != nil } ? "" : nil
        let rows = zip(knownMetrics, trends).map { metric, trend -> [Markup?] in
            [Markup.text(name(of: metric))] + columns.map { cell(metric, in: $0) } + [trend ?? noTrend]
        }
        if rows.isEmpty { return [] }
        let headings = [words.pick("Metric", "指标")] + columns.map { words.month(of: $0.lowerBound) }
        var content = [Markup.table(headings + [words.pick("13 months", "近 13 个月")], rows)]
        if rows.contains(where: { $0[2] != nil || $0[3] != nil }) {
            content.append(
                .note(words.pick("Brackets show the change from that month to this one.", "括号内是本月相对该月的变化。")))
        }
        return ["<div class=\"block\">\(content)</div>\n"]
    }

    private func cell(_ metric: MonthlyReport.Metric, in month: DayRange) -> Markup? {
        guard let value = report.value(metric, in: month), let now = report.value(metric, in: days) else { return nil }
        let (text, marker) = (format(metric, value), mark(metric == .churnRate ? report.origin(of: month) : .recorded))
        if month == days { return "<b>\(text)</b>\(marker)" }
        guard metric.isRate || value > 0 else { return "\(text)\(marker)" }
        let difference = metric.isRate ? now - value : now / value - 1
        let change = metric.isRate ? words.points(difference) : words.percent(difference, isSigned: true)
        let tone: Markup = abs(difference) < 0.0005 ? "" : (difference > 0) == (metric != .churnRate) ? "good" : "bad"
        return "\(text)\(marker) <small class=\"\(tone)\">(\(change))</small>"
    }

    private func mark(_ origin: MonthlyReport.Origin) -> Markup {
        switch origin {
        case .recorded: ""
        case .reconstructed: "<sup>†</sup>"
        case .estimated: "<sup>‡</sup>"
        }
    }

    // MARK: Tiers

    private func ladder(_ ladder: MonthlyReport.Ladder) -> Markup {
        let (source, total) = (ladder.source, ladder.counts.values.reduce(0, +))
        let rows = source.ranking.map { index -> [Markup?] in
            let name = source.rungs[index].name
            let count = ladder.counts[name] ?? 0
            let share = Double(count) / Double(max(1, total))
            let columnTexts: [String?] = [
                words.count(count), ladder.countsAtStart.map { words.count(count - ($0[name] ?? 0), isSigned: true) },
                ladder.moves.map { words.count($0.arrivals(at: name)) },
                ladder.moves.map { words.count($0.departures(from: name)) },
                ladder.revenue[index].map { words.amount(Double($0)) },
            ]
            let bar: Markup = "\(ReportCharts.shareBar(share))\(words.percent(share))"
            return [Markup.text(words.rung(name, of: source.name)), bar] + columnTexts.map { $0.map(Markup.text) }
        }
        let headings = [
            words.ladder(source.name), words.pick("Share", "占比"),
            words.pick("Customers on \(words.date(ladder.day))", "\(words.date(ladder.day))的客户"),
            words.pick("Change", "增减"), words.pick("Entered", "进入"), words.pick("Left", "离开"),
            words.pick("Revenue", "收入"),
        ]
        let largest = (ladder.moves?.largestFirst ?? []).compactMap { move, count in
            move.from.map { from in
                "\(words.rung(from, of: source.name)) → \(words.rung(move.to, of: source.name)) \(words.count(count))"
            }
        }
        let moves = words.pick("Largest moves: ", "主要变动：") + largest.prefix(4).joined(separator: words.pick("; ", "；"))
        let content = [Markup.table(headings, rows)] + (largest.isEmpty ? [] : [.note(moves)])
        let marker = mark(report.origin(of: days))
        return "<div class=\"block\"><h3>\(words.ladder(source.name))\(marker)</h3>\n\(content)</div>\n"
    }

    // MARK: Warnings and rules

    private var warnings: [Markup] {
        guard let accuracy, !accuracy.warnings.isEmpty else { return [] }
        let rows = accuracy.warnings.map { warning -> [Markup?] in
            let marker = mark(warning.isEstimate ? .estimated : .recorded)
            let precision: Markup =
                "\(ReportCharts.shareBar(warning.precision))<b>\(words.percent(warning.precision))</b>\(marker)"
            return [
                .text(words.warning(warning.name)), .text(words.count(warning.raised)),
                .text(words.count(warning.right)), precision,
            ]
        }
        let headings = [
            words.pick("Warning", "预警"), words.pick("Raised", "触发"), words.pick("Right", "应验"),
            words.pick("Accuracy", "准确率"),
        ]
        let (first, last) = (words.date(accuracy.days.lowerBound), words.date(accuracy.days.upperBound))
        let (horizon, chance) = (Int(accuracy.horizon), words.percent(accuracy.chance))
        let whyLater = words.pick(
            "There is too little history before this month to check its warnings, so a later period is shown.",
            "本月之前的历史数据太少，无法检验本月的预警，所以这里显示的是之后的时段。")
        let note = words.sentences([
            accuracy.days.lowerBound > days.upperBound ? whyLater : nil,
            words.pick(
                "A warning was right if no order followed within \(horizon.counted("day")), so recent ones cannot be judged yet. These figures replay today’s rules from \(first) to \(last). A warning for a buyer picked at random would have been right in \(chance) of cases.",
                "预警后 \(horizon) 天内没有下单即为应验，所以最近的预警还无法评判。这里用现行规则重放了 \(first)至 \(last)的数据。如果随机挑选下过单的客户发出预警，准确率是 \(chance)。"
            ), accuracy.isSample ? words.pick("They cover a sample of the customers.", "数据来自部分客户的抽样。") : nil,
        ])
        return ["<div class=\"block\">\(Markup.table(headings, rows))\(Markup.note(note))</div>\n"]
    }

    private var review: [Markup] {
        if !findings.isEmpty { return [.list(findings.map { .text(text(of: $0)) })] }
        return ["<p>\(words.pick("The checks found no rule that needs review.", "检查没有发现需要调整的规则。"))</p>\n"]
    }
}
