// Imports portraits (customer profiles). It decides which customer attributes and order dimensions are read, and turns
// a customer export into `profile` events.
import Codec
import Guesser
import Model
import Tables

extension Importer {
    /// The attributes and dimensions that the events carry.
    package var schema: PortraitSchema { portraits.schema }
    /// The declared attributes and dimensions for which the files have a column.
    package var namesWithColumns: [String] { schema.names.filter(portraits.columns.map(\.name).contains) }
    /// The number of people who get a profile. One person may have several `profile` events.
    package var profileCount: Int { profiledPeople.count }
    private var profiledPeople: Set<String> {
        Set(portraits.profiles.map { person(ledger.customers[Int($0.customer)]) })
    }
    /// Whether there are profiles but their export time is unknown.
    package var lacksProfileTime: Bool {
        portraits.profileTime == nil && portraits.profiles.contains { $0.time == nil }
    }

    /// Chooses the schema, and validates the `--column` options against the schema and the tables.
    func chooseSchema(_ tables: [StandardColumns]) throws(Refusal) {
        portraits.found = PortraitSchema(foundIn: tables)
        if !optOuts.isEmpty && environment.schema.fields(of: .consent).isEmpty {
            portraits.found = portraits.found.adding(PortraitSchema(attributes: [.init("marketing", .consent)]))
        }
        let chosen = choices.portraitColumns.sorted { $0.key < $1.key }
        var schema = environment.schema
        if environment.detectsStandardFields {
            let isRead = { (name: String) in
                self.choices.portraitColumns[name].map { $0.lowercased() != "none" }
                    ?? (self.portraits.found.dimensions.contains(name)
                        || self.portraits.found.field(ofAttribute: name) != nil)
            }
            let standard = PortraitSchema.usual
            schema = PortraitSchema(
                attributes: standard.attributes.filter { isRead($0.name) },
                dimensions: standard.dimensions.filter(isRead))
        }
        portraits.schema = schema
        for (name, column) in chosen where column.lowercased() != "none" {
            let isAttribute = schema.field(ofAttribute: name) != nil
            guard isAttribute || schema.dimensions.contains(name) else {
                throw Refusal(
                    ofOption:
                        "--column: '\(name)' is not declared. Add it to 'attributes' or 'dimensions' in the configuration file, and pass that file with --config"
                )
            }
            let candidates = tables.filter { isAttribute || $0.roles != nil }.map(\.table)
            if candidates.contains(where: { PortraitColumn.source(named: column, in: $0) != nil }) { continue }
            var seen: Set = [""]
            let all = candidates.flatMap { $0.columns.map(\.text) }.filter { seen.insert($0).inserted }
            let hint = Spelling.nearest(column, among: all).map { "; did you mean '\($0)'?" } ?? "."
            throw Refusal(
                ofOption:
                    "--column: no table has a column '\(column)' for \(name)\(hint) The columns are \(all.joined(separator: ", "))"
            )
        }
    }

    /// Returns the table's columns for the declared attributes and dimensions, and records them for the report.
    func portraitColumns(
        _ standardColumns: StandardColumns, _ dateOrder: DateOrder?, _ decimalSeparator: UInt8?,
        onlyConsents: Bool = false
    )
        -> [PortraitColumn]
    {
        let dateOrders: [DateOrder] = (choices.dateOrder ?? dateOrder).map { [$0] } ?? [.dayFirst, .monthFirst]
        let parsers = dateOrders.map {
            TimeParser(standardColumns.table, $0, zone: zone ?? .utc, environment, Refusals())
        }
        let columns = PortraitColumn.all(
            in: standardColumns, schema, choices, dateOrder: dateOrder, decimalSeparator: decimalSeparator,
            timeParsers: parsers, now: environment.now
        ).filter { !onlyConsents || $0.type == .consent }
        portraits.columns += columns
        return columns
    }

    /// Returns the function that names a row's product. It prefers the dimension `product`, even if that is not declared,
    /// because rfmd remembers only that of an earlier import's orders.
    func productName(_ standardColumns: StandardColumns) -> (Row) -> String? {
        let dimension = PortraitColumn.all(
            in: standardColumns, PortraitSchema(dimensions: ["product"]), choices, dateOrder: nil,
            decimalSeparator: nil, timeParsers: [], now: environment.now
        ).first
        let column = standardColumns.roles?.product
        return { row in dimension.map { $0.values(row).texts.first } ?? column.map(row.text) }
    }

