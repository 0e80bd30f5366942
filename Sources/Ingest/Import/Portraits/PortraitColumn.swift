// Reads one customer attribute (such as `region`) or order dimension (such as `category`) from the rows of an imported
// table, and converts its values to the forms that rfmd's input events use.
import Codec
import Guesser
import Model
import Tables

struct PortraitColumn {
    /// An index into a combined list: first the schema's attributes, then its dimensions.
    let field: Int
    let name: String
    let type: PortraitSchema.AttributeType
    let sources: [PortraitSource]
    let table: Table
    /// For a consent, a reader for each source. They all count, and any refusal wins.
    private(set) var consents: [ConsentColumn] = []
    private var dateOrder: DateOrder?
    private var decimalSeparator: UInt8?
    /// The day of the import, in days since 1970.
    private let today: Int64

    /// Returns the table's columns for the attributes and dimensions in `schema`. A table of customers has no
    /// dimensions. `dateOrder` and `decimalSeparator` apply to a column whose own values do not reveal its format.
    static func all(
        in standardColumns: StandardColumns, _ schema: PortraitSchema, _ choices: ImportChoices, dateOrder: DateOrder?,
        decimalSeparator: UInt8?, timeParsers: [TimeParser], now: Int64
    ) -> [PortraitColumn] {
        let names = schema.attributes + (standardColumns.roles == nil ? [] : schema.dimensions.map { .init($0, .text) })
        return names.enumerated().compactMap { field, declared in
            let chosen = choices.portraitColumns[declared.name]
            if chosen?.lowercased() == "none" { return nil }
            let table = standardColumns.table
            let chosenSource = chosen.flatMap { source(named: $0, in: table) }
            var sources = chosenSource.map { [$0] } ?? standardColumns.namedSources(of: declared.name)
            if declared.type == .consent {
                // A column that is another consent's own says nothing about this one.
                let taken = schema.attributes.filter { $0.type == .consent && $0.name != declared.name }
                    .compactMap { table.column(named: choices.portraitColumns[$0.name] ?? $0.name) }
                sources = standardColumns.consentColumns(of: declared.name, chosen: chosenSource?.columns)
                    .filter { !taken.contains($0) || sources.flatMap(\.columns).contains($0) }.map(PortraitSource.cell)
            }
            if sources.isEmpty { return nil }
            var column = PortraitColumn(
                field: field, name: declared.name, type: declared.type, sources: sources, table: table,
                today: now / CivilTime.millisecondsPerDay)
            if declared.type == .consent {
                column.consents = sources.map {
                    ConsentColumn($0.columns[0], of: declared.name, in: standardColumns, choices, timeParsers)
                }
            }
            column.learnFormats()
            column.dateOrder = column.dateOrder ?? choices.dateOrder ?? dateOrder
            column.decimalSeparator = column.decimalSeparator ?? choices.decimalSeparator ?? decimalSeparator
            return column
        }
    }

    /// Returns the source that a `--column` value refers to: either a single column or a pair such as
    /// `First name+Last name`.
    static func source(named requested: String, in table: Table) -> PortraitSource? {
        if let column = table.column(named: requested) { return .cell(column) }
        let parts = requested.split(separator: "+").map { table.column(named: String($0)) }
        guard parts.count == 2, let given = parts[0], let family = parts[1] else { return nil }
        return .fullName(given: given, family: family)
    }

    private mutating func learnFormats() {
        guard type == .date || type == .number else { return }
        for row in table.sample {
            Array(row[sources[0].columns[0]].utf8).withUnsafeBytes { text in
                decimalSeparator = decimalSeparator ?? CellAmount.shape(text)?.decimalSeparator
                guard dateOrder == nil, let time = CellTime(text) else { return }
                if time.dayFirst == nil { dateOrder = .monthFirst }
                if time.monthFirst == nil { dateOrder = .dayFirst }
            }
        }
    }

    /// The report's advice for values that were dropped because they can be read in two ways.
    var formatAdvice: String? {
        func occurs(_ test: (UnsafeRawBufferPointer) -> Bool?) -> Bool {
            table.sample.contains { Array($0[sources[0].columns[0]].utf8).withUnsafeBytes(test) == true }
        }
        if type == .date, dateOrder == nil, occurs({ CellTime($0)?.isAmbiguous }) {
            return "pass --dates dmy if the day comes first, or --dates mdy if the month does"
        }
        let isAmbiguous = type == .number && decimalSeparator == nil && occurs { CellAmount.shape($0)?.isAmbiguous }
        return isAmbiguous ? "name the decimal separator with --decimal" : nil
    }

    /// Returns the usable values from the first source that has any, along with the number of dropped values.
    func values(_ row: Row) -> (texts: [String], dropped: Int) {
        if type == .consent { return (consent(row), 0) }
        var dropped = 0
        for source in sources {
            let texts = source.texts(row)
            let usable = texts.compactMap { converted($0, row, source.columns[0]) }
            if !usable.isEmpty { return (usable, texts.count - usable.count) }
            dropped = max(dropped, texts.count)
        }
        return ([], dropped)
    }

