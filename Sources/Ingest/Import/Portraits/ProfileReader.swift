// Reads the rows of a customer export as profiles (sets of attributes), and assigns each profile the customer id that
// the imported orders use.
import Guesser
import Model
import Tables

struct ProfileReader {
    private let table: Table
    private let ledger: OrderLedger
    /// The columns with customer numbers, user names, email addresses and telephone numbers, in order of preference.
    private let identifiers: [PortraitSource]
    /// The column that identifies customers in the same way as the orders do, if there is one.
    private var mainIdentifier: PortraitSource?

    /// `buyers` are the ids of the customers in the orders.
    init(_ table: Table, _ ledger: OrderLedger, buyers: Set<String>, _ choices: ImportChoices) throws(Refusal) {
        (self.table, self.ledger) = (table, ledger)
        let standardColumns = StandardColumns(table: table, roles: nil)
        let chosen = choices.columns[.buyer].flatMap { PortraitColumn.source(named: $0, in: table) }
        let number = KnownCustomers.numberColumn(in: table)
        let plain = table.columns.indices.filter {
            table.columns[$0].concepts == .customer && !table.columns[$0].hasUnknownWord
                || table.columns[$0].has(.login) && table.profiles[$0].filledRows > 0
        }
        identifiers =
            ([number].compactMap { $0 } + plain).map(PortraitSource.cell) + standardColumns.sources(of: "email")
            + standardColumns.sources(of: "phone")
        guard let kind = CustomerNames.mostCommonKind(of: buyers) else {
            mainIdentifier = chosen ?? identifiers.first ?? standardColumns.sources(of: "name").first
            return
        }
        var bestCount = -1
        let sources = [chosen].compactMap({ $0 }) + identifiers + standardColumns.sources(of: "name")
        for (source, count) in zip(sources, try knownCustomerCounts(sources)) {
            let ids = Set(
                table.sample.compactMap { row in identifier(source.columns.map { row[$0] }, source) })
            // A column of personal names is a candidate only if the orders contain some of those names. Its format
            // proves nothing, because names fall into the catch-all kind of id.
            let isCandidate = count > 0 || source == chosen || identifiers.contains(source)
            // The customer number column fits if the orders use even one of its numbers. The import has already
            // replaced known addresses with these numbers, but most buyers may be guests, whose ids are of another
            // kind.
            let fits = CustomerNames.mostCommonKind(of: ids) == kind || count > 0 && source.columns[0] == number
            if isCandidate && fits && count > bestCount {
                (mainIdentifier, bestCount) = (source, count)
            }
        }
    }

    /// Returns how many of the orders' customers each source names. They may be anywhere in a long list.
    private func knownCustomerCounts(_ sources: [PortraitSource]) throws(Refusal) -> [Int] {
        var known = sources.map { _ in Set<Int32>() }
        try table.rewind()
        while let row = try table.rows.next() {
            for (index, source) in sources.enumerated() {
                let id = identifier(source.columns.map(row.text), source)
                if let customer = id.flatMap(ledger.index(ofCustomer:)) { known[index].insert(customer) }
            }
        }
        return known.map(\.count)
    }

    /// Returns true if the table would only give addresses to people whom it knows by nothing but those addresses.
    func hasOnlyAddresses(_ columns: [PortraitColumn]) -> Bool {
        let sources = identifiers + [mainIdentifier].compactMap(\.self) + columns.flatMap(\.sources)
        return columns.map(\.name) == ["email"] && Set(sources.flatMap(\.columns)).count == 1
    }

    private func identifier(_ cells: [String], _ source: PortraitSource) -> String? {
        var text = cells.filter { !$0.isEmpty }.joined(separator: " ")
        let isPhone = table.columns[source.columns[0]].has(.phone)
        if text.withUTF8({ TruncationDetector.isScientific(UnsafeRawBufferPointer($0)) }) { return nil }
        return text.withUTF8 { CustomerText.identifier(UnsafeRawBufferPointer($0), isPhone: isPhone) }
    }

    /// Reads all rows and returns the latest time found, ignoring future times. This is a lower bound on the export
    /// time. If `onlyRefusalsAt` is set, nothing but refusals is read, and those without a date get that time.
    func read(
        _ columns: [PortraitColumn], into portraits: ImportedPortraits, _ times: TimeParser, now: Int64,
        onlyRefusalsAt: Int64?
    )
        throws(Refusal) -> Int64?
    {
        let timeColumns = table.columns.indices.filter {
            table.profiles[$0].isTime && !table.columns[$0].has(.dueOrBirthDate)
                && table.columns[$0].hasAny([.created, .signUp, .laterEvent, .order])
        }
        var latest: Int64?
        try table.rewind()
        while let row = try table.rows.next() {
            if row.isBlank || table.isRepeatedHeader(row) || row.isListFooter { continue }
            let refusals = columns.flatMap { $0.readRefusals(row) }
            // A refusal is kept under any id, because its person may become a customer later.
            let refuser = refusals.isEmpty ? nil : customer(row, acceptsAnyID: true)
            if onlyRefusalsAt == nil { portraits.readProfile(row, columns) { refuser ?? customer(row) } }
            if refuser == nil && !refusals.isEmpty { portraits.anonymousRefusals += 1 }
            for refusal in refusals {
                guard let refuser, let time = refusal.time ?? onlyRefusalsAt else { continue }
                portraits.addRefusal(of: refusal.field, by: refuser, at: min(max(time, Limits.earliestTime), now))
            }
            for column in timeColumns {
                guard let time = times.parse(row, column, nil)?.timestamp, time <= now else { continue }
                latest = max(latest ?? time, time)
            }
        }
        return latest
    }

    private func customer(_ row: Row, acceptsAnyID: Bool = false) -> Int32? {
        func id(_ source: PortraitSource) -> String? { identifier(source.columns.map(row.text), source) }
        func known(_ id: String) -> Int32? { ledger.customer(withAlias: id) ?? ledger.index(ofCustomer: id) }
        let others = identifiers.compactMap(id)
        // The other identifiers are matched only if the row has no main id, because several family members may share an
        // address.
        guard let mainID = mainIdentifier.flatMap(id) else {
            return others.lazy.compactMap(known).first
                ?? (mainIdentifier == nil && !acceptsAnyID ? nil : others.first.map(ledger.customer))
        }
        if let customer = ledger.index(ofCustomer: mainID) { return customer }
        if let customer = ledger.customer(withAlias: mainID) { return customer }
        let customer = ledger.customer(mainID)
        for other in others where known(other) == nil { ledger.addAlias(other, of: customer) }
        return customer
    }
}
