// Decides what the first sentence of the overview and of the monthly report says. Both only put it into words.

extension RevenueChange {
    struct Clause {
        /// Names the page's text `shift.PHRASE`.
        let phrase: String
        var causes: [Cause] = []
        /// What the customers left, if they switched.
        var from: [Cause] = []
    }

    /// Names the page's text for the figure that changed.
    var subject: String {
        (periods.differsInLength ? "daily" : "revenue") + (guests?.isPresent == true ? "_without_guests" : "")
    }

    /// Whether little or nothing is left of the change once guests count, as when guests have begun to log in.
    private var isOffsetByGuests: Bool {
        guard let guests, let withGuests = guests.growth, let now = guests.revenue, let before = guests.earlierRevenue
        else { return false }
        let ofGuests = Double(now) - periods.scaled(Double(before))
        let ofCustomers = Double(total.now.revenue) - periods.scaled(Double(total.before.revenue))
        return ofGuests / ofCustomers <= -0.5 && (growth < 0 ? -withGuests : withGuests) < Self.minChange
    }

    /// The clauses of the sentence. There are none if nothing changed beyond the usual noise, or if the selection alone
    /// may explain the change.
    var headline: [Clause] {
        if isWithheld { return [] }
        // A switch adds nothing to the total, so it is named only if nothing else is.
        let real = candidates.filter { !$0.isSwitch }
        let fell = isReal ? total.difference < 0 : real.first?.fell ?? false
        let (way, otherWay) = fell ? ("fell", "rose") : ("rose", "fell")
        // The exception is a switch to or from a value that is named. If one store fell, and some of its customers went
        // to another, the sentence names that other store's rise too.
        let weighed = candidates.filter { !$0.isSwitch || $0.counterparts.contains { real.contains(where: $0.isSame) } }
        let against = Array(weighed.filter { $0.fell != fell }.prefix(1))
        let along = Array(real.filter { $0.fell == fell }.prefix(2 - against.count))
        func clause(_ phrase: String, _ causes: [Cause]) -> [Clause] {
            causes.isEmpty ? [] : [Clause(phrase: phrase, causes: causes)]
        }
        if isReal && isOffsetByGuests { return [Clause(phrase: way), Clause(phrase: "but.guests")] }
        if isReal { return [Clause(phrase: way)] + clause("especially", along) + clause("but.\(otherWay)", against) }
        let named = real.isEmpty ? switchClause : clause("only.\(way)", along) + clause("and.\(otherWay)", against)
        return named.isEmpty ? [] : named + [Clause(phrase: "overall")]
    }

    private var switchClause: [Clause] {
        let switches = candidates.filter { $0.isSwitch && $0.field == candidates[0].field }
        let sides = (switches + switches.flatMap(\.counterparts)).distinct
        func side(fell: Bool) -> [Cause] { Array(sides.filter { $0.fell == fell }.prefix(2)) }
        return sides.isEmpty ? [] : [Clause(phrase: "switched", causes: side(fell: false), from: side(fell: true))]
    }

    var leadingCauses: [Cause] { headline.flatMap { $0.causes + $0.from } }

    /// The values that are not among `causes`, but are the other side of one of them or of the sentence.
    var counterparts: [Cause] {
        Array((causes + leadingCauses + causes.flatMap(\.counterparts)).distinct.dropFirst(causes.count))
    }
}

extension [RevenueChange.Cause] {
    fileprivate var distinct: Self {
        reduce(into: []) { kept, cause in if !kept.contains(where: cause.isSame) { kept.append(cause) } }
    }
}
