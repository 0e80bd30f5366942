// Describes two customers side by side, and the customer that would result from merging them.
import TextIO

package struct MergePreview {
    package struct Side {
        package var id: [UInt8]
        /// The number of ids, including former ones.
        package var idCount: Int
        package var lookup: LiveCustomer.Lookup

        package init(id: [UInt8], idCount: Int, lookup: LiveCustomer.Lookup) {
            self.id = id
            self.idCount = idCount
            self.lookup = lookup
        }

        var customer: LiveCustomer? { if case .found(let customer) = lookup { customer } else { nil } }
    }

    package var old: Side
    package var new: Side
    /// The names of the ladders (segmentations). The preview shows each customer's rung (segment) on each of them.
    package var ladders: [String]

    package init(old: Side, new: Side, ladders: [String]) {
        self.old = old
        self.new = new
        self.ladders = ladders
    }

    package var text: String {
        var rows = [
            ["", "old", "new", "after the merge"],
            ["id", IDText.word(old.id), IDText.word(new.id), IDText.word(new.id)],
            ["ids", String(old.idCount), String(new.idCount), String(old.idCount + new.idCount)],
        ]
        var notes: [String] = []
        var isKnown = true
        for side in [old, new] {
            switch side.lookup {
            case .found: break
            case .visitor: notes.append("\(IDText.word(side.id)) is an anonymous visitor.")
            case .absent(let similar):
                let hint = similar.map { " Did you mean \(IDText.word($0.utf8))?" } ?? ""
                notes.append("No customer has the id \(IDText.word(side.id)).\(hint)")
            case .unknown(let reason):
                if isKnown { notes.append("Orders, spend, rungs and consents are not shown: \(reason).") }
                isKnown = false
            }
        }
        if isKnown {
            rows += customerRows
            notes.append("An order that appears under both customers counts only once.")
        }
        notes.append(
            "Later events for \(IDText.word(old.id)) are attributed to \(IDText.word(new.id)). Undoing a merge needs a recount."
        )
        return (TextTable.lines(rows) + [""] + notes).map { "\($0)\n" }.joined()
    }

    private var customerRows: [[String]] {
        let customers = [old.customer, new.customer]
        var rows: [[String]] = []
        for (label, key) in [("orders", "orders_total"), ("spend", "spend_total")] {
            let values: [String] = customers.map { $0?.facts[key] ?? "0" }
            rows.append([label, values[0], values[1], MergePreview.sum(values[0], values[1])])
        }
        for ladder in ladders {
            let rungs: [String] = customers.map { $0?.facts[ladder] ?? "-" }
            rows.append([ladder, rungs[0], rungs[1], "re-evaluated"])
        }
        let consents: [[String: Bool]] = customers.map { $0?.consents ?? [:] }
        for name in Set(consents[0].keys).union(consents[1].keys).sorted() {
            let answers: [Bool?] = [consents[0][name], consents[1][name]]
            let words = (answers + [!answers.contains(false)]).map(MergePreview.word)
            rows.append(["consent \(name)"] + words)
        }
        return rows
    }

    private static func word(_ consent: Bool?) -> String { consent.map { $0 ? "opted in" : "opted out" } ?? "-" }

    /// Adds two decimal numbers exactly. Each must either be 0 or have as many decimal places as the currency.
    private static func sum(_ one: String, _ other: String) -> String {
        let places = [one, other].map { $0.drop { $0 != "." }.dropFirst().count }.max() ?? 0
        let total = [one, other].reduce(Int128(0)) { $0 + (Int128($1.filter { $0 != "." }) ?? 0) }
        if places == 0 { return String(total) }
        let digits = String(total.magnitude)
        let padded = String(repeating: "0", count: max(0, places + 1 - digits.count)) + digits
        return "\(total < 0 ? "-" : "")\(padded.dropLast(places)).\(padded.suffix(places))"
    }
}
