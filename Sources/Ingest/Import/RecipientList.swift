// Reads the recipients of a campaign from a text file or a workbook (docs/cockpit/campaigns.md). Each recipient belongs
// to a group, also called an arm. A group is either a campaign variant or the control group.
import Guesser
import Model
import Tables

package struct RecipientList {
    /// The `rfmd campaigns` options that control how a list is read.
    package struct Choices {
        package var customerColumn: String?
        /// The value `none` puts all rows in a single group.
        package var groupColumn: String?
        package var sentColumn: String?
        package var control: String?
        /// The default send time in ms, for rows without one.
        package var sentAt: Int64?
        package var dateOrder: DateOrder?

        package init() {}
    }

    /// The recipients in file order, with each customer listed once.
    package private(set) var recipients: [ListedRecipient] = []
    /// A report for the user on which columns were read and which rows were left out.
    package private(set) var report = ""

    /// A row whose group and time can only be interpreted once all rows are known.
    private struct Entry {
        var customer: String
        var group: String?
        var sent: CellTime?
        var sheet: Int
        var row: Int
    }

    private typealias Sheet = (name: String, title: String?, rows: any RowSource)

    private let choices: Choices
    private var sheets: [Sheet] = []
    private var entries: [Entry] = []
    private var ambiguousDate: (text: String, entry: Int)?
    /// The error for the first column that seems to mark a control group, but is not read as one.
    private var overlookedControl: Refusal?

    static let maxGroups = 20
    private static let headerSearchRows = 60
    private static let customerNames: Set<String> = ["id", "recipient", "recipient id", "external id", "收件人"]
    private static let groupNames: Set<String> = [
        "group", "arm", "variant", "variation", "treatment", "test group", "gruppe", "variante", "组", "组别", "分组",
    ]

    /// `zone` is the default for times without a time zone. `now` is the wall-clock time in ms.
    package init(_ file: any ImportFile, _ choices: Choices, zone: ZoneTable, now: Int64) throws(Refusal) {
        self.choices = choices
        if let file = try TableFinder.text(of: file) {
            // A plain list of ids has no separator to detect.
            let text = try TextStream(file, try TextEncoding.detect(file))
            let dialect = try Dialect.detect(text) ?? Dialect(separator: 0x2C)
            sheets = [(file.shortName, nil, DelimitedRows(text, dialect, name: file.shortName))]
        } else {
            sheets = try TableFinder.contents(of: file, mayListCustomers: true).tables.map {
                ($0.name, $0.sheet, $0.rows)
            }
        }
        var headers: [(sheet: Int, row: Int, columns: [ColumnName])] = []
        for index in sheets.indices {
            if let header = try header(of: sheets[index].rows) { headers.append((index, header.row, header.columns)) }
        }
        if headers.isEmpty {
            throw Refusal(
                choices.customerColumn.map { "--recipient: \(file.shortName) has no column '\($0)'" }
                    ?? "\(file.shortName) has no column that identifies customers: name a column 'customer id' in the first row, or choose one with --recipient COLUMN"
            )
        }
        for header in headers {
            try read(header.sheet, below: header.row, header.columns, isOneOfMany: headers.count > 1)
        }
        if entries.isEmpty { throw Refusal("\(file.shortName) has no recipients") }
        if let overlookedControl, !Set(entries.compactMap(\.group)).contains(where: isControl) {
            throw overlookedControl
        }
        let (arms, times) = (try arms(), try times(zone: zone, now: now))
        try collect(arms, times)
    }

    // MARK: Columns

    /// Returns the header, which is the first row that names a customer column. For a plain list of ids without a
    /// header, it returns row 0.
    private func header(of rows: any RowSource) throws(Refusal) -> (row: Int, columns: [ColumnName])? {
        try rows.rewind()
        var (count, isBareList) = (0, choices.customerColumn == nil)
        var single: (row: Int, columns: [ColumnName])?
        while count < Self.headerSearchRows, let row = try rows.next() {
            if row.isBlank { continue }
            let looksLikeID = row.text(0).contains { $0.isNumber || $0 == "@" }
            if count == 0 && !looksLikeID || row.filledCount > 1 { isBareList = false }
            count += 1
            let columns = row.texts.map(ColumnName.init)
            guard customerColumn(columns) != nil else { continue }
            if row.filledCount > 1 { return (row.number, columns) }
            // A single cell may be a title above the real header.
            single = single ?? (row.number, columns)
        }
        return single ?? (isBareList && count > 0 ? (0, []) : nil)
    }

    private func customerColumn(_ columns: [ColumnName]) -> Int? {
        if let name = choices.customerColumn { return columns.index(named: name) }
        // A cell that contains a digit or an `@`, such as customer-7 or user@shop.example, is a value and not a column
        // name.
        let names = columns.indices.filter { !columns[$0].text.contains { $0.isNumber || $0 == "@" } }
        let plain = names.filter { !columns[$0].hasUnknownWord }
        func first(_ concepts: ColumnName.Concepts...) -> Int? {
            plain.first { concepts.contains(columns[$0].concepts) }
        }
        return first([.customer, .number]) ?? first(.customer, .login, [.customer, .login])
            ?? names.first { Self.customerNames.contains(columns[$0].normalised) }
            ?? plain.first { columns[$0].has(.email) && !columns[$0].hasAny([.time, .status, .number]) }
            ?? plain.first { columns[$0].has(.phone) }
    }

    private mutating func read(_ sheet: Int, below headerRow: Int, _ columns: [ColumnName], isOneOfMany: Bool)
        throws(Refusal)
    {
        let (name, title, rows) = sheets[sheet]
        func chosen(_ requested: String?, _ problem: String) throws(Refusal) -> Int? {
            guard let requested else { return nil }
            if let column = columns.index(named: requested) { return column }
            let known = columns.isEmpty ? "no header" : "the columns " + columns.map(\.text).joined(separator: ", ")
            throw Refusal("\(problem): '\(requested)'. \(name) has \(known)")
        }
        let customer = customerColumn(columns) ?? 0
        let hasGroups = choices.groupColumn?.lowercased() != "none"
        // `segment` is used as the group only if there is no column such as `group`. If there is one, `segment` just
        // describes the customer.
        let segment: Int? = columns.firstIndex { hasGroups && $0.normalised == "segment" }
        var group =
            try chosen(hasGroups ? choices.groupColumn : nil, "--group does not match any column")
            ?? columns.firstIndex { hasGroups && Self.groupNames.contains($0.normalised) }
            ?? segment
        let isPhone = customer < columns.count && columns[customer].has(.phone)
        func nextRow() throws(Refusal) -> Row? {
            while let row = try rows.next() {
                let isHeader =
                    row.number <= headerRow || !columns.isEmpty && row.text(customer) == columns[customer].text
                if !isHeader && !row.isBlank { return row }
            }
            return nil
        }
        func id(_ row: Row) -> String? {
            guard !row.isListFooter, row.text(customer).contains(where: { !"`-=_*".contains($0) }) else { return nil }
            return CustomerText.identifier(row[customer], isPhone: isPhone)
        }
        var profiles = columns.map(RecipientColumn.init)
        try rows.rewind()
        while let row = try nextRow() {
            if id(row) == nil { continue }
            for column in profiles.indices where column != customer { profiles[column].add(row, column) }
        }
        let sentColumns =
            try chosen(choices.sentColumn, "--sent is neither a date such as 2026-11-23 nor a column name").map { [$0] }
            ?? bestSentColumns(profiles)
        let sent = sentColumns.first
        let flag = hasGroups ? flagColumn(profiles, group: group) : nil
        let heldOutAnswer = flag.map { profiles[$0].flag } == .heldOut
        if let column = group, flag != nil, column == flag || profiles[column].flag == .treated { group = nil }
        // The groups of a segment column would each be compared with the holdout of all segments.
        if flag != nil && group == segment && choices.groupColumn == nil { group = nil }
        let unused = columns.indices.filter {
            ![customer, group, flag, sent].contains($0) && !profiles[$0].values.isEmpty
        }
        if choices.groupColumn == nil {
            // The 1 and 0 of a group column such as `Test group` do not say which is the control group.
            let suspects = unused + profiles.indices.filter { $0 == group && profiles[$0].flag == .unclear }
            overlookedControl = overlookedControl ?? suspects.compactMap { controlAdvice(profiles[$0], in: name) }.first
        }

        // A column may mark only the control group, and leave the other rows empty.
        let isGroupMarked = group.map { profiles[$0].values.map(isControl) == [true] } == true
        var (truncation, rowsWithoutCustomer) = (TruncationDetector(customer), [Int]())
        try rows.rewind()
        while let row = try nextRow() {
            truncation.add(row)
            guard let id = id(row) else {
                rowsWithoutCustomer.append(row.number)
                continue
            }
            var entry = Entry(
                customer: id, group: group.map(row.text) ?? (isOneOfMany && hasGroups ? title : nil), sheet: sheet,
                row: row.number)
            if entry.group == "" && isGroupMarked { entry.group = ListedRecipient.defaultArm }
            if let sent, !row[sent].isEmpty {
                entry.sent = Self.time(row, sent)
                guard let time = entry.sent else {
                    throw refusal(
                        entry,
                        "'\(row.text(sent))' in '\(columns[sent].text)' is not a date: use a format such as 2026-11-23")
                }
                if time.isAmbiguous && ambiguousDate == nil { ambiguousDate = (row.text(sent), entries.count) }
            }
            for rival in sentColumns.dropFirst() where !row[rival].isEmpty {
                if Self.time(row, rival)?.day(.dayFirst) == entry.sent?.day(.dayFirst) { continue }
                let options = sentColumns.map { "--sent \(columns[$0].text.shellQuoted)" }.joined(separator: " or ")
                throw refusal(entry, "several columns may say when the campaign was sent: add \(options)")
            }
            if let flag {
                entry.group = try flaggedGroup(of: entry, row.text(flag), profiles[flag], heldOutIf: heldOutAnswer)
            }
            entries.append(entry)
        }
        if let example = truncation.example {
            throw Refusal(
                "\(name), row \(example.row): a spreadsheet has truncated the id '\(example.text)'. Export the list again, and format that column as text"
            )
        }

        let roles: [(String, Int?)] = [
            ("the customer", customer), ("the group", group), ("the holdout's flag", flag), ("the date", sent),
        ]
        let read = roles.compactMap { role, column in
            column.flatMap { $0 < columns.count ? "'\(columns[$0].text)' is \(role)" : nil }
        }
        report += "\(name): \(read.isEmpty ? "each row is a customer" : read.joined(separator: ", "))\n"
        if !unused.isEmpty { report += "Not read: \(unused.map { "'\(columns[$0].text)'" }.joined(separator: ", "))\n" }
        if let first = rowsWithoutCustomer.first {
            report +=
                "Left out: \(rowsWithoutCustomer.count.counted("row")) without a customer (the first is row \(first))\n"
        }
    }

    /// Returns the columns whose names fit the send time best. `--sent DATE` outranks a column such as `Last email sent`.
    private func bestSentColumns(_ columns: [RecipientColumn]) -> [Int] {
        let fits = columns.map(\.sendTimeFit)
        guard let best = fits.compactMap(\.self).max(), best > .otherMessage || choices.sentAt == nil else { return [] }
        return fits.indices.filter { fits[$0] == best }
    }

    /// Returns the column whose yes or no marks the control group, unless the options already name that group.
    private func flagColumn(_ columns: [RecipientColumn], group: Int?) -> Int? {
        if choices.control != nil { return nil }
        if let group, choices.groupColumn != nil {
            if columns[group].values.contains(where: isControl) { return nil }
            if [.heldOut, .treated].contains(columns[group].flag) { return group }
        }
        return columns.firstIndex { $0.flag == .heldOut }
            // Beside a named control group, `Treated` only says whom the message reached.
            ?? (columns.contains { $0.values.contains(where: isControl) }
                ? nil : columns.firstIndex { $0.flag == .treated })
    }

    static func time(_ row: Row, _ column: Int) -> CellTime? {
        if row[column].isEmpty { return nil }
        return CellTime(row[column]) ?? CellTime(number: row[column], serialDateOffset: row.serialDateOffset)
    }

    // MARK: Values

    private func refusal(_ entry: Entry, _ problem: String) -> Refusal {
        Refusal("\(sheets[entry.sheet].name), row \(entry.row): \(problem)")
    }

    /// Returns the form in which group names are compared. It ignores case, width, blanks and a final full stop.
    private static func key(_ group: String) -> String {
        let key = String(group.map(\.halfWidth)).lowercased().filter { !$0.isWhitespace }
        return key.hasSuffix(".") ? String(key.dropLast()) : key
    }

    private func isControl(_ text: String) -> Bool {
        RecipientColumn.isControl(text) || Self.key(text) == choices.control.map(Self.key)
    }

    private func flaggedGroup(of entry: Entry, _ value: String, _ flag: RecipientColumn, heldOutIf answer: Bool)
        throws(Refusal) -> String?
    {
        let isYes = flag.isYes(value)
        if isYes == answer { return Assignment.holdoutName }
        if isYes != nil && !isControl(entry.group ?? "") { return entry.group ?? ListedRecipient.defaultArm }
        let problem = isYes == nil ? "is neither yes nor no" : "contradicts the group '\(entry.group ?? "")'"
        throw refusal(
            entry,
            "'\(value)' in '\(flag.name.text)' \(problem): correct it, or add --group COLUMN --control VALUE, or --group none"
        )
    }

    /// Returns an error if the column seems to mark a control group.
    private func controlAdvice(_ column: RecipientColumn, in sheet: String) -> Refusal? {
        let value = column.values.first(where: isControl)
        if value == nil && column.flag == nil { return nil }
        let control = value == nil ? " and --control with that group's value" : ""
        return Refusal(
            "\(sheet): \(value.map { "'\($0)' in " } ?? "")'\(column.name.text)' looks like a holdout: "
                + "add --group \(column.name.text.shellQuoted)\(control), or --group none to ignore it")
    }

    /// Returns each entry's arm.
    private mutating func arms() throws(Refusal) -> [String] {
        var names: [String] = []
        var indices: [String: Int] = [:]
        var groups: [Int] = []
        for entry in entries {
            let name = entry.group ?? ListedRecipient.defaultArm
            if name.isEmpty { throw refusal(entry, "the group is empty: fill it in, or add --group none") }
            let index = indices[Self.key(name)] ?? names.count
            if index == Self.maxGroups {
                throw refusal(
                    entry,
                    "there are more than \(Self.maxGroups) groups: choose the correct column with --group, or add --group none"
                )
            }
            if index == names.count {
                indices[Self.key(name)] = index
                names.append(name)
            }
            groups.append(index)
        }
        let listed = names.map { "'\($0)'" }.joined(separator: ", ")
        var arms = names
        if let control = choices.control {
            guard let index = indices[Self.key(control)], entries[0].group != nil else {
                let known =
                    entries[0].group == nil ? "Choose the group column with --group" : "Its groups are \(listed)"
                throw Refusal(ofOption: "--control: the list has no group '\(control)'. \(known)")
            }
            arms[index] = Assignment.holdoutName
            // The cockpit (the web UI) treats both of these names as the control group.
            let reserved = ["control", Assignment.holdoutName]
            if arms.count(where: { reserved.contains($0.lowercased()) }) > 1 {
                throw Refusal(
                    ofOption:
                        "--control: only the holdout can be called 'control' or '\(Assignment.holdoutName)': rename the other group"
                )
            }
        } else {
            arms = names.map { isControl($0) ? Assignment.holdoutName : $0 }
            if names.count > 1 && !arms.contains(Assignment.holdoutName) {
                report += "If one of \(listed) is a holdout, specify it with --control\n"
            }
        }
        return groups.map { arms[$0] }
    }

    /// Returns each entry's send time. A date stands for the start of that day.
    private func times(zone: ZoneTable, now: Int64) throws(Refusal) -> [Int64] {
        let order = try dateOrder()
        let stated = entries.map { entry -> Int64? in
            guard let time = entry.sent, let day = time.day(order) else { return nil }
            let local = day * CivilTime.millisecondsPerDay + (time.timeOfDay ?? 0)
            return time.offset.map { local - $0 } ?? zone.timestamp(ofLocal: local)
        }
        // Nothing is sent to a control group, so its rows often have no date. If all dated rows are from the same day,
        // the undated rows get the earliest time found.
        let known = stated.compactMap(\.self)
        let isOneDay = Set(known.lazy.map { zone.day(of: $0) }).count == 1
        let fallback = choices.sentAt ?? (isOneDay ? known.min() : nil)
        var times: [Int64] = []
        for (entry, time) in zip(entries, stated) {
            guard let time = time ?? fallback else {
                throw known.isEmpty
                    ? Refusal("\(sheets[entry.sheet].name) does not say when the campaign was sent: add --sent DATE")
                    : refusal(
                        entry,
                        "the date is empty, and the other rows have different dates: fill it in, or add --sent DATE")
            }
            guard time > 0, time <= now + CivilTime.millisecondsPerDay else {
                throw refusal(
                    entry,
                    "the campaign cannot have been sent on \(CivilTime.text(time).prefix(10)): check the date, --sent and --dates"
                )
            }
            times.append(time)
        }
        return times
    }

    private func dateOrder() throws(Refusal) -> DateOrder? {
        guard choices.dateOrder == nil, let ambiguousDate else { return choices.dateOrder }
        let isDayFirst = entries.contains { $0.sent != nil && $0.sent?.monthFirst == nil }
        let isMonthFirst = entries.contains { $0.sent != nil && $0.sent?.dayFirst == nil }
        if isDayFirst != isMonthFirst { return isDayFirst ? .dayFirst : .monthFirst }
        if CellTime.isDotted(ambiguousDate.text) { return .dayFirst }
        throw refusal(
            entries[ambiguousDate.entry],
            "the date '\(ambiguousDate.text)' is ambiguous: pass --dates dmy if the day comes first, or --dates mdy if the month comes first"
        )
    }

    /// Keeps each customer's earliest row.
    private mutating func collect(_ arms: [String], _ times: [Int64]) throws(Refusal) {
        var seen: [String: (recipient: Int, entry: Int)] = [:]
        for (index, entry) in entries.enumerated() {
            guard let first = seen[entry.customer] else {
                seen[entry.customer] = (recipients.count, index)
                recipients.append(ListedRecipient(customer: entry.customer, arm: arms[index], sentAt: times[index]))
                continue
            }
            guard arms[first.entry] == arms[index] else {
                let other = entries[first.entry]
                throw refusal(
                    entry,
                    "this customer is in group '\(entry.group ?? "")' here, but in group '\(other.group ?? "")' in row \(other.row): remove one of the two rows"
                )
            }
            recipients[first.recipient].sentAt = min(recipients[first.recipient].sentAt, times[index])
        }
        if entries.count > recipients.count {
            report +=
                "Left out: \((entries.count - recipients.count).counted("repeated row")). Only each customer's earliest row is used\n"
        }
        entries = []
    }
}
