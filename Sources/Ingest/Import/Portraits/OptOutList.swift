// Reads a list of people who have all opted out (`--opt-outs`), and turns it into refusals. Only the email addresses are
// read, so the list needs no header.
import Guesser
import Model
import Tables

struct OptOutList {
    let name: String
    /// The addresses in their plain spelling, sorted.
    private(set) var addresses: [String] = []
    private(set) var rowsWithoutAddress: [Int] = []
    /// The number of lines of text above the first address.
    private var headingCount = 0
    private var statements: Set<Statement> = []

    /// What a row says about its person.
    private enum Statement { case onlyAddress, optedOut, notOptedOut, nothing }

    init(_ file: any ImportFile, _ limit: UnpackLimit) throws(Refusal) {
        name = file.shortName
        var sources: [Table] = []
        for table in try TableFinder.contents(ofList: file, limit: limit).tables {
            let found = try read(table)
            if !found.isEmpty && !table.isContinuation { sources.append(table) }
            addresses += found
        }
        addresses = Set(addresses).sorted()
        if addresses.isEmpty {
            throw Refusal(
                ofOption:
                    "--opt-outs: \(name) has no email address. To opt out by id, pass --customers a table with the columns "
                    + "customer_id and unsubscribed (docs/people/consent.md). If nobody has opted out, leave the option out"
            )
        }
        // Mailchimp's export of an audience is an archive that has the subscribers too.
        if sources.count > 1 {
            throw Refusal(
                ofOption:
                    "--opt-outs: \(name) has several lists: \(sources.map(\.name).joined(separator: "; ")). Everybody in "
                    + "them would be opted out, so save each list of opt-outs as a file of its own, and pass that")
        }
    }

    /// Returns the addresses in the column that has the most. Every cell counts in a row that has none there, and in a
    /// table without a header of several columns.
    private mutating func read(_ table: Table) throws(Refusal) -> Set<String> {
        var (header, optIns, optOuts) = ([String](), [Int](), [Int]())
        var all: [(row: Int, column: Int, address: String)] = []
        var isOfMailSystem = false
        try table.rows.rewind()
        while let row = try table.rows.next() {
            let cells = row.texts
            let found = cells.map(Self.addresses)
            if found.allSatisfy(\.isEmpty) {
                if all.isEmpty && header.isEmpty && row.filledCount > 1 {
                    header = cells.map { $0.lowercased() }
                    isOfMailSystem = Self.isOfMailSystem(cells)
                    let polarities = cells.map { ConsentHeader($0).polarity }
                    if !polarities.contains(.optOut) { optIns = cells.indices.filter { polarities[$0] == .optIn } }
                    optOuts = cells.indices.filter { polarities[$0] == .optOut && Self.isAboutMail(cells[$0]) }
                } else if !row.isBlank && all.isEmpty && header.isEmpty {
                    headingCount += 1
                } else if !row.isBlank {
                    rowsWithoutAddress.append(row.number)
                }
                continue
            }
            if let word = Self.agreement(in: cells, header, optIns) {
                throw Refusal(
                    ofOption:
                        "--opt-outs: \(table.name), row \(row.number) says '\(word)', but everybody in the file would be "
                        + "opted out. Export only those who have opted out, or pass the file with --customers")
            }
            let said = Self.hasBounced(cells, header) ? .optedOut : Self.statement(cells, optOuts)
            let isBare = row.filledCount == 1 && header.isEmpty || said == .nothing && isOfMailSystem
            statements.insert(isBare ? .onlyAddress : said)
            for (column, addresses) in found.enumerated() {
                all += addresses.map { (row.number, header.isEmpty ? 0 : column, $0) }
            }
        }
        let counts = Dictionary(grouping: all, by: \.column).mapValues { Set($0.map(\.address)).count }
        let best = counts.max { ($0.value, $1.key) < ($1.value, $0.key) }?.key
        let rowsWithBest = Set(all.filter { $0.column == best }.map(\.row))
        return Set(all.filter { $0.column == best || !rowsWithBest.contains($0.row) }.map(\.address))
    }

    private static func isAboutMail(_ header: String) -> Bool { ConsentHeader(header).coversEmail }

