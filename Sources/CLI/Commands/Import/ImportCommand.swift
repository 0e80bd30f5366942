// `rfmd import` parses its options, imports the files, prints a report, and writes or sends the events.
import Codec
import Config
import Folders
import Glibc
import Guesser
import Import
import ImportSending
import Intake
import Model
import Offline
import Options
import Reporting
import Settings
import Tables
import TextIO
import Topics
import Worker

enum ImportCommand {
    static func run(_ invocation: Invocation) throws {
        do { try importFiles(invocation) } catch  where error is ImportedFiles.Refused || error is TextFailure {
            let refused = error as? ImportedFiles.Refused ?? .init(refusal: Refusal(failureText(error)))
            if invocation.printsImportAsJSON { ImportJSON.print(refused) }
            let exit = invocation.failure(refused.description)
            if !refused.refusal.questions.isEmpty {
                ImportNextStep(invocation, ImportedFiles.exportOptions(of: invocation)).printAfterQuestions()
            }
            throw exit
        }
    }

    private static func importFiles(_ invocation: Invocation) throws {
        try ImportedFiles.requireFiles(invocation)
        _ = try ImportedFiles.choices(invocation)
        let needsBrokers = !invocation.flags.isDisjoint(with: ["send", "compare"])
        if invocation.flags.contains("fit") && !invocation.flags.contains("send") {
            throw invocation.usageError("--fit needs --send")
        }
        if invocation.flags.contains("announce") && !needsBrokers {
            throw invocation.usageError("--announce needs --send or --compare")
        }
        if invocation.printsImportAsJSON && invocation.writesEventsToStandardOutput {
            throw invocation.usageError("--json needs standard output, so --output must name a file")
        }
        // The default configuration is optional. It may be missing, or unreadable for this user.
        var configuration: Configuration?
        // A dry run must show what --send would send.
        let isForShop = needsBrokers || invocation.flags.contains("dry-run")
        let path = isForShop ? invocation.configPath : invocation.configPathForFiles ?? OptionTable.defaultConfig
        let hasFile =
            invocation.value("config") != nil || access(path, R_OK) == 0
            || isForShop && AcceptedFiles.find(for: path) != nil
        invocation.nameChoice(hasFile ? path : nil, needsShop: needsBrokers)
        if hasFile {
            configuration = try Configuration.load(path, usesTopics: needsBrokers)
            if needsBrokers { configuration = try configuration?.withEdits() }
        }
        if invocation.flags.contains("link"), let configuration, configuration.identity == nil {
            throw invocation.usageError("--link: rfmd would not keep the links. Add 'identity: {}' to \(path) instead")
        }
        if invocation.flags.contains("announce") && configuration?.settings.routesCustomers == false {
            throw invocation.usageError("--announce needs 'identity' or 'erasure': add 'identity: {}' to \(path)")
        }
        let (files, unread, output) = try openFiles(invocation)
        // This command never prompts for missing options, because scripts rely on it to fail instead.
        let imported = try ImportedFiles.read(files, unread: unread, invocation, configuration, asking: nil)
        try deliver(imported, to: output, configuration)
    }

    /// Opens the output file along with the inputs, so that a bad path is reported before a long import rather than
    /// after it.
    private static func openFiles(_ invocation: Invocation) throws -> (
        [DiskFile], [String], AtomicFile?
    ) {
        var paths: [String] = []
        var unreadPaths: [String] = []
        for path in invocation.operands {
            let found = try DiskFile.paths(at: path)
            paths += found.tables
            unreadPaths += found.unread
        }
        var output: AtomicFile?
        if let target = invocation.importTarget, target != "-" {
            for source in paths + invocation.customerFiles where AtomicFile.isSame(target, source) {
                throw refuseOption("--output '\(target)' is also an input file, and would be overwritten")
            }
            output = try AtomicFile(target)
        }
        var files: [DiskFile] = []
        for path in paths { files.append(try DiskFile(path)) }
        return (files, unreadPaths, output)
    }

