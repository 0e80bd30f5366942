// Reads a shop's exports according to the command-line options, for every command that takes them.
import Codec
import Config
import Guesser
import Import
import ImportSending
import Intake
import Model
import Options
import Rules
import Settings
import Tables
import TextIO
import Threads

struct ImportedFiles {
    let importer: Importer
    /// The export options from the command line and from prompts, kept so that the command can be repeated. A flag has
    /// a nil value.
    let options: [(name: String, value: String?)]
    /// The command line together with the answers that the files were read with.
    let invocation: Invocation
    var answers: ImportAnswers
    /// A digest of the tables' headers, which is the same for the next export of the same system.
    let layout: Digest?
    let loaded: LoadedState?

    /// The files cannot be imported, or not without further options.
    struct Refused: Error, CustomStringConvertible {
        let refusal: Refusal
        var layout: Digest?
        /// The import report, if the files could be read.
        var report: String?
        /// The shipped mapping that suits the files' columns.
        var mapping: String?

        var description: String { refusal.message + (mapping.map { "\nThese columns suit --mapping \($0)" } ?? "") }
    }

    /// The tables among the operands, and the paths of the other files in their folders.
    typealias Opened = (files: [DiskFile], unread: [String])

    /// Returns nil if the command line names no export.
    static func open(_ invocation: Invocation) throws(TextFailure) -> Opened? {
        if invocation.operands.isEmpty && invocation.customerFiles.isEmpty { return nil }
        var opened: Opened = ([], [])
        for operand in invocation.operands {
            let found = try DiskFile.paths(at: operand)
            for path in found.tables { opened.files.append(try DiskFile(path)) }
            opened.unread += found.unread
        }
        return opened
    }