    /// Whether the header is that of a mail system's suppression list, whose rows need not say that they are opt-outs.
    private static func isOfMailSystem(_ header: [String]) -> Bool {
        let names = Set(header.map(ConsentHeader.compact))
        return suppressionHeaders.contains(names) || names.count <= 4 && names.contains("suppressionreason")
    }

    /// Those of SendGrid, Mailgun and SparkPost.
    private static let suppressionHeaders = [
        "email, created", "email, created, ip", "email, created, reason", "email, created, reason, status",
        "address, created at", "address, created at, tags", "address, created at, code, error",
        "address, created at, code, error, message hash", "recipient, type, description",
        "recipient, type, source, description, created, updated, subaccount id",
        "recipient, transactional, non transactional, description, subaccount id",
    ].map { Set(ConsentHeader.list($0)) }

    private static let optOutWords = Set(
        ConsentHeader.list(
            """
            unsubscribed, unsubscribe, opted out, 已退订, suppressed, user suppressed, manual suppression, blocklisted, \
            blacklisted, bounce, bounced, hard bounce, cleaned, complaint, spam complaint, spam report
            """))

    /// HubSpot has the reason of a bounce in these two columns.
    private static func hasBounced(_ cells: [String], _ header: [String]) -> Bool {
        zip(header, cells).contains { name, cell in
            ["portal bounce", "global bounce"].contains(name) && !["", "false"].contains(cell.lowercased())
        }
    }

    /// `optOuts` are the columns that ask whether the person has opted out, or when or why.
    private static func statement(_ cells: [String], _ optOuts: [Int]) -> Statement {
        if cells.contains(where: { optOutWords.contains(ConsentHeader.compact($0)) }) { return .optedOut }
        let answers = optOuts.filter(cells.indices.contains).map { cells[$0] }
        // Klaviyo has a list of reasons there, and Brevo has a list of channels.
        if answers.contains(where: { $0.starts(with: /\[\W*\w/) && isAboutMail($0) }) { return .optedOut }
        let flags = answers.map { ConsentHeader.yesOrNo($0, beside: []) }
        if flags.contains(true) || answers.contains(where: { $0.contains(/\b(19|20)[0-9]{2}\b/) }) { return .optedOut }
        return flags.contains(false) ? .notOptedOut : .nothing
    }

    /// Returns the word with which a row says that its person agrees to marketing. `optIns` are the columns that ask.
    private static func agreement(in cells: [String], _ header: [String], _ optIns: [Int]) -> String? {
        // Klaviyo still calls somebody subscribed whom it has suppressed.
        if header.contains(where: { $0.contains("suppress") }) { return nil }
        if cells.contains(where: { $0.lowercased() == "subscribed" }) { return "subscribed" }
        let answers = optIns.filter(cells.indices.contains).map { cells[$0].lowercased() }
        return answers.allSatisfy(["yes", "true"].contains) ? answers.first : nil
    }

    /// A cell may have several addresses, or other text beside its address. What was copied from a mail program may
    /// have single quotes, or invisible characters.
    private static func addresses(in cell: String) -> [String] {
        guard cell.utf8.contains(UInt8(ascii: "@")) else { return [] }
        let visible = String(cell.unicodeScalars.filter { $0.properties.generalCategory != .format })
        return visible.split { $0.isWhitespace || ",;:<>()[]\"，；：（）、。".contains($0) }
            .map { $0.drop(while: \.isQuoteOrDot).reversed().drop(while: \.isQuoteOrDot).reversed() }
            .filter { $0.dropFirst().dropLast().contains("@") }.compactMap { CustomerText.identifier(String($0)) }
    }

    /// Whether the file shows that everybody in it has opted out. Its name counts only if no row says anything, because
    /// a row that is silent beside others belongs to a customer who has not.
    var isEvident: Bool {
        let words = name.lowercased()
        let subject =
            /unsubscribe[ds]|opt.?out|退订|suppress|b(lo|la)cklist|bounces|spam.?reports|^cleaned_(members|email_aud)/
        let exclusion = /(^|[^a-z])(without|no|non|not|except|minus|after|removed|excl[a-z]*)[^a-z]|unsuppress|未|不/
        // A name that begins with its subject may go on to narrow it, as in `unsubscribed after 2024`.
        let isNarrowed = words.contains(/^(unsubscribe[ds]|opt.?out|退订)/) && !words.contains(/removed|excluded/)
        let isNamed = isNarrowed || words.contains(subject) && !words.contains(exclusion)
        return rowsWithoutAddress.count + headingCount <= addresses.count
            && (statements.isSubset(of: [.onlyAddress, .optedOut]) || isNamed && statements == [.nothing])
    }

    /// The report's lines about this list.
    var report: String {
        let line = "  \(addresses.count.counted("person has", "people have")) opted out in \(name)\n"
        guard let first = rowsWithoutAddress.first else { return line }
        return line
            + "    Left out: \(rowsWithoutAddress.count.counted("row")) without an email address, such as row \(first)\n"
    }
}

extension Character {
    fileprivate var isQuoteOrDot: Bool { "'‘’“”„.".contains(self) }
}

extension Importer {
    /// Returns whether a file that nobody has called a list of opt-outs shows that it is one.
    package static func isOptOutList(_ file: any ImportFile, _ environment: ImportEnvironment) -> Bool {
        (try? OptOutList(file, UnpackLimit(environment.maxUnpackedBytes)))?.isEvident == true
    }

