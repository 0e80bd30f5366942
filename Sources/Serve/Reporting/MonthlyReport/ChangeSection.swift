// The monthly report's opening sentence and its section on the change in revenue, in the words of the overview.
import Model

struct ChangeSection {
    private let change: RevenueChange
    private let words: ReportWording

    /// Returns nil if nothing changed beyond the usual noise.
    init?(_ change: RevenueChange?, _ words: ReportWording) {
        guard let change, change.isReal || !change.causes.isEmpty else { return nil }
        (self.change, self.words) = (change, words)
    }

    var headline: String {
        let (fell, stop) = (change.total.difference < 0, words.pick(".", "。"))
        let size = words.percent(abs(Double(change.total.difference)) / Double(change.total.before.revenue))
        let total = change.isReal ? words.pageText(fell ? "shift.fell" : "shift.rose", ["x": size]) : ""
        guard let first = change.causes.first else { return total + stop }
        let way = first.fell ? "fell" : "rose"
        let key = !change.isReal ? "shift.only.\(way)" : first.fell == fell ? "shift.especially" : "shift.but.\(way)"
        let causes = change.leadingCauses.map(name).joined(separator: words.pageText("shift.and"))
        return total + words.pageText(key, ["causes": causes]) + stop
    }

    /// Returns the section. If the cockpit's URL is known, each cause links to its customers.
    func content(cockpitURL: String?) -> [Markup] {
        func table(_ key: String, _ parts: [(name: String, change: Int128)]) -> Markup {
            let rows = parts.map { name, change -> [Markup?] in
                [.text(words.pageText("shift.\(name)")), .text(words.amount(Double(change), isSigned: true))]
            }
            return .table([words.pageText(key), words.pageText("change")], rows)
        }
        let causes = change.causes.map { cause -> [Markup?] in
            let values = [cause.before, cause.now].map {
                cause.measure == .revenue ? words.amount(Double($0)) : words.count($0)
            }
            let link: Markup? = cockpitURL.map { "<a href=\"\(address(of: cause, at: $0))\">\(name(cause))</a>" }
            return [link ?? .text(name(cause))] + values.map(Markup.text)
        }
        let headings = [
            words.pageText("shift.where"), words.pick("Previous month", "上月"), words.pick("This month", "本月"),
        ]
        var content = causes.isEmpty ? [] : [Markup.table(headings, causes)]
        if change.causes.contains(where: { $0.measure == .orders }) {
            content.append(.note(words.pageText("shift.no.amounts")))
        }
        return content + [
            table("shift.who", change.kinds.map { ($0.kind.rawValue, $0.change.difference) }),
            table("shift.how", [("orders", change.fromOrders), ("size", change.fromOrderSize)]),
            .note(words.pageText("shift.kinds")),
        ]
    }

    /// Returns the address of the Customers view, which calls the API's `where` parameter `rule`.
    private func address(of cause: RevenueChange.Cause, at url: String) -> String {
        let query = cause.link.map { "\($0.name == "where" ? "rule" : $0.name)=\($0.value.percentEncoded)" }
        let base = url.prefix { $0 != "#" && $0 != "?" }
        return "\(base)\(base.hasSuffix("/") ? "" : "/")#/customers?\(query.joined(separator: "&"))"
    }

    private func name(_ cause: RevenueChange.Cause) -> String {
        let size =
            cause.before > 0
            ? words.percent(Double(cause.now) / Double(cause.before) - 1, isSigned: true)
            : words.pageText("shift.from.nothing")
        let values = ["field": words.field(cause.field).lowercased(), "x": size]
        return cause.value + words.pageText("shift.cause.\(cause.measure.rawValue)", values)
    }
}