    /// Reads the files. If `terminal` is given, prompts for any options that cannot be inferred from the files. If no row
    /// is a usable order, prints the import report and fails. Otherwise, printing the report is left to the caller.
    ///
    /// `isNewShop` means that the caller derives a configuration from the files. Such a shop keeps every standard field
    /// that they have, and links guests to accounts.
    static func read(
        _ operands: [DiskFile], unread: [String], _ invocation: Invocation, _ configuration: Configuration?,
        isNewShop: Bool = false, asking terminal: Prompt?
    ) throws -> ImportedFiles {
        let progress = invocation.importProgress()
        var environment = try environment(invocation, configuration, isNewShop: isNewShop, progress)
        let mapping: MappingFile
        do { mapping = try MappingFile(invocation, operands) } catch let error as Refusal {
            throw Refused(refusal: error)
        }
        var files = operands.filter { !ImportMappings.isMapping($0.name) }
        var suggestion: String?
        var layout: Digest?
        environment.noteHeaders = { headers in
            if mapping.answers.isEmpty { suggestion = MappingFile.suggestion(for: headers) }
            let distinct = Set(headers.map { $0.joined(separator: "\t") })
            layout = Digest(of: Array(distinct.sorted().joined(separator: "\n").utf8))
        }
        // `rfmd serve` must not hold a copy of the state for as long as it runs.
        let loaded: LoadedState? = invocation.command == "import" ? LoadedState() : nil
        if let configuration, invocation.importMayReadState(configuration) {
            environment.earlierOrders = EarlierOrderSearch.lookup(configuration, .terminal, keepingIn: loaded) {
                layout
            }
        }
        let customers = try invocation.value("customers").map { try DiskFile($0) }
        var optOuts = try invocation.all("opt-outs").map { try DiskFile($0) }
        var interview = terminal.map { ImportInterview($0) }
        var answers: ImportAnswers
        do { answers = try ImportAnswers(invocation, saved: mapping.answers) } catch {
            throw usageError(error, invocation)
        }
        let given = answers.values
        // The other commands end by themselves, so a script may run them at a terminal.
        var confirms = terminal != nil && ["explore", "serve"].contains(invocation.command)
        /// Takes the answers that the shop has confirmed for this layout. Returns true if the files must be read again.
        func recall() throws -> Bool {
            guard confirms, invocation.command == "serve", mapping.answers.isEmpty, let configuration,
                let earlier = earlierAnswers(for: layout, configuration.settings)
            else { return false }
            (answers, confirms) = (try ImportAnswers(invocation, saved: earlier), false)
            return true
        }
        var beforeCorrection: ImportAnswers?
        while true {
            var answered = answers.applied(to: invocation)
            // The later steps must not ask about orders if the operands have turned out to be lists of opt-outs.
            if files.isEmpty && !optOuts.isEmpty { answered.operands = [] }
            var choices = try Self.choices(answered)
            choices.separatesPayments = choices.overlap == nil && configuration?.separatesPayments == true
            if terminal != nil { choices.conflicts.asks = true }
            if let shop = answered.value("shop") { environment.prefixes = try prefixes(of: shop, configuration) }
            let importer: Importer
            do throws(Refusal) {
                defer { progress.end() }
                importer = try Importer(files, customers: customers, optOuts: optOuts, choices, environment)
                importer.addUnreadFiles(unread)
                try importer.refuseUnreadRefunds()
                importer.totalRivals(in: files, customers: customers)
            } catch {
                if invocation.flags.contains("detect-opt-outs"), !files.isEmpty,
                    files.allSatisfy({ Importer.isOptOutList($0, environment) })
                {
                    (files, optOuts) = ([], optOuts + files)
                    continue
                }
                if try recall() { continue }
                if answers.release(for: error.questions) { continue }
                if let suggestion, answers.values == given, !error.questions.isEmpty {
                    terminal?.show("These columns suit --mapping \(suggestion), which answers most questions.\n")
                }
                if interview?.promptForOptions(after: error, into: &answers) == true { continue }
                if let working = beforeCorrection {
                    terminal?.show("\(error.message)\nYour last change was not applied.\n")
                    (answers, beforeCorrection) = (working, nil)
                    continue
                }
                throw Refused(refusal: error, layout: layout, mapping: suggestion)
            }
            if try recall() { continue }
            if answers.release(contradictedBy: importer.meanings) { continue }
            if invocation.command == "serve", let undecided = importer.pendingDecision,
                interview?.promptForOptions(after: undecided, into: &answers) == true
            {
                continue
            }
            if confirms, !mapping.layouts.contains(layout?.description ?? "") {
                guard let correction = interview?.confirm(importer) else {
                    throw Refused(refusal: Refusal("the meaning of the rows was not confirmed"), layout: layout)
                }
                // A user who leaves out the only table has nothing to return to.
                beforeCorrection = correction["table"] == nil || importer.meanings.count > 1 ? answers : nil
                answers.add(correction)
                if !correction.isEmpty { continue }
            }
            let options = exportOptions(of: answered).filter { !mapping.answers.contains("meaning=\($0.value ?? "")") }
            let typed = options.filter { $0.name != "earlier" && answers.values[$0.name] != given[$0.name] }
            if confirms, !typed.isEmpty, invocation.value("save-mapping") == nil {
                terminal?.show("To keep the answers in a file, add --save-mapping shop.mapping\n")
            }
            if !typed.isEmpty { terminal?.show("To skip these questions next time, add \(commandLine(typed))\n\n") }
            if importer.isEmpty {
                invocation.printImportReport(importer.report)
                let reason = "no row is a usable order; the report lists the rows that were left out, and why"
                throw Refused(
                    refusal: Refusal(FileProblem(.empty), reason + importer.emptyHint), layout: layout,
                    report: importer.report)
            }
            let imported = ImportedFiles(
                importer: importer, options: options, invocation: answered, answers: answers, layout: layout,
                loaded: loaded)
            if let path = invocation.value("save-mapping") { try MappingFile.save(imported, to: path) }
            return imported
        }
    }

