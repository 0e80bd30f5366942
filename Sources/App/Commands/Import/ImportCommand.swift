// `rfmd import` parses its options, imports the files, prints a report, and writes or sends the events.
import Codec
import Config
import Glibc
import Import
import Model
import Options
import TextIO

enum ImportCommand {
    static func run(_ invocation: Invocation) throws {
        try ImportedFiles.requireFiles(invocation)
        _ = try ImportedFiles.choices(invocation)
        if invocation.flags.contains("fit") && !invocation.flags.contains("send") {
            throw invocation.usageError("--fit needs --send")
        }
        // The default configuration is optional. It may be missing, or unreadable for this user.
        var configuration: Configuration?
        let path = invocation.value("config") ?? OptionTable.defaultConfig
        if invocation.value("config") != nil || access(path, R_OK) == 0 {
            configuration = try Configuration.load(path, isForKafka: invocation.flags.contains("send"))
            if invocation.flags.contains("send") { configuration = try configuration?.withEdits() }
        }
        if invocation.flags.contains("link"), let configuration, configuration.identity == nil {
            throw invocation.usageError("--link: rfmd would not keep the links. Add 'identity: {}' to \(path) instead")
        }
        let (files, unread, output) = try openFiles(invocation)
        // This command never prompts for missing options, because scripts rely on it to fail instead.
        let imported = try ImportedFiles.read(files, unread: unread, invocation, configuration, asking: nil)
        try deliver(imported, to: output, invocation, configuration)
    }

    /// Opens the output file along with the inputs, so that a bad path is reported before a long import rather than
    /// after it.
    private static func openFiles(_ invocation: Invocation) throws(TextFailure) -> (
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
                throw TextFailure(text: "--output '\(target)' is also an input file, and would be overwritten")
            }
            output = try AtomicFile(target)
        }
        var files: [DiskFile] = []
        for path in paths { files.append(try DiskFile(path)) }
        return (files, unreadPaths, output)
    }

    /// Prints the report, writes or sends the events, and suggests the next command.
    private static func deliver(
        _ imported: ImportedFiles, to file: AtomicFile?, _ invocation: Invocation, _ configuration: Configuration?
    ) throws(TextFailure) {
        let (importer, target) = (imported.importer, invocation.importTarget)
        let printReport = invocation.printImportReport
        printReport(importer.report)
        for currency in importer.currencies where configuration?.supportsCurrency(currency) == false {
            printReport(
                "\(currency) has no exchange rate in the configuration's money.rates: rfmd will reject these orders\n")
        }
        let shops = configuration?.shopsThatMustBeNamed(forOrders: !invocation.operands.isEmpty) ?? []
        if invocation.value("shop") == nil && !shops.isEmpty {
            // This is no refusal, because the files may come from elsewhere, such as a till.
            printReport(
                "If these are the files of \(shops.joined(separator: " or ")), add --shop with that name, so that later updates "
                    + "and refunds match them. Otherwise add --shop \(Configuration.noShop)\n")
        }
        if !invocation.flags.contains("dry-run") { try requireProfileTime(importer) }
        if target == "-" {
            let output = Output.standard()
            importer.writeEvents(to: output.buffer) { output.flushIfNeeded() }
            output.flush()
            if let failure = output.failure { throw TextFailure(text: failure) }
        } else if let file, let target {
            try file.write { output in importer.writeEvents(to: output.buffer) { output.flushIfNeeded() } }
            printReport("Written to \(target)\n")
        }
        let next = ImportNextStep(invocation, imported.options)
        if invocation.flags.contains("dry-run") { return next.printAfterReading() }
        if invocation.flags.contains("send") {
            guard let configuration else {
                throw TextFailure(text: "--send needs your rfmd configuration: add --config FILE")
            }
            try requireSendable(importer, configuration)
            try ImportSender(configuration, invocation).send(importer, report: printReport)
            // The orders have been sent, so do not fail if this user lacks permission to read the published fits (churn
            // models).
            let isFitMissing = (try? ImportFitter(configuration).isFitMissing()) == true
            return next.printAfterSending(to: configuration.settings, isFitMissing: isFitMissing)
        }
        if target == nil { printReport("Nothing was written: add --output FILE or --send\n") }
        next.printAfterReading()
    }

    static func requireProfileTime(_ importer: Importer) throws(TextFailure) {
        guard importer.lacksProfileTime else { return }
        throw TextFailure(
            text:
                "--customers: the file does not say when it was exported, so its values could override newer ones. "
                + "Pass the export time, for example --exported 2026-11-23T09:00:00Z")
    }

    static func requireSendable(_ importer: Importer, _ configuration: Configuration) throws(TextFailure) {
        if let currency = importer.currencies.first(where: { !configuration.supportsCurrency($0) }) {
            throw TextFailure(text: "nothing was sent: \(currency) needs a rate in money.rates")
        }
        if let undecided = importer.pendingDecision { throw TextFailure(text: "nothing was sent: \(undecided)") }
    }
}

extension Configuration {
    fileprivate func supportsCurrency(_ currency: String) -> Bool {
        currency == version.money.currency || version.money.rates[currency] != nil
    }
}
