// `rfmd import` parses its options, imports the files, prints a report, and writes or sends the events.
import Codec
import Glibc
import Import
import Intake
import Model
import Options
import Settings
import Worker

enum ImportCommand {
    static func run(_ invocation: Invocation) -> Int32 {
        let choices: ImportChoices
        do throws(Refusal) { choices = try ImportCommand.choices(invocation) } catch {
            printError("rfmd import: \(error.message)\n")
            return ExitCode.usage
        }
        let progress = ImportProgress()
        var environment = ImportEnvironment(
            now: TrustedClock().now(), zones: { ZoneLoader.load($0) }, progress: { progress.update($0, $1) })
        var configuration: Configuration?
        // The default configuration is optional. It may be missing, or unreadable for this user.
        let path = invocation.value("config") ?? OptionTable.defaultConfig
        if invocation.value("config") != nil || access(path, R_OK) == 0 {
            configuration = loadConfiguration(path, isForKafka: invocation.flags.contains("send"))
            guard let configuration else { return ExitCode.configuration }
            configuration.applyDefaults(&environment)
        }
        do throws(CommandFailure) {
            if let shop = invocation.value("shop") { environment.prefixes = try prefixes(of: shop, configuration) }
            try run(invocation, choices, environment, configuration, progress)
        } catch {
            progress.end()
            printError("rfmd import: \(error.message)\n")
            return ExitCode.failure
        }
        return ExitCode.success
    }

    private static func prefixes(of shop: String, _ configuration: Configuration?) throws(CommandFailure)
        -> ShopPrefixes
    {
        guard let sources = configuration?.sources else {
            throw CommandFailure(message: "--shop needs your rfmd configuration: add --config FILE")
        }
        let shops = Set(sources.map(\.shop)).sorted()
        guard shops.contains(shop) else {
            let known =
                shops.isEmpty
                ? "no input uses the intake, so omit --shop" : "choose one of \(shops.joined(separator: ", "))"
            throw CommandFailure(message: "--shop: the configuration has no shop '\(shop)'; \(known)")
        }
        return ShopPrefixes(sources.filter { $0.shop == shop })
    }

    private static func choices(_ invocation: Invocation) throws(Refusal) -> ImportChoices {
        var choices = ImportChoices()
        for role in ImportChoices.Role.allCases { choices.columns[role] = invocation.value(role.rawValue) }
        choices.sheet = invocation.value("sheet")
        choices.inheritsCustomerFromAbove = invocation.flags.contains("named-once")
        choices.zone = invocation.value("zone")
        choices.currency = invocation.value("currency")?.uppercased()
        choices.saleStatuses = invocation.value("sales")?.split(separator: ",").map(String.init) ?? []
        choices.nonSaleStatuses = invocation.value("no-sales")?.split(separator: ",").map(String.init) ?? []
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
        if let text = invocation.value("decimal") {
            guard text == "," || text == "." else {
                throw Refusal("--decimal: '\(text)' is neither , nor . (the decimal separator)")
            }
            choices.decimalSeparator = text.utf8.first
        }
        return choices
    }

    private static func run(
        _ invocation: Invocation, _ choices: ImportChoices, _ environment: ImportEnvironment,
        _ configuration: Configuration?, _ progress: ImportProgress
    ) throws(CommandFailure) {
        var paths: [String] = []
        var unreadPaths: [String] = []
        for path in invocation.operands {
            let found = try DiskFile.paths(at: path)
            paths += found.tables
            unreadPaths += found.unread
        }
        let target = invocation.flags.contains("dry-run") ? nil : invocation.value("output")
        let isStream = target == "-"
        var file: AtomicFile?
        if let target, !isStream {
            for source in paths where AtomicFile.isSame(target, source) {
                throw CommandFailure(message: "--output '\(target)' is also an input file, and would be overwritten")
            }
            file = try AtomicFile(target)
        }
        var files: [any ImportFile] = []
        for path in paths { files.append(try DiskFile(path)) }
        let customers = try invocation.value("customers").map { path throws(CommandFailure) in try DiskFile(path) }
        let importer: Importer
        do throws(Refusal) { importer = try Importer(files, customers: customers, choices, environment) } catch {
            throw CommandFailure(message: error.message)
        }
        importer.addUnreadFiles(unreadPaths)
        progress.end()
        // If the events go to standard output, print the report to standard error so that the two do not mix.
        let printReport = isStream || target == "/dev/stdout" ? printError : printOut
        printReport(importer.report)
        if importer.isEmpty {
            throw CommandFailure(
                message:
                    "no row is an order that counts; the report lists the rows that were left out, and why\(importer.emptyHint)"
            )
        }
        for currency in importer.currencies where configuration?.supportsCurrency(currency) == false {
            printReport("\(currency) has no rate in money.rates of the configuration: rfmd will reject these orders\n")
        }
        if invocation.value("shop") == nil, let shops = configuration?.shopsThatMustBeNamed, !shops.isEmpty {
            printReport(
                "If these are the orders of \(shops.joined(separator: " or ")), add --shop with that name. Otherwise later updates and refunds from that shop's inputs will not match them\n"
            )
        }
        if isStream {
            let output = Output.standard()
            importer.writeEvents(to: output.buffer) { output.flushIfNeeded() }
            output.flush()
            if let failure = output.failure { throw CommandFailure(message: failure) }
        } else if let file, let target {
            try file.write { output in importer.writeEvents(to: output.buffer) { output.flushIfNeeded() } }
            printReport("Written to \(target)\n")
        }
        if invocation.flags.contains("dry-run") { return }
        if invocation.flags.contains("send") {
            guard let configuration else {
                throw CommandFailure(message: "--send needs your rfmd configuration: add --config FILE")
            }
            if let currency = importer.currencies.first(where: { !configuration.supportsCurrency($0) }) {
                throw CommandFailure(message: "nothing was sent: \(currency) needs a rate in money.rates")
            }
            if let undecided = importer.pendingDecision {
                throw CommandFailure(message: "nothing was sent: \(undecided)")
            }
            printReport(try ImportSender(configuration, shop: invocation.value("shop"), progress).send(importer))
        } else if target == nil {
            printReport("Nothing was written: add --output FILE or --send\n")
        }
    }
}

extension Configuration {
    /// Passes the time zone and the currency to the import if the configuration sets them explicitly. The default
    /// values are not passed, because they may not match the shop's files.
    fileprivate func applyDefaults(_ environment: inout ImportEnvironment) {
        let isExplicit = { (location: FileLocation) in location != FileLocation(line: 1, column: 1) }
        if isExplicit(settings.time.zone.location) { environment.zone = version.zone }
        if isExplicit(settings.money.currency.location) { environment.currency = version.money.currency }
    }

    /// The shops for which an import needs --shop, because otherwise its orders would not be attributed to them.
    fileprivate var shopsThatMustBeNamed: [String] {
        let shops = Dictionary(grouping: sources, by: \.shop)
        return shops.filter {
            ShopPrefixes($1) != ShopPrefixes() || shops.count > 1 && $1.contains(where: \.tracksOwners)
        }.keys.sorted()
    }

    fileprivate func supportsCurrency(_ currency: String) -> Bool {
        currency == version.money.currency || version.money.rates[currency] != nil
    }
}
