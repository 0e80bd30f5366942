// Maps e-mail addresses, telephone numbers and user names to customer numbers, using a customer export.
import Guesser
import Tables

struct KnownCustomers {
    /// The name of the export file, without its directories.
    private(set) var file = ""
    /// Customer numbers by lower-cased e-mail address, telephone number or user name.
    private var numbers: [String: String] = [:]
    /// All customer numbers, including those without an address of their own.
    private var ids: Set<String> = []

    init() {}

    /// Reads the tables of the file that the user passed with `--customers`. `file` is set only if the tables link at
    /// least one address to a customer number.
    init(file: String, _ tables: [Table], _ links: CustomerLinks) throws(Refusal) {
        for table in tables { try learn(from: table, links) }
        if !numbers.isEmpty { self.file = file }
    }

    init(_ table: Table) throws(Refusal) { try learn(from: table, nil) }

    private mutating func learn(from table: Table, _ links: CustomerLinks?) throws(Refusal) {
        guard let numberColumn = KnownCustomers.numberColumn(in: table) else { return }
        let aliasColumns = table.columns.indices.filter { column in
            column != numberColumn && table.profiles[column].filledRows > 0
                && table.columns[column].hasAny([.email, .phone, .login])
                && !table.columns[column].hasAny([.otherParty, .status, .time]) && !table.profiles[column].isYesOrNo
        }
        try table.rewind()
        while let row = try table.rows.next() {
            guard let id = CustomerText.identifier(row[numberColumn]) else { continue }
            ids.insert(id)
            for column in aliasColumns where !TruncationDetector.isScientific(row[column]) {
                // If two customers share an address, the first one wins.
                let name = CustomerText.identifier(row[column], isPhone: table.columns[column].has(.phone))
                if let name = name?.lowercased(), numbers[name] == nil,
                    links?.addFromCustomerExport(name, of: id) != false
                {
                    numbers[name] = id
                }
            }
        }
    }

    mutating func add(_ prefixes: ShopPrefixes) {
        numbers = numbers.mapValues(prefixes.customer)
        ids = Set(ids.map(prefixes.customer))
    }

    /// Returns the customer number for `name`, or nil if the name is unknown.
    func number(of name: String) -> String? { numbers.isEmpty ? nil : numbers[name.lowercased()] }

    /// Returns the names that neither match nor resemble the export's customer numbers.
    func unmatched(among names: some Sequence<String>) -> [String] {
        let commonKind = CustomerNames.mostCommonKind(of: ids)
        return names.filter { !ids.contains($0) && (commonKind == .other || CustomerIDKind($0) != commonKind) }
    }

    static func numberColumn(in table: Table) -> Int? {
        let all = table.columns.indices.filter { table.profiles[$0].filledRows > 0 && !table.profiles[$0].isEmail }
        let explicit = all.first { column in
            let name = table.columns[column]
            return name.has(.customer) && name.has(.number)
                && !name.hasAny([.email, .phone, .order, .tax, .otherParty, .incidental])
        }
        // A column called `id` holds the customer number only if the table lists customers rather than orders.
        let isOrderTable = table.columns.contains { $0.hasAny([.order, .invoice, .transaction]) && !$0.has(.lifetime) }
        return explicit ?? (isOrderTable ? nil : all.first { table.columns[$0].normalised == "id" })
    }
}