    /// Reads the customer export. Call this after the orders' final state has been computed, and before the shop's id
    /// prefixes are added.
    func readProfiles(_ customerTables: [Table]) throws(Refusal) {
        if schema.attributes.isEmpty { return }
        let (buyers, zone) = (Set(customers), zone ?? .utc)
        var (statedTimes, latestInRows) = ([Int64](), [Int64]())
        // Of a customer table among the order files, only the refusals are read.
        let others = skippedTables.filter { skipped in
            [.customers, .unclear].contains(skipped.kind)
                && !customerTables.contains {
                    $0.hasSameColumns(skipped.table) && $0.file.name == skipped.table.file.name
                }
        }
        for (index, table) in (customerTables + others.map(\.table)).enumerated() {
            let isOther = index >= customerTables.count
            let columns = portraitColumns(StandardColumns(table: table, roles: nil), nil, nil, onlyConsents: isOther)
            if columns.isEmpty { continue }
            let reader = try ProfileReader(table, ledger, buyers: buyers, choices)
            if reader.hasOnlyAddresses(columns) { continue }
            // A date without a time is parsed as the end of that day. The export may be from the morning, so use the
            // start of the day instead.
            let named = ([table.file.name] + table.titles).flatMap { ExportTime.times(in: $0, zone, choices.dateOrder) }
            let stated = named.filter { $0 > Limits.earliestTime }.map { (time: Int64) -> Int64 in
                let endsDay = zone.day(of: time + 1) > zone.day(of: time)
                return endsDay ? time + 1 - CivilTime.millisecondsPerDay : time
            }
            let exportTime = choices.exportTime ?? stated.max() ?? tables.map(\.exportTime).max()
            let times = TimeParser(table, choices.dateOrder, zone: zone, environment, Refusals())
            let latest = try reader.read(
                columns, into: portraits, times, now: environment.now, onlyRefusalsAt: isOther ? exportTime : nil)
            if isOther { continue }
            latestInRows += latest.map { [$0] } ?? []
            statedTimes += stated
        }
        // Date the profiles as early as the evidence allows. If the time is too early, the only effect is that values
        // from live events win. If it were too late, the profiles would override those values, and would advance the
        // clock of a replay.
        let limits = [choices.exportTime ?? statedTimes.max(), finalOrders.orders.last?.time].compactMap { $0 }
        let fallback = latestInRows.max().flatMap { $0 > Limits.earliestTime ? $0 : nil }
        portraits.profileTime = (limits.min() ?? fallback).map { min($0, environment.now) }
        portraits.consentRefusalTime = (choices.exportTime ?? statedTimes.max()).map { min($0, environment.now) }
    }

    /// Calls `body` for each profile event. Event times are capped at `limit`.
    package func forEachProfile<Failure: Error>(
        notAfter limit: Int64 = .max, _ body: (ImportedEvent) throws(Failure) -> Void
    ) throws(Failure) {
        let (json, time) = (ByteBuffer(), min(portraits.profileTime ?? environment.now, limit))
        func write(_ index: Int, at time: Int64, onlyRefusedConsents: Bool) throws(Failure) {
            let profile = portraits.profiles[index]
            let originalID = ledger.customers[Int(profile.customer)]
            if links.isErased(originalID, at: time, isOrder: false) { return }
            let customer = links.customer(originalID)
            json.removeAll()
            json.append(text: "{\"type\":\"profile\",\"event_id\":\"profile-\(index + 1)@\(time)\",\"customer_id\":")
            json.appendJSON(customer)
            json.append(contentsOf: ",\"occurred_at\":")
            json.appendTimestamp(time)
            links.appendAlso(of: originalID, order: nil, at: time, to: json)
            portraits.appendAttributes(of: profile, onlyRefusedConsents: onlyRefusedConsents, to: json)
            json.append(UInt8(ascii: "}"))
            try body(ImportedEvent(customer: customer, time: time, isAlreadyKnown: false, json: json.bytes))
        }
        for (index, profile) in portraits.profiles.enumerated() {
            try write(index, at: min(profile.time ?? time, limit), onlyRefusedConsents: false)
        }
        // A refused consent was still in force at the time of the export, so it must override any earlier grant in the
        // live records. Refused consents are therefore written again with the export time.
        guard let consentRefusalTime = portraits.consentRefusalTime.map({ min($0, limit) }), consentRefusalTime > time
        else { return }
        for (index, profile) in portraits.profiles.enumerated()
        where profile.time == nil && !portraits.refusals(of: profile).isEmpty {
            try write(index, at: consentRefusalTime, onlyRefusedConsents: true)
        }
    }

