// Reads a shop's exports according to the command-line options, for `import`, `explore` and `serve`.
import Codec
import Config
import Import
import Intake
import Model
import Options
import Rules
import Settings
import TextIO
import Worker

struct ImportedFiles {
    let importer: Importer
    /// The export options from the command line and from prompts, kept so that the command can be repeated. A flag has
    /// a nil value.
    let options: [(name: String, value: String?)]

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

    /// Reads `files`. Messages are prefixed with the command name. If `terminal` is given, prompts for any options that
    /// cannot be inferred from the files. If no row is a usable order, prints the import report and fails. Otherwise,
    /// printing the report is left to the caller.
    static func read(
        _ files: [DiskFile], unread: [String], _ invocation: Invocation, _ configuration: Configuration?,
        asking terminal: Prompt?
    ) throws -> ImportedFiles {
        let progress = ProgressLine()
        var environment = ImportEnvironment(
            now: TrustedClock().now(), zones: { ZoneLoader.load($0) }, progress: { progress.update($0, $1) })
        configuration?.applyDefaults(&environment)
        let isNewShop = invocation.command == "serve" && configuration == nil
        environment.detectsStandardFields =
            isNewShop || invocation.command == "explore" && invocation.value("config") == nil
        let linksByDefault =
            invocation.flags.contains("link") || isNewShop
            || ["explore", "campaigns"].contains(invocation.command) && invocation.value("config") == nil
        environment.identity = configuration?.identity ?? (linksByDefault ? IdentityPolicy() : nil)
        if let shop = invocation.value("shop") { environment.prefixes = try prefixes(of: shop, configuration) }
        let customers = try invocation.value("customers").map { try DiskFile($0) }
        let optOuts = try invocation.all("opt-outs").map { try DiskFile($0) }
        var interview = terminal.map { ImportInterview($0) }
        var answered = invocation
        while true {
            var choices = try Self.choices(answered)
            choices.separatesPayments = choices.overlap == nil && configuration?.separatesPayments == true
            let importer: Importer
            do throws(Refusal) {
                defer { progress.end() }
                importer = try Importer(files, customers: customers, optOuts: optOuts, choices, environment)
                if ["import", "explore", "serve"].contains(invocation.command) {
                    importer.totalRivals(in: files, customers: customers)
                }
            } catch {
                guard interview?.promptForOptions(after: error) == true else {
                    let exit = invocation.failure(error.message)
                    if invocation.command == "import" && !error.questions.isEmpty {
                        ImportNextStep(invocation, exportOptions(of: invocation)).printAfterQuestions()
                    }
                    throw exit
                }
                answered.values.merge(interview?.answers ?? [:]) { $1 }
                continue
            }
            importer.addUnreadFiles(unread)
            let options = exportOptions(of: answered)
            let answers = options.filter { interview?.answers[$0.name] != nil }
            if !answers.isEmpty { terminal?.show("To skip these questions next time, add \(commandLine(answers))\n\n") }
            if importer.isEmpty {
                invocation.printImportReport(importer.report)
                throw invocation.failure(
                    "no row is a usable order; the report lists the rows that were left out, and why\(importer.emptyHint)"
                )
            }
            return ImportedFiles(importer: importer, options: options)
        }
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
        do throws(Refusal) { return try parseChoices(invocation) } catch { throw invocation.usageError(error.message) }
    }

    /// Returns the options on the command line that both `rfmd import` and `rfmd explore` accept, except for --config.
    private static func exportOptions(of invocation: Invocation) -> [(name: String, value: String?)] {
        let names = { (command: String) in OptionTable.commands.first { $0.name == command }?.options.map(\.name) ?? []
        }
        let given = invocation.givenOptions.intersection(names("explore")).subtracting(["config"])
        return names("import").filter { given.contains($0) }.flatMap { name -> [(name: String, value: String?)] in
            if ConsentMeaning(rawValue: name) != nil { return [(name, invocation.list(name))] }
            let isRepeatable = ["column", "opt-outs"].contains(name)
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
                    "--column: '\(text)' is not of the form NAME=COLUMN, as in --column 'region=Billing Province'")
            }
            choices.portraitColumns[parts[0]] = parts[1]
        }
        choices.sheet = invocation.value("sheet")
        choices.inheritsCustomerFromAbove = invocation.flags.contains("named-once")
        choices.zone = invocation.value("zone")
        choices.currency = invocation.value("currency")?.uppercased()
        choices.saleStatuses = invocation.value("sales")?.split(separator: ",").map(String.init) ?? []
        choices.nonSaleStatuses = invocation.value("no-sales")?.split(separator: ",").map(String.init) ?? []
        for meaning in ConsentMeaning.allCases {
            try choices.addConsentValues(invocation.list(meaning.rawValue), meaning: meaning)
        }
        if let text = invocation.value("exported") {
            guard let time = CivilTime.parse(text) else {
                throw Refusal("--exported: '\(text)' is not an RFC 3339 time such as 2026-11-23T00:00:00Z")
            }
            choices.exportTime = time
        }
        if let text = invocation.value("dates") {
            guard let order = DateOrder(rawValue: text) else {
                throw Refusal("--dates: '\(text)' is neither dmy (day first) nor mdy (month first)")
            }
            choices.dateOrder = order
        }
        if let text = invocation.value("discounts") {
            guard let form = ImportChoices.DiscountForm(rawValue: text.lowercased()) else {
                throw Refusal("--discounts: '\(text)' is neither money nor percent")
            }
            choices.discounts = form
        }
        if let text = invocation.value("overlap") {
            (choices.overlap, choices.keepsSalesApart) = (SaleOverlap(rawValue: text), text == "none")
            guard choices.overlap != nil || choices.keepsSalesApart else {
                throw Refusal("--overlap: '\(text)' is not one of proven, likely, all and none")
            }
        }
        if let text = invocation.value("decimal") {
            guard text == "," || text == "." else {
                throw Refusal("--decimal: '\(text)' is not a decimal separator: expected ',' or '.'")
            }
            choices.decimalSeparator = text.utf8.first
        }
        return choices
    }
}

extension Invocation {
    /// Joins the values of a repeated option, including one that a prompt has set.
    fileprivate func list(_ option: String) -> String {
        let answer = value(option).flatMap { all(option).contains($0) ? nil : [$0] } ?? []
        return (all(option) + answer).joined(separator: ",")
    }

    /// The paths of the customer export and of the lists of opt-outs.
    var customerFiles: [String] { [value("customers")].compactMap(\.self) + all("opt-outs") }

    /// Where `rfmd import` writes the events, or nil if it writes none.
    var importTarget: String? { flags.contains("dry-run") ? nil : value("output") }

    var writesEventsToStandardOutput: Bool { importTarget == "-" || importTarget == "/dev/stdout" }

    /// Prints to standard output, or to standard error if the events are being written to standard output.
    func printImportReport(_ text: String) {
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
