// The monthly report's opening sentence and its section on the change in revenue, in the words of the overview.
import Model

struct ChangeSection {
    private let change: RevenueChange
    private let words: ReportWording

    /// Returns nil if nothing changed beyond the usual noise, or if the selection may explain the change.
    init?(_ change: RevenueChange?, _ words: ReportWording) {
        guard let change, !change.headline.isEmpty else { return nil }
        (self.change, self.words) = (change, words)
    }

    var headline: String {
        let clauses = change.headline.map { clause in
            func list(_ causes: [RevenueChange.Cause]) -> String {
                causes.map { clause.from.isEmpty ? phrase($0) : $0.value }.joined(
                    separator: words.pageText("shift.and"))
            }
            let values = [
                "what": words.pageText("shift.subject.\(change.subject)"), "x": words.percent(abs(change.growth)),
                "causes": list(clause.causes), "from": list(clause.from),
                "field": clause.from.first.map { words.field($0.field).lowercased() } ?? "",
            ]
            return words.pageText("shift.\(clause.phrase)", values)
        }
        return clauses.joined() + words.pick(".", "。")
    }

    /// Returns the section. If the cockpit's URL is known, each cause and each part of the split links to its customers.
    func content(cockpitURL: String?) -> [Markup] {
        func linked(_ text: String, _ link: Link) -> Markup {
            cockpitURL.map { "<a href=\"\(address(of: link, at: $0))\">\(text)</a>" } ?? .text(text)
        }
        func signed(_ change: Int128) -> Markup { .text(words.amount(Double(change), isSigned: true)) }
        let listed = change.causes + change.counterparts
        let causes = listed.map { cause -> [Markup?] in
            let values = [cause.before, cause.now].map {
                cause.measure == .revenue ? words.amount(Double($0)) : words.count($0)
            }
            let note: Markup = cause.isSwitch ? " <small>\(words.pageText("shift.same.customers"))</small>" : ""
            return ["\(linked(name(cause, field: words.field(cause.field)), cause.link))\(note)"]
                + values.map(Markup.text)
        }
        let split = change.split.map { part, change, link -> [Markup?] in
            [
                linked(words.pageText("shift.\(part.rawValue)"), link), .text(words.count(change.customers)),
                signed(change.difference),
            ]
        }
        let sizes = ["orders": change.fromOrders, "size": change.fromOrderSize].mapValues {
            words.amount(Double($0), isSigned: true)
        }
        let headings = [
            words.pageText("shift.where"), words.pick("Previous month", "上月"), words.pick("This month", "本月"),
        ]
        let notes = [
            change.periods.differsInLength ? "shift.lengths" : nil, "shift.kinds",
            listed.contains(where: \.isSwitch) ? "shift.same.customers.note" : nil,
            listed.contains { $0.measure == .orders } ? "shift.no.amounts" : nil,
        ]
        return (causes.isEmpty ? [] : [Markup.table(headings, causes)]) + [
            .table(["shift.who", "people", "change"].map { words.pageText($0) }, split),
            .note(words.sentences([words.pageText("shift.how", sizes)] + notes.map { $0.map { words.pageText($0) } })),
        ]
    }

    /// Returns the address of the Customers view, which calls the API's `where` parameter `rule`.
    private func address(of link: Link, at url: String) -> String {
        let query = link.map { "\($0.name == "where" ? "rule" : $0.name)=\($0.value.percentEncoded)" }
        let base = url.prefix { $0 != "#" && $0 != "?" }
        return "\(base)\(base.hasSuffix("/") ? "" : "/")#/customers?\(query.joined(separator: "&"))"
    }

    /// Returns the cause's name as it stands within a sentence.
    private func phrase(_ cause: RevenueChange.Cause) -> String {
        words.pageText("shift.named", ["cause": name(cause, field: words.field(cause.field).lowercased())])
    }

    private func name(_ cause: RevenueChange.Cause, field: String) -> String {
        let size = cause.growth.map { words.growth($0, change.periods) } ?? words.pageText("shift.from.nothing")
        return words.pageText(
            "shift.cause.\(cause.measure.rawValue)", ["field": field, "value": cause.value, "x": size])
    }
}