    // MARK: The report

    /// Returns the columns that contain contact details. The report must not show their values. The customer's id is
    /// always shown.
    func contactColumns(_ parsed: ParsedTable) -> Set<Int> {
        let contacts = portraits.columns.filter { $0.table === parsed.table && $0.type == .contact }
        if contacts.isEmpty { return [] }
        let roles = parsed.columns
        return Set(contacts.flatMap { $0.sources.flatMap(\.columns) } + roles.guestName + roles.customers.dropFirst())
            .subtracting([roles.customers[0]])
    }

    var portraitsSection: String {
        let names = schema.names
        let width = names.map(\.count).max() ?? 0
        var text = ""
        var missing = names.filter { !namesWithColumns.contains($0) && choices.portraitColumns[$0] == nil }
        // A shop that started empty declares every usual field, and its files have only a few.
        if missing.count < 5 || !optOuts.isEmpty { missing = [] }
        for (field, name) in names.enumerated() where !missing.contains(name) {
            let columns = portraits.columns.filter { $0.field == field }
            // A list of opt-outs supplies its consents, and is not expected to supply anything else.
            if columns.isEmpty && !optOuts.isEmpty && (tables.isEmpty || optOutFields.contains(field)) { continue }
            var seen: Set<String> = []
            let headers = columns.flatMap { column in
                column.sources.map { $0.columns.map { "'\(column.table.columns[$0].text)'" }.joined(separator: " + ") }
            }.filter { seen.insert($0).inserted }
            let consents = columns.flatMap(\.consents)
            let source =
                !headers.isEmpty
                ? headers.joined(separator: consents.isEmpty ? ", falling back to " : " and ")
                : choices.portraitColumns[name] == nil
                    ? "no column found: choose one with --column \(name)=COLUMN" : "not read"
            let advice = columns.compactMap(\.formatAdvice).first.map { ": " + $0 }
            let dropped =
                portraits.dropped[field].map { "; \($0.counted("unusable value")) dropped\(advice ?? "")" } ?? ""
            text += "  \(name)\(String(repeating: " ", count: width - name.count))  \(source)\(dropped)\n"
            text += consents.map(\.report).joined()
            if name == "email", !headers.isEmpty, !tables.isEmpty,
                !columns.contains(where: { column in tables.contains { $0.table === column.table } })
            {
                text += "    The orders have no such column, so only the customers in --customers get an address\n"
            }
        }
        if !missing.isEmpty {
            text += "  No column found for \(missing.joined(separator: ", ")): choose one with --column NAME=COLUMN\n"
        }
        text += optOutLines
        if case let people = profiledPeople, !people.isEmpty {
            let isExported = portraits.profiles.contains { $0.time == nil }
            let time = portraits.profileTime.flatMap { isExported ? ", as of \(CivilTime.text($0))" : nil } ?? ""
            let share =
                tables.isEmpty ? "" : ", \(people.intersection(customers.map(person)).count) of them with orders"
            text += "  \(people.count.counted("person gets", "people get")) a profile\(share)\(time)\n"
        }
        if portraits.unidentifiedRows > 0 {
            text +=
                "  Left out: \(portraits.unidentifiedRows.counted("row")) in the --customers file without the kind of customer id that the orders use\n"
        }
        if portraits.anonymousRefusals > 0 {
            text += "  Left out: \(portraits.anonymousRefusals.counted("opt-out")) in rows that name no customer\n"
        }
        let complete = schema.adding(portraits.found)
        if complete != schema && !environment.detectsStandardFields {
            let undeclared = complete.names.filter { !names.contains($0) }
            text +=
                "  Dropped, because the configuration does not declare them: \(undeclared.joined(separator: ", "))\n"
            if undeclared.contains("email") { text += "  Without 'email', rfmd has no address to send a campaign to\n" }
            text += "  To keep them, put this in the configuration, reload rfmd, and import the same files again:\n"
            let changed = complete.configurationLines.filter { !schema.configurationLines.contains($0) }
            text += changed.map { "    \($0)\n" }.joined()
        }
        return text.isEmpty ? "" : "Portraits\n\(text)"
    }
}
