// Renders the backtest report and the suggested-segmentation report as JSON or text. Both train on the orders up to a
// cutoff day, called the cut. They are then checked against the period that follows, called the horizon.
import Analysis
import Model

package enum HistoricalReport: String, Sendable {
    case backtest, suggest

    /// Computes the report. In the text format, each line is a paragraph, and table cells are separated by tabs.
    package func render(
        _ history: ShopHistory, cut: Int64?, horizon: Int64?, asJSON: Bool
    ) throws(TextFailure) -> [UInt8] {
        let split = try TimeSplit(history, cut: cut, horizon: horizon)
        let content: any HistoricalReportContent =
            self == .backtest ? Backtest(history, split) : Suggestions(history, split)
        return asJSON ? json(content, history) : Array((lines(content, history).joined(separator: "\n") + "\n").utf8)
    }

    private func json(_ content: any HistoricalReportContent, _ history: ShopHistory) -> [UInt8] {
        let (json, split) = (JSONWriter(), content.split)
        json.object {
            json.string("source", history.isFromState ? "state" : "files")
            json.string("first_day", CivilTime.text(day: split.firstDay))
            json.string("last_day", CivilTime.text(day: split.lastDay))
            json.string("cut", CivilTime.text(day: split.cut))
            json.number("horizon", split.horizon)
            json.number("customers", Int64(content.customers))
            json.ratio("sampled_share", history.sampledShare)
            json.gaps(content.gaps)
            content.write(to: json)
        }
        return json.out.array
    }

    private func lines(_ content: any HistoricalReportContent, _ history: ShopHistory) -> [String] {
        let split = content.split
        if content.customers == 0 {
            return [
                "There is nothing to test yet: the orders cover \(max(0, split.lastDay - split.firstDay).counted("day")), and no order was placed at least \(split.horizon.counted("day")) before the end of the data. Wait for more orders, or choose a shorter horizon."
            ]
        }
        let sample =
            history.sampledShare < 1 ? " (sampling rate: \(ReportText.percent(history.sampledShare)))" : ""
        let heading =
            "Cut: \(CivilTime.text(day: split.cut)). Horizon: \(split.horizon.counted("day")), to \(CivilTime.text(day: split.cut + split.horizon)). Customers with an order by the cut: \(content.customers)\(sample)."
        let notes = [ShopHistory.Gap.clicks, .portraits, .refundDates, .rolledUpOrders].filter(content.allGaps.contains)
            .map(\.note)
        let footer =
            notes.isEmpty ? [] : ["", (notes + ["For exact results, use event files."]).joined(separator: " ")]
        return [heading, ""] + content.lines + footer
    }
}

protocol HistoricalReportContent {
    var split: TimeSplit { get }
    var customers: Int { get }
    /// The gaps in the history: the data that the main results need but the daemon's stored state does not have.
    var gaps: [ShopHistory.Gap] { get }
    /// Like `gaps`, but for every result in the report.
    var allGaps: [ShopHistory.Gap] { get }
    var lines: [String] { get }
    func write(to json: JSONWriter)
}

enum ReportText {
    /// Formats a measure with three decimal places, or a dash if there is none.
    static func number(_ value: Double?) -> String { value.map { fixed($0, places: 3) } ?? "-" }

    static func percent(_ share: Double?) -> String { share.map { fixed($0 * 100, places: 1) + " %" } ?? "-" }

    /// Returns the suffix that labels a result as an estimate, or an empty string if the result is exact.
    static func estimateLabel(_ gaps: [ShopHistory.Gap]) -> String {
        gaps.isEmpty ? "" : " (estimate: \(gaps.map(\.label).joined(separator: ", ")))"
    }

    /// Formats the customers and the later revenue of each rung, which is one segment of a customer segmentation.
    static func table(_ separation: Separation) -> [String] {
        ["rung\tcustomers\tshare\tlater revenue"]
            + separation.rungs.map {
                "\($0.name)\t\($0.customers)\t\(percent($0.customerShare))\t\(percent($0.revenueShare))"
            }
    }

    static let separationNote =
        "Separation is 0 if the rungs do not predict later revenue at all, and 1 if they predict it perfectly."

    private static func fixed(_ value: Double, places: Int) -> String {
        let scaled = (0..<places).reduce(value) { value, _ in value * 10 }
        return Decimal(coefficient: Int64(scaled.rounded()), scale: places).text
    }
}

extension ShopHistory.Gap {
    fileprivate var label: String {
        switch self {
        case .clicks: "past clicks"
        case .portraits: "portraits"
        case .refundDates: "refund dates"
        case .rolledUpOrders: "rolled-up orders"
        }
    }

    fileprivate var note: String {
        switch self {
        case .clicks: "The state does not store past clicks, so the rules were evaluated without them."
        case .portraits:
            "The state does not store portrait history, so the rules were evaluated with today's attributes and without actions."
        case .refundDates: "The state does not store refund dates, so each refund was dated to the day of its order."
        case .rolledUpOrders:
            "The state stores only the totals of old orders, so the rules treated those orders as evenly spaced."
        }
    }
}

extension JSONWriter {
    func gaps(_ gaps: [ShopHistory.Gap]) { array("estimated") { for gap in gaps { string(nil, gap.rawValue) } } }

    func separation(_ separation: Separation) {
        ratio("separation", separation.value)
        array("rungs") {
            for rung in separation.rungs {
                object {
                    string("name", rung.name)
                    number("customers", Int64(rung.customers))
                    ratio("customer_share", rung.customerShare)
                    ratio("revenue_share", rung.revenueShare)
                }
            }
        }
    }
}