    /// A refusal with a date of its own is left out, because it gets an event of that date.
    private func consent(_ row: Row) -> [String] {
        let statements = consents.map { $0.statement(row) }
        let refusals = statements.filter { $0.meaning == .refusal }
        if !refusals.isEmpty { return refusals.contains { $0.time == nil } ? ["false"] : [] }
        if consents.contains(where: { $0.isUnconfirmed(row) }) { return ["pending"] }
        let granting = zip(consents, statements).filter { $0.1.meaning == .grant }
        return granting.isEmpty ? [] : granting.contains { $0.0.hasUnconfirmed } ? ["confirmed"] : ["true"]
    }

    struct RefusedConsent {
        var field: Int
        /// The date in the cell, if it has one.
        var time: Int64?
        var isOptOut: Bool
    }

    /// Returns the row's refusals, and counts its consent values for the report. Call it once for each row.
    func readRefusals(_ row: Row) -> [RefusedConsent] {
        consents.compactMap { column in
            let (meaning, time) = column.statement(row, isCounted: true)
            return meaning == .refusal ? RefusedConsent(field: field, time: time, isOptOut: column.isOptOut) : nil
        }
    }

    private func converted(_ text: String, _ row: Row, _ column: Int) -> String? {
        if text.utf8.count > Limits.portraitTextBytes || row[column].isSpreadsheetError { return nil }
        switch type {
        case .text, .contact:
            if PortraitValue.isPlaceholder(PortraitValue.trimmed(row[column]), of: .init(name, type)) { return nil }
            // A spreadsheet shortens a telephone number to 4.47701E+11, or appends `.0` to it.
            if TruncationDetector.isScientific(row[column]) { return nil }
            guard type == .contact else { return text }
            guard name == "email" else { return IDSpelling.number(text) }
            return text.contains("@") && !CustomerText.isPlaceholderAddress(text) ? text : nil
        case .date:
            let date = date(text, row[column], row.serialDateOffset)
            return date.flatMap { PortraitValue.isPlaceholder(date: $0) ? nil : PortraitValue.text(ofDate: $0) }
        case .number: return number(text, row[column], isCellNumber: row.isNumber(column))
        case .consent: return nil
        case .flag:
            let value =
                PortraitValue.integer(row[column], as: type).map { $0 != 0 } ?? ColumnProfile.yesOrNo(text)
                ?? PortraitColumn.flagWords[text.lowercased().replacing("_", with: " ")]
            return value.map { $0 ? "true" : "false" }
        }
    }

    private static let flagWords = [
        "x": true, "✓": true, "✔": true, "√": true, "wahr": true, "vrai": true, "已订阅": true,
        "falsch": false, "faux": false, "not subscribed": false, "不同意": false, "未订阅": false,
        "已退订": false,
    ]

    private func date(_ text: String, _ bytes: UnsafeRawBufferPointer, _ serialDateOffset: Int64) -> Int64? {
        if let date = PortraitValue.integer(bytes, as: .date) { return date }
        var found = CellTime(bytes)?.day(dateOrder ?? (CellTime.isDotted(text) ? .dayFirst : nil))
        // A spreadsheet counts days from 1899-12-30. A smaller number is more likely a year or an age.
        if found == nil, let serial = Double(text.replacing(",", with: ".")), (2_200..<100_000).contains(serial) {
            found = Int64(serial) + serialDateOffset - 25_569
        }
        guard let day = found else { return nil }
        let written = CivilTime.text(day * CivilTime.millisecondsPerDay).prefix(10)
        guard var date = Int64(written.filter { $0 != "-" }) else { return nil }
        // A two-digit year of birth such as 65 means 1965, not 2065.
        if name == "born" && day > today && !text.contains(written.prefix(4)) { date -= 100_00_00 }
        return PortraitValue.isDate(date) ? date : nil
    }

    private func number(_ text: String, _ bytes: UnsafeRawBufferPointer, isCellNumber: Bool) -> String? {
        var plain = Array(text.utf8)
        if !isCellNumber, let shape = CellAmount.shape(bytes) {
            let separator = shape.decimalSeparator ?? decimalSeparator
            if separator == nil && shape.isAmbiguous { return nil }
            let grouping = separator == 0x2C ? "'’." : "'’,"
            plain = text.filter { !$0.isWhitespace && !grouping.contains($0) }.utf8.map { $0 == 0x2C ? 0x2E : $0 }
        }
        let isNumber = plain.withUnsafeBytes { PortraitValue.integer($0, as: .number) != nil }
        return isNumber ? String(decoding: plain, as: UTF8.self) : nil
    }
}