    private static func environment(
        _ invocation: Invocation, _ configuration: Configuration?, isNewShop: Bool, _ progress: ImportProgress
    ) throws -> ImportEnvironment {
        var environment = ImportEnvironment(
            now: TrustedClock().now(), zones: { ZoneLoader.load($0) },
            progress: { progress.update(.reading, table: $0, rows: $1) })
        configuration?.applyDefaults(&environment)
        environment.detectsStandardFields = isNewShop
        let linksGuests = isNewShop || invocation.flags.contains("link")
        environment.identity = configuration?.identity ?? (linksGuests ? IdentityPolicy() : nil)
        if let text = invocation.value("max-unpacked") {
            guard let bytes = Int(text), bytes > 0 else {
                throw invocation.usageError("--max-unpacked: '\(text)' is not a number of bytes, such as 500000000")
            }
            environment.maxUnpackedBytes = bytes
        }
        return environment
    }

    /// Formats options so that they can be pasted into a shell.
    static func commandLine(_ options: [(name: String, value: String?)]) -> String {
        options.map { "--\($0.name)\($0.value.map { " \($0.commandLineWord)" } ?? "")" }.joined(separator: " ")
    }

    /// Throws if the command line names nothing to read.
    static func requireFiles(_ invocation: Invocation) throws {
        if invocation.operands.isEmpty && invocation.customerFiles.isEmpty {
            throw invocation.usageError("expected FILE...|-, or --customers FILE")
        }
    }

    /// Parses the export options.
    static func choices(_ invocation: Invocation) throws -> ImportChoices {
        do throws(Refusal) { return try parseChoices(invocation) } catch { throw usageError(error, invocation) }
    }

    /// With `--json`, an invalid answer is also a refusal, so that the caller can correct it.
    private static func usageError(_ refusal: Refusal, _ invocation: Invocation) -> any Error {
        if invocation.printsImportAsJSON { ImportJSON.print(Refused(refusal: refusal)) }
        return invocation.usageError(refusal.message)
    }

    /// Returns the options on the command line that both `rfmd import` and `rfmd explore` accept, except for --config.
    static func exportOptions(of invocation: Invocation) -> [(name: String, value: String?)] {
        let names = { (command: String) in OptionTable.commands.first { $0.name == command }?.options.map(\.name) ?? []
        }
        let given = invocation.givenOptions.intersection(names("explore")).subtracting(["config", "save-mapping"])
        return names("import").filter { given.contains($0) }.flatMap { name -> [(name: String, value: String?)] in
            if ConsentMeaning(rawValue: name) != nil { return [(name, invocation.list(name))] }
            let isRepeatable = ["column", "opt-outs", "meaning", "mapping"].contains(name)
            return isRepeatable ? invocation.all(name).map { (name, $0) } : [(name, invocation.value(name))]
        }
    }

    private static func prefixes(of shop: String, _ configuration: Configuration?) throws(TextFailure)
        -> ShopPrefixes
    {
        guard let sources = configuration?.inputSources else {
            throw TextFailure(text: "--shop needs your rfmd configuration: add --config FILE")
        }
        let shops = Set(sources.map(\.shop)).sorted()
        guard shops.contains(shop) || shop == Configuration.noShop else {
            let known =
                shops.isEmpty
                ? "no input uses the intake, so omit --shop" : "choose one of \(shops.joined(separator: ", "))"
            throw TextFailure(text: "--shop: the configuration has no shop '\(shop)'; \(known)")
        }
        return ShopPrefixes(sources.filter { $0.shop == shop })
    }