    /// Prints the report, writes, compares or sends the events, and suggests the next command.
    private static func deliver(_ imported: ImportedFiles, to file: AtomicFile?, _ configuration: Configuration?) throws
    {
        let (importer, invocation) = (imported.importer, imported.invocation)
        let (compares, isDryRun) = (invocation.flags.contains("compare"), invocation.flags.contains("dry-run"))
        let sends = invocation.flags.contains("send") && !isDryRun
        var text = ""
        func report(_ lines: String) {
            text += lines
            invocation.printImportReport(lines)
        }
        report(invocation.printsImportAsJSON ? importer.summary : importer.report)
        for currency in importer.currencies where configuration?.supportsCurrency(currency) == false {
            report(
                "\(currency) has no exchange rate in the configuration's money.rates: rfmd will reject these orders\n")
        }
        report(try shopAdvice(imported, configuration))
        if !isDryRun { try requireProfileTime(importer) }
        report(try write(importer, to: file, invocation))
        var (comparison, sent): (ImportComparison?, Int?)
        var isFitMissing = false
        var suggestsAnnouncing = false
        if sends || compares {
            guard let configuration else {
                throw refuseOption("--\(sends ? "send" : "compare") needs your rfmd configuration: add --config FILE")
            }
            try requireSendable(importer, configuration, imported.layout)
            let options = invocation.sendingOptions(for: imported, configuration)
            let sender = ImportSender(configuration, options)
            let destination = try sender.prepare(importer, report: report)
            defer { destination.live.close() }
            if compares { comparison = try ImportComparison(importer, configuration, destination.live, options) }
            report(comparison?.text ?? "")
            if !compares && importer.isLayoutNew {
                report((try? ImportComparison(importer, configuration, destination.live, options))?.layoutWarning ?? "")
            }
            // The cockpit has shown its user the comparison.
            if sends && !invocation.printsImportAsJSON {
                try imported.requireEarlierColumns(configuration.settings) {
                    try comparison ?? ImportComparison(importer, configuration, destination.live, options)
                }
            }
            if sends {
                sent = try imported.send(with: sender, to: destination, configuration, report: report)
                report(ImportArrival.wait(configuration))
            }
            isFitMissing = sends && !invocation.printsImportAsJSON && sender.isFitMissing
            let sendsSilentOrders = sends && !invocation.operands.isEmpty && !invocation.flags.contains("announce")
            suggestsAnnouncing = sendsSilentOrders && !invocation.printsImportAsJSON && sender.livesOnFiles
        }
        if invocation.printsImportAsJSON {
            return ImportJSON.print(imported, report: text) { json in
                if let comparison { json.object("comparison") { comparison.write(to: json) } }
                if let sent { json.object("sent") { json.number("events", Int64(sent)) } }
            }
        }
        let next = ImportNextStep(invocation, imported.options)
        if sends, let configuration {
            if suggestsAnnouncing {
                report("Without live orders, tiers and warnings stand still at the end of the files\n")
                report("Add --announce for later files, so that they raise warnings and start campaigns\n")
            }
            return next.printAfterSending(to: configuration.settings, isFitMissing: isFitMissing)
        }
        if !isDryRun && invocation.importTarget == nil { report("Nothing was written: add --output FILE or --send\n") }
        if !compares { next.printAfterReading() }
    }

    /// Writes the events to `--output`, and returns what to report.
    private static func write(_ importer: Importer, to file: AtomicFile?, _ invocation: Invocation) throws(TextFailure)
        -> String
    {
        if invocation.importTarget == "-" {
            let output = Output.standard()
            importer.writeEvents(to: output.buffer) { output.flushIfNeeded() }
            output.flush()
            if let failure = output.failure { throw TextFailure(text: failure) }
        }
        guard let file, let target = invocation.importTarget else { return "" }
        try file.write { output in importer.writeEvents(to: output.buffer) { output.flushIfNeeded() } }
        return "Written to \(target)\n"
    }

    /// Says that the shop should be named. At a terminal this is no refusal, because the files may come from elsewhere,
    /// such as a till. The cockpit's user cannot add an option, so `--json` asks.
    private static func shopAdvice(_ imported: ImportedFiles, _ configuration: Configuration?) throws -> String {
        let invocation = imported.invocation
        let shops = configuration?.shopsThatMustBeNamed(forOrders: !invocation.operands.isEmpty) ?? []
        if invocation.value("shop") != nil || shops.isEmpty { return "" }
        let advice =
            "If these are the files of \(shops.joined(separator: " or ")), add --shop with that name, so that later updates "
            + "and refunds match them. Otherwise add --shop \(Configuration.noShop)"
        guard invocation.printsImportAsJSON else { return advice + "\n" }
        let choices = shops.map { ($0, "") } + [(Configuration.noShop, "they come from elsewhere, such as a till")]
        let question = Question.values("shop", "Which shop are these orders from?", choices)
        throw ImportedFiles.Refused(refusal: Refusal(advice, asking: [question]), layout: imported.layout)
    }

    static func requireProfileTime(_ importer: Importer) throws {
        guard importer.lacksProfileTime else { return }
        throw refuseOption(
            "--customers: the file does not say when it was exported, so its values could override newer ones. "
                + "Pass the export time, for example --exported 2026-11-23T09:00:00Z")
    }

    private static func refuseOption(_ message: String) -> ImportedFiles.Refused {
        ImportedFiles.Refused(refusal: Refusal(ofOption: message))
    }

    static func requireSendable(_ importer: Importer, _ configuration: Configuration, _ layout: Digest? = nil) throws {
        if let currency = importer.currencies.first(where: { !configuration.supportsCurrency($0) }) {
            let message = "nothing was sent: \(currency) needs a rate in money.rates"
            throw ImportedFiles.Refused(refusal: Refusal(FileProblem(.rate, cell: currency), message), layout: layout)
        }
        guard var undecided = importer.pendingDecision else { return }
        undecided.message = "nothing was sent: \(undecided.message)"
        throw ImportedFiles.Refused(refusal: undecided, layout: layout)
    }
}

extension Configuration {
    fileprivate func supportsCurrency(_ currency: String) -> Bool {
        currency == version.money.currency || version.money.rates[currency] != nil
    }
}