    /// The listed addresses, sorted, and how many rows have none. It is nil without a list.
    package var listedOptOuts: (addresses: [String], rowsLeftOut: Int)? {
        if optOuts.isEmpty { return nil }
        return (Set(optOuts.flatMap(\.addresses)).sorted(), optOuts.reduce(0) { $0 + $1.rowsWithoutAddress.count })
    }

    /// The consents that an opt-out refuses. They are those that an unsubscribe withdraws.
    var optOutFields: [Int] {
        schema.fields(of: .consent).filter { [nil, schema.attributes[$0].name].contains(environment.contactConsent) }
    }

    /// Adds a refusal for each listed address. Call it after the guests and the payers have been linked.
    func addOptOuts() throws(Refusal) {
        let fields = optOutFields
        if fields.isEmpty && !optOuts.isEmpty {
            throw Refusal(
                ofOption:
                    "--opt-outs: no consent is declared, so rfmd could not record them. Add 'marketing: consent' to "
                    + "'attributes' in the configuration file, reload rfmd, and pass that file with --config")
        }
        // A time that is too late can only outweigh a grant, so it never makes anybody contactable.
        let time = min(choices.exportTime ?? environment.now, environment.now)
        // Without `identity`, nothing links an address to a subscriber whom only the payment provider knows.
        var payers: [String: Set<Int32>] = [:]
        for order in finalOrders.orders where links.identity == nil && !optOuts.isEmpty {
            guard let address = payerAddress(of: order) else { continue }
            payers[address, default: []].insert(ledger.orders[Int(order.ledgerIndex)].customer)
        }
        for address in optOuts.flatMap(\.addresses) {
            let paying = payers[links.prefixes.customer(address)] ?? []
            for customer in paying.union(customers(withAddress: address)).sorted() {
                for field in fields { portraits.addRefusal(of: field, by: customer, at: time) }
            }
        }
    }

    /// Returns the customer whom the files give for an address, and the address itself if it has to refuse too. With
    /// `identity`, rfmd passes its refusal on to everyone who uses it, now or later.
    private func customers(withAddress address: String) -> [Int32] {
        let id = links.prefixes.customer(address)
        let account = knownCustomers.number(of: address).map(ledger.customer) ?? ledger.customer(withAlias: id)
        guard let account, person(ledger.customers[Int(account)]) != person(id) else { return [ledger.customer(id)] }
        return links.identity == nil && ledger.index(ofCustomer: id) == nil
            ? [account] : [account, ledger.customer(id)]
    }

    /// The report's lines about the lists of opt-outs, or about a customer export that may be meant as one.
    var optOutLines: String {
        if optOuts.isEmpty {
            guard let file = portraits.fileWithoutConsents, !optOutFields.isEmpty else { return "" }
            return "  Warning: \(file) has no column about consent, so it opts nobody out. \(Self.optOutAdvice)\n"
        }
        let warning =
            "  Warning: without 'identity' in the configuration, an opt-out reaches an account only if these files give "
            + "it that address, and no other account\n"
        return optOuts.map(\.report).joined() + (links.identity == nil ? warning : "")
    }

    static let optOutAdvice = "If everybody in it has opted out, pass it with --opt-outs instead"
}
