// The campaigns section of the monthly report. Results are cumulative from a campaign's start until today, because a
// single month of a campaign has no valid confidence interval of its own.
import Analysis
import Model
import Reporting

package struct CampaignsSection {
    private let results: [CampaignResult]
    private let zone: ZoneTable
    private let words: ReportWording

    /// Creates a section for the campaigns that were running or awaiting results at any time during `days`.
    package init(_ campaigns: [Campaign], in days: DayRange, _ zone: ZoneTable, _ words: ReportWording) {
        (self.zone, self.words) = (zone, words)
        let (after, until) = zone.bounds(of: days)
        results = campaigns.filter { campaign in
            guard let first = campaign.firstEntryAt, let last = campaign.lastEntryAt else { return false }
            return first <= until && last + campaign.window + Campaign.measuringDelay > after
        }.map { CampaignResult($0) }
    }

    var summary: String? {
        func sentence(
            _ verdict: CampaignResult.Verdict, _ english: String, _ chinese: String,
            _ outlook: CampaignResult.Outlook? = nil
        ) -> String? {
            let names = results.filter { $0.verdict == verdict && $0.outlook == outlook }
                .map { "“\($0.campaign.name)”\(phase(of: $0))" }
            if names.isEmpty { return nil }
            return words.pick(
                "\(english): \(names.joined(separator: ", ")).", "\(chinese)：\(names.joined(separator: "、"))。")
        }
        let text = words.sentences([
            sentence(.pays, "Profitable campaigns", "有收益的活动"), sentence(.costs, "Loss-making campaigns", "亏损的活动"),
            sentence(.broken, "Campaigns that cannot be evaluated", "异常的活动"),
            sentence(.tooEarly, "Too early to judge", "尚无结论的活动"),
            sentence(.tooEarly, "No useful effect", "没有实际效果的活动", .noUsefulEffect),
            sentence(.tooEarly, "Inconclusive", "难以判断的活动", .inconclusive),
        ])
        return text.isEmpty ? nil : text
    }

    var content: [Markup] { results.map(block) }

    var definitions: [(String, String)] {
        if results.isEmpty { return [] }
        let text = words.pick(
            "Results are cumulative from the start of each campaign to today. The holdout is a control group that was not contacted. Extra profit is the margin earned on the additional revenue from contacted customers, compared with the holdout, minus costs. The range below it contains the true value with 95% confidence. A campaign counts as profitable only if the entire range is above zero for at least one variant. ROI is extra profit divided by costs.",
            "结果从活动开始累计到今天。对照组是没有被触达的客户。增量利润是触达组比对照组多消费部分的毛利，再减去成本。其区间有 95% 的把握包含真实值，整个区间高于零才算有收益。ROI 是增量利润除以成本。")
        return [(words.pick("Campaigns", "营销活动"), text)]
    }

    /// Returns a suffix with the phase's start date if the report includes several phases of the same campaign, and an
    /// empty string otherwise. A phase is a period of an automated campaign that is measured separately.
    private func phase(of result: CampaignResult) -> String {
        guard results.count(where: { $0.campaign.name == result.campaign.name }) > 1,
            let start = result.campaign.firstEntryAt.map({ words.date(zone.day(of: $0)) })
        else { return "" }
        return words.pick(" (started \(start))", "（\(start)起）")
    }

    private func label(_ verdict: CampaignResult.Verdict?, _ outlook: CampaignResult.Outlook?) -> Markup {
        switch verdict {
        case .pays: "<span class=\"good\">\(words.pick("profitable", "有收益"))</span>"
        case .costs: "<span class=\"bad\">\(words.pick("loss-making", "亏损"))</span>"
        case .broken: "<span class=\"bad\">\(words.pick("cannot be evaluated", "异常"))</span>"
        case .tooEarly where outlook == .noUsefulEffect: .text(words.pick("no useful effect", "没有实际效果"))
        case .tooEarly where outlook == .inconclusive: .text(words.pick("inconclusive", "难以判断"))
        case .tooEarly: .text(words.pick("too early to judge", "尚无结论"))
        case nil: .text(words.pick("before-and-after comparison only, not proof of an effect", "前后对比，并非效果"))
        }
    }

    private func block(_ result: CampaignResult) -> Markup {
        let hasHoldout = result.comparison == .holdout
        let baseline = hasHoldout ? words.pick("Holdout", "对照组") : words.pick("Before", "活动前")
        var rows = [cells(baseline, result.baseline) + [nil, nil, nil]]
        for arm in result.arms {
            let name = result.arms.count == 1 ? words.pick("Contacted", "触达组") : arm.group.name
            let hasValidComparison = hasHoldout && arm.verdict != .broken
            let profit: Markup? = hasValidComparison ? self.profit(arm) : nil
            let isProven = arm.verdict == .pays || arm.verdict == .costs
            let roi: Markup? = isProven ? arm.roi.map { .text(words.percent($0)) } : nil
            let verdict: Markup? = hasHoldout && result.arms.count > 1 ? label(arm.verdict, arm.outlook) : nil
            rows.append(cells(name, arm.group) + [profit, roi, verdict])
        }
        let headings = [
            words.pick("Group", "分组"), words.pick("Entered", "进入"), words.pick("Measured", "已统计"),
            words.pick("Conversion", "转化率"), words.pick("Revenue per customer", "人均收入"),
            words.pick("Extra profit", "增量利润"), "ROI", words.pick("Verdict", "结论"),
        ]
        let title = result.campaign.name + phase(of: result)
        let heading: Markup = "<h3>\(title)\(words.pick(": ", "："))\(label(result.verdict, result.outlook))</h3>\n"
        return "<div class=\"block\">\(heading)\(Markup.table(headings, rows))\(Markup.note(note(result)))</div>\n"
    }

    private func cells(_ name: String, _ group: CampaignResult.Group) -> [Markup?] {
        let texts: [String?] = [
            name, group.counts.map { words.count($0.entered) }, words.count(group.sums.customers),
            group.conversion.map { words.percent($0) }, group.revenuePerCustomer.map { words.amount($0) },
        ]
        return texts.map { $0.map(Markup.text) }
    }

    private func profit(_ arm: CampaignResult.Arm) -> Markup? {
        guard let total = arm.totalProfit.map({ words.amount($0, isSigned: true) }) else { return nil }
        guard let interval = arm.profit?.interval else { return .text(total) }
        let customers = Double(arm.group.sums.customers)
        let low = words.amount(interval.lowerBound * customers, isSigned: true)
        let high = words.amount(interval.upperBound * customers, isSigned: true)
        return "\(total)<br><small>\(low)\(words.pick(" to ", " 至 "))\(high)</small>"
    }

    private func note(_ result: CampaignResult) -> String {
        let campaign = result.campaign
        let (window, margin) = (words.duration(campaign.window), words.percent(campaign.economics.margin))
        let start = campaign.firstEntryAt.map { words.date(zone.day(of: $0)) } ?? ""
        let needed = result.customersNeeded.map { words.count($0) }.map {
            words.pick("Additional customers needed for a verdict: about \($0).", "还需要约 \($0) 位客户才能得出结论。")
        }
        var sentences: [String?] = [
            words.pick(
                "This campaign started on \(start). Each customer’s orders are counted for \(window) after they enter it.",
                "活动从 \(start)开始，统计每位客户进入后 \(window)内的订单。"),
            result.comparison == .holdout
                ? words.pick("Profit assumes a gross margin of \(margin).", "利润按 \(margin) 的毛利率计算。")
                : words.pick(
                    "There was no holdout, so these customers might have ordered anyway.", "没有对照组，这些客户可能本来就会下单。"),
            campaign.economics.spendLimit.map { words.money(Double($0)) }.map {
                words.pick("In these results, each customer’s spend is capped at \($0).", "每位客户的消费最多计入 \($0)。")
            },
            result.outlook.map { words.pageText("explanation.\($0.rawValue)", [:]) } ?? needed,
        ]
        switch result.problem {
        case .sampleRatio:
            sentences.append(
                words.pick(
                    "The group sizes do not match the planned split, so the groups cannot be compared.",
                    "各组的人数与计划不符，无法比较。"))
        case .notDelivered:
            sentences.append(
                words.pick("For at least one variant, almost no messages were delivered.", "有方案的消息几乎都没有送达。"))
        case .unknownCosts:
            sentences.append(
                words.pick("This campaign’s costs are missing from the cockpit’s configuration.", "驾驶舱的配置中没有它的成本。"))
        case nil: break
        }
        return words.sentences(sentences)
    }
}
