// The dashboard's cohort retention report. A cohort is the group of customers whose first order was in the same month.

package struct CohortReport {
    let aggregates: CustomerAggregates

    package init(aggregates: CustomerAggregates) {
        self.aggregates = aggregates
    }

    package func write(to json: JSONWriter) {
        json.array("cohorts") {
            guard aggregates.days.opening <= aggregates.lastWholeDay else { return }
            let opening = CalendarUnit.month.number(of: aggregates.days.opening)
            let last = CalendarUnit.month.number(of: aggregates.lastWholeDay)
            for cohort in max(opening, last - Int64(OrderDays.cohorts) + 1)...last {
                let days = month(cohort).days
                let size = aggregates.days.newCustomers(days)
                json.object {
                    json.string("month", CalendarUnit.month.name(of: cohort))
                    json.number("customers", Int64(size))
                    json.bool("includes_earlier", cohort == opening)
                    json.link(aggregates.narrowed(OrderFilter(firstOrdered: days).link))
                    json.objects("retained", cohort + 1..<last + 1) { write($0, of: cohort, size, to: json) }
                }
            }
        }
    }

    private func month(_ number: Int64) -> Period {
        Period(.month, number: number, lastWholeDay: aggregates.lastWholeDay)
    }

    /// Writes how many of a cohort's `size` customers ordered in a later month.
    private func write(_ later: Int64, of cohort: Int64, _ size: Int, to json: JSONWriter) {
        let period = month(later)
        let customers = aggregates.days.returningCustomers(of: cohort, in: period.days)
        json.string("month", CalendarUnit.month.name(of: later))
        json.number("customers", customers.map { Int64($0) })
        json.ratio("share", customers, of: size)
        json.bool("complete", period.isComplete)
        let link = OrderFilter(ordered: period.days, firstOrdered: month(cohort).days).link
        json.link(customers == nil ? nil : aggregates.narrowed(link))
    }
}
