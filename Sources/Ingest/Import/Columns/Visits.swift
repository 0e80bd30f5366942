// Who bought on which day, by the rows of a sample: what a column of order numbers has to agree with.

struct Visits {
    /// What the values of a column do to the rows.
    struct Grouping {
        /// Those with a value.
        var rows = 0
        /// Rows with the value of an earlier one, and with its customer and day.
        var together = 0
        /// Those with another customer, or another day.
        var apart = 0
        /// Of these, those with another customer.
        var ofOthers = 0
        /// A customer's further rows of one day that have a new value.
        var split = 0
        /// A customer who comes on another day has the value that he had, or a new one.
        var (kept, changed) = (0, 0)

        /// Hardly a row speaks against it: an item may be added to an order on another day.
        var isSound: Bool { apart * 6 <= rows }
        /// Most rows do.
        var isScattered: Bool { apart * 2 > rows }
        /// It is the same on rows of one visit, more often than by chance, and hardly ever on others.
        var holdsVisits: Bool { together > min(split, 1) && apart * 20 <= together && kept * 20 <= changed }
        /// As his telephone is.
        var isOfCustomers: Bool { kept >= 2 && kept * 4 > changed }
    }

    private struct Visit {
        var cells: [String]
        /// Empty if the row names nobody.
        var customer: String
        var day: Int64?
    }

    private let visits: [Visit]

    init(_ table: Table, _ columns: Columns) {
        let (days, amounts) = (table.parsed.days(columns.times[0]), table.parsed.numbers(columns.amounts[0]))
        // What goes back has the number of its sale, and another day.
        visits = table.sample.indices.filter { amounts[$0] ?? 0 >= 0 }.map { row in
            let cells = table.sample[row]
            let customer = columns.customers.lazy.compactMap { CustomerText.identifier(cells[$0]) }.first
            return Visit(cells: cells, customer: customer?.lowercased() ?? "", day: days[row])
        }
    }

    func grouped(by column: Int) -> Grouping {
        var grouping = Grouping()
        var (byValue, byCustomer): ([String: Visit], [String: Visit]) = ([:], [:])
        for visit in visits where !visit.cells[column].isEmpty {
            grouping.rows += 1
            if let before = byValue.updateValue(visit, forKey: visit.cells[column]) {
                if !visit.customer.isEmpty && !before.customer.isEmpty && visit.customer != before.customer {
                    (grouping.apart, grouping.ofOthers) = (grouping.apart + 1, grouping.ofOthers + 1)
                } else if visit.day != nil && before.day != nil && visit.day != before.day {
                    grouping.apart += 1
                } else {
                    grouping.together += 1
                }
            }
            guard !visit.customer.isEmpty, visit.day != nil,
                let before = byCustomer.updateValue(visit, forKey: visit.customer)
            else { continue }
            switch (before.day == visit.day, before.cells[column] == visit.cells[column]) {
            case (true, true): break
            case (true, false): grouping.split += 1
            case (false, true): grouping.kept += 1
            case (false, false): grouping.changed += 1
            }
        }
        return grouping
    }
}
