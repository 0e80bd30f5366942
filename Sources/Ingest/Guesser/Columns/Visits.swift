// Groups the sampled rows of an imported table into visits, each with one customer and one day. A column of order numbers
// must agree with these groups.
import Tables

struct Visits {
    /// Statistics on how well a column's values agree with the visits.
    struct Grouping {
        /// The number of rows that have a value.
        var rows = 0
        /// The number of rows that repeat an earlier row's value, customer and day.
        var matchingRows = 0
        /// The number of rows that repeat an earlier row's value with a different customer or day.
        var conflicting = 0
        /// The number of `conflicting` rows that have a different customer.
        var otherCustomers = 0
        /// The number of rows that have a new value although the customer and day are the same.
        var newValuesWithinVisit = 0
        /// The number of times that a customer returns on another day with the same value and with a new value,
        /// respectively.
        var (laterVisitsWithSameValue, laterVisitsWithNewValue) = (0, 0)

        /// True if few rows conflict. A few conflicts are allowed, because an item can be added to an order on a later
        /// day.
        var isConsistent: Bool { conflicting * 6 <= rows }
        /// True if most rows conflict.
        var isScattered: Bool { conflicting * 2 > rows }
        /// True if the value repeats within a visit more often than by chance, and hardly ever across visits.
        var identifiesVisits: Bool {
            matchingRows > min(newValuesWithinVisit, 1) && conflicting * 20 <= matchingRows
                && laterVisitsWithSameValue * 20 <= laterVisitsWithNewValue
        }
        /// True if the value belongs to the customer, as a phone number does.
        var isPerCustomer: Bool {
            laterVisitsWithSameValue >= 2 && laterVisitsWithSameValue * 4 > laterVisitsWithNewValue
        }
    }

    private struct Visit {
        var cells: [String]
        /// Empty if the row has no customer.
        var customer: String
        var day: Int64?
    }

    private let visits: [Visit]

    init(_ table: Table, _ columns: Columns) {
        let (days, amounts) = (table.parsed.days(columns.times[0]), table.parsed.numbers(columns.amounts[0]))
        // Skip refunds, because a refund has the same number as its sale but a different date.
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
            if let previous = byValue.updateValue(visit, forKey: visit.cells[column]) {
                if !visit.customer.isEmpty && !previous.customer.isEmpty && visit.customer != previous.customer {
                    grouping.conflicting += 1
                    grouping.otherCustomers += 1
                } else if visit.day != nil && previous.day != nil && visit.day != previous.day {
                    grouping.conflicting += 1
                } else {
                    grouping.matchingRows += 1
                }
            }
            guard !visit.customer.isEmpty, visit.day != nil,
                let previous = byCustomer.updateValue(visit, forKey: visit.customer)
            else { continue }
            switch (previous.day == visit.day, previous.cells[column] == visit.cells[column]) {
            case (true, true): break
            case (true, false): grouping.newValuesWithinVisit += 1
            case (false, true): grouping.laterVisitsWithSameValue += 1
            case (false, false): grouping.laterVisitsWithNewValue += 1
            }
        }
        return grouping
    }
}