    private static func parseChoices(_ invocation: Invocation) throws(Refusal) -> ImportChoices {
        var choices = ImportChoices()
        for role in ImportChoices.Role.allCases { choices.columns[role] = invocation.value(role.rawValue) }
        for text in invocation.all("column") {
            let parts = text.split(separator: "=", maxSplits: 1).map(String.init)
            guard parts.count == 2 else {
                throw Refusal(
                    ofOption:
                        "--column: '\(text)' is not of the form NAME=COLUMN, as in --column 'region=Billing Province'")
            }
            choices.portraitColumns[parts[0]] = parts[1]
        }
        for entry in invocation.all("meaning") { try choices.addMeaning(entry) }
        if let path = invocation.value("save-mapping"), !ImportMappings.isMapping(path) {
            throw Refusal(ofOption: "--save-mapping: '\(path)' does not end in \(ImportMappings.suffix)")
        }
        choices.sheet = invocation.value("sheet")
        try choices.addTableRoles(invocation.value("table") ?? "")
        choices.inheritsCustomerFromAbove = invocation.flags.contains("named-once")
        try choices.conflicts.addAnswers(invocation.list("earlier"))
        choices.zone = invocation.value("zone")
        choices.currency = invocation.value("currency")?.uppercased()
        choices.saleStatuses = invocation.value("sales")?.split(separator: ",").map(String.init) ?? []
        choices.nonSaleStatuses = invocation.value("no-sales")?.split(separator: ",").map(String.init) ?? []
        for meaning in ConsentMeaning.allCases {
            try choices.addConsentValues(invocation.list(meaning.rawValue), meaning: meaning)
        }
        if let text = invocation.value("exported") {
            guard let time = CivilTime.parse(text) else {
                throw Refusal(ofOption: "--exported: '\(text)' is not an RFC 3339 time such as 2026-11-23T00:00:00Z")
            }
            choices.exportTime = time
        }
        if let text = invocation.value("dates") {
            guard let order = DateOrder(rawValue: text) else {
                throw Refusal(ofOption: "--dates: '\(text)' is neither dmy (day first) nor mdy (month first)")
            }
            choices.dateOrder = order
        }
        func word<Word: RawRepresentable<String>>(of option: String, _ one: Word, or other: Word) throws(Refusal)
            -> Word?
        {
            guard let text = invocation.value(option) else { return nil }
            if let word = Word(rawValue: text.lowercased()) { return word }
            throw Refusal(ofOption: "--\(option): '\(text)' is neither \(one.rawValue) nor \(other.rawValue)")
        }
        choices.discounts = try word(of: "discounts", ImportChoices.DiscountForm.money, or: .percent)
        choices.unpaid = try word(of: "unpaid", ImportChoices.Unpaid.sale, or: .nothing)
        choices.undated = try word(of: "undated", ImportChoices.Undated.subtotals, or: .items)
        if let text = invocation.value("overlap") {
            (choices.overlap, choices.keepsSalesApart) = (SaleOverlap(rawValue: text), text == "none")
            guard choices.overlap != nil || choices.keepsSalesApart else {
                throw Refusal(ofOption: "--overlap: '\(text)' is not one of proven, likely, all and none")
            }
        }
        if let text = invocation.value("decimal") {
            guard text == "," || text == "." else {
                throw Refusal(ofOption: "--decimal: '\(text)' is not a decimal separator: expected ',' or '.'")
            }
            choices.decimalSeparator = text.utf8.first
        }
        return choices
    }
}

extension Invocation {
    /// Joins the values of a repeated option.
    fileprivate func list(_ option: String) -> String { all(option).joined(separator: ",") }

    /// The paths of the customer export and of the lists of opt-outs.
    var customerFiles: [String] { [value("customers")].compactMap(\.self) + all("opt-outs") }

    /// Where `rfmd import` writes the events, or nil if it writes none.
    var importTarget: String? { flags.contains("dry-run") ? nil : value("output") }

    var writesEventsToStandardOutput: Bool { importTarget == "-" || importTarget == "/dev/stdout" }

    /// Whether `rfmd import` prints JSON lines. Other commands that read exports have a `--json` of their own.
    var printsImportAsJSON: Bool { command == "import" && flags.contains("json") }

    /// Prints to standard output, or to standard error if the events are being written to standard output. With
    /// `--json`, the result contains the text instead.
    func printImportReport(_ text: String) {
        if printsImportAsJSON { return }
        if writesEventsToStandardOutput { printError(text) } else { printOut(text) }
    }
}

extension Configuration {
    /// Passes the declared attributes, dimensions and actions to the import. Also passes the time zone and currency,
    /// but only if they are set explicitly, because the defaults may not match the shop's files.
    fileprivate func applyDefaults(_ environment: inout ImportEnvironment) {
        (environment.schema, environment.contactConsent) = (version.schema, version.contact.consent)
        environment.overlap = inputSources.compactMap(\.sales).first { $0.role == .payments }?.overlap ?? .proven
        if settings.time.zone.isExplicit { environment.zone = version.zone }
        if settings.money.currency.isExplicit { environment.currency = version.money.currency }
    }
}
