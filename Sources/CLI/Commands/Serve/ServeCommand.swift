// `rfmd serve` writes a configuration if there is none, runs all services, and imports the exports that it is given.
import Cockpit
import Config
import Disk
import Folders
import Glibc
import HTTPServer
import History
import Hosting
import Import
import ImportSending
import Intake
import LocalLog
import Model
import Offline
import Options
import Processes
import Queries
import Repairs
import Settings
import Setup
import Supervisor
import Synchronization
import TextIO
import Threads
import Topics
import Worker

enum ServeCommand {
    /// Exports that have been read, and wait for the daemon. Only the thread that takes them uses them.
    private struct PendingImport: @unchecked Sendable {
        let read: () throws -> ImportedFiles
    }

    static func run(_ given: Invocation) throws -> Int32 {
        if let setup = try BrowserSetup(given), try !setup.run(given) { return ExitCode.success }
        var invocation = given
        let pulledShop = try PulledShop(invocation)
        let exports = pulledShop == nil ? try ImportedFiles.open(invocation) : nil
        let isNewShop = access(invocation.configPath, F_OK) != 0 && errno == ENOENT
        let isFirstPull = isNewShop && pulledShop != nil
        if isFirstPull { try pulledShop?.writeConfiguration() }
        var imported = isNewShop && !isFirstPull ? try ShopSetup.writeConfiguration(invocation, exports) : nil
        // The commands that are suggested from here on must work from any folder.
        let path = invocation.absoluteConfigPath
        (invocation.values["config"], invocation.repeated["config"]) = (path, [path])
        let configuration = try invocation.configuration()
        try pulledShop?.requireMatch(configuration.settings)
        let lock = try claim(configuration, invocation, hasExports: exports != nil)
        defer { withExtendedLifetime(lock) {} }
        let (pending, unfinished) = (Mailbox<PendingImport>(), Mailbox<String>())
        if let exports {
            unfinished.put(
                "the files were not imported in full: follow any advice above, and repeat the command, which counts nothing twice"
            )
            invocation.flags.formUnion(["send", "fit"])
            let read = { [invocation] () throws -> ImportedFiles in
                let files =
                    try imported.take()
                    ?? ImportedFiles.read(
                        exports.files, unread: exports.unread, invocation, configuration, asking: Prompt())
                try check(files.importer, configuration)
                return files
            }
            // Whatever is wrong with the files shows before any service starts, unless they continue an import that the
            // daemon has yet to take in.
            let early =
                !isNewShop && EarlierOrderSearch.needsDaemon(configuration, .terminal) ? nil : try read()
            pending.put(PendingImport { try early ?? read() })
        } else {
            try compareOptions(configuration, given)
        }
        configuration.settings.log.apply()
        for service in [ServiceFile.Service.cockpit, .sender] { invocation.warnOfLostFiles(of: service, configuration) }
        let hooks = ServeProcess.Hooks(
            findRepair: { [invocation] in RepairChoice.finder($0, invocation) },
            pageCommands: { [invocation] in invocation.serverCommands($0) },
            afterStart: { [invocation] failures in
                if let files = pending.take().flatMap({ send($0, invocation, configuration, failures) }) {
                    _ = unfinished.take()
                    awaitImportedOrders(configuration)
                    explainOldOrders(files.importer, configuration)
                }
                if isFirstPull && failures["daemon"] == nil { FirstPull.follow(configuration) }
                welcome(invocation, configuration, failures)
            })
        let allowsRebuild = invocation.flags.contains("rebuild")
        let code = ServeProcess(configuration, allowsRebuild: allowsRebuild, hooks).run()
        if let problem = unfinished.take() { throw invocation.failure(problem) }
        return code
    }

    private static func claim(_ configuration: Configuration, _ invocation: Invocation, hasExports: Bool) throws
        -> FileLock?
    {
        guard let log = configuration.localLog() else { return nil }
        do { return try log.claimForServing() } catch {
            let exit = invocation.failure(error.text)
            if hasExports && log.groupHasMembers() {
                let command = invocation.suggestedCommand(["import", "--send"], operands: invocation.operands)
                NextStep("import the files into the running rfmd", command).show()
            }
            throw exit
        }
    }

    /// Without exports, these options only serve to write a configuration. A unit or a container keeps passing them,
    /// and must still start after the zone was changed in the file. The currency never changes.
    private static func compareOptions(_ configuration: Configuration, _ invocation: Invocation) throws {
        func difference(_ option: String, from key: String, _ value: String) -> String? {
            guard let given = invocation.value(option), given.uppercased() != value.uppercased() else { return nil }
            return "--\(option) differs from \(key) in \(invocation.configPath), which is \(value)"
        }
        if let text = difference("currency", from: "money.currency", configuration.settings.money.currency.value) {
            throw invocation.usageError("\(text): leave the option out")
        }
        if let text = difference("zone", from: "time.zone", configuration.settings.time.zone.value) {
            printError("rfmd serve: warning: \(text): the option is ignored\n")
        }
    }

    // MARK: Importing

    private static func check(_ importer: Importer, _ configuration: Configuration) throws {
        printOut(importer.summary)
        try ImportCommand.requireProfileTime(importer)
        try ImportCommand.requireSendable(importer, configuration)
    }

    /// Returns the files, or nil after printing a failure. The services go on.
    private static func send(
        _ pending: PendingImport, _ invocation: Invocation, _ configuration: Configuration, _ failures: [String: String]
    ) -> ImportedFiles? {
        do {
            if failures["daemon"] != nil { throw TextFailure(text: "the daemon is not running") }
            let files = try pending.read()
            let options = invocation.sendingOptions(for: files, configuration)
            let sender = try ImportSender(configuration.withEdits(), options)
            let destination = try sender.prepare(files.importer, report: printOut)
            defer { destination.live.close() }
            let comparison =
                configuration.settings.cockpit.uploads
                ? try? ImportComparison(files.importer, configuration, destination.live, options) : nil
            printOut(comparison?.layoutWarning ?? "")
            try files.requireEarlierColumns(configuration.settings) { comparison }
            _ = try files.send(with: sender, to: destination, configuration, report: printOut)
            if let comparison { logAsUpload(files, comparison, configuration.settings) }
            return files
        } catch {
            printError("rfmd serve: the files were not imported: \(failureText(error))\n")
            return nil
        }
    }

    /// Overview then shows a doubt about the amount, and the first upload of such a file is read in the same way.
    private static func logAsUpload(_ files: ImportedFiles, _ comparison: ImportComparison, _ settings: Settings) {
        let (names, answers) = files.readingToRemember(settings)
        var record = UploadRecord(
            id: "\(Digest.random())", time: TrustedClock(settings).now(), author: "rfmd serve", files: names)
        (record.isSent, record.doubtsAmount) = (true, files.importer.doubtsAmount)
        (record.new, record.changed, record.known) = comparison.counts
        (record.layout, record.answers) = (files.layout?.description ?? "", answers)
        do { try UploadStore(in: settings.cockpit.folder.value).save(record) } catch {
            printError("rfmd serve: the import is missing from the list of uploads: \(error.text)\n")
        }
    }

    /// Keeps the link from opening an incomplete cockpit. The intake gets extra time, because a first import is large.
    private static func awaitImportedOrders(_ configuration: Configuration) {
        guard let topics = try? LiveTopics(configuration, .terminal, forIdentity: true) else { return }
        _ = try? topics.reader.lag(in: topics.counts.partitions(of: configuration.outputs.requests), timeout: 60_000)
        printError(ImportArrival.wait(configuration))
    }

    /// Says which day the cockpit shows of an old export. That depends on whether the shop lives on files.
    private static func explainOldOrders(_ importer: Importer, _ configuration: Configuration) {
        guard let time = importer.latestOrderTime, TrustedClock().now() - time > 30 * CivilTime.millisecondsPerDay
        else { return }
        let consequence =
            configuration.watchOptions.mayLiveOnFiles
            ? "The cockpit shows the shop as of that day, until newer orders arrive."
            : "The cockpit shows today, so the recent figures are 0, and customers count as lost, until newer orders "
                + "arrive. 'rfmd explore' shows the files as of their last day."
        printError("\nThe newest order in the files is from \(CivilTime.text(time).prefix(10)). \(consequence)\n")
    }

    // MARK: The welcome

    private static func welcome(_ invocation: Invocation, _ configuration: Configuration, _ failures: [String: String])
    {
        var lines = failures.sorted { $0.key < $1.key }.map { "The \($0.key) is not running: \($0.value)" }
        let newLink = invocation.suggestedCommand(["cockpit", "link", "--role", "manager"])
        let request = HTTPRequest("/link", ["role": Role.manager.verb])
        if ProcessSetup.mayPrintSecrets, failures["daemon"] == nil,
            let link = try? CockpitClient(configuration).send(request).successText()
        {
            lines += [
                "Open the cockpit within 15 minutes:", "  \(link.prefix { $0 != "\n" })", "For another link, run:",
            ]
        } else {
            lines += ["For a link to the cockpit, run:"]
        }
        lines += [
            "  \(newLink)", "Other commands find this shop from any folder through that --config option, as in:",
            "  \(invocation.suggestedCommand(["status"]))",
        ]
        let canAdd = MountedFile(configuration.settings.file) == nil
        if canAdd && configuration.settings.receive.routes.isEmpty && configuration.settings.pulls.isEmpty {
            lines += [
                "To receive new orders, run this with your shop's kind:",
                "  \(invocation.suggestedCommand(["add", "source", "woocommerce"]))",
            ]
        }
        if canAdd && !configuration.settings.destinations.contains(where: \.asksForAlerts) {
            lines += [
                "Nobody hears of problems yet. To get them in a chat, run this with your chat's kind:",
                "  \(invocation.suggestedCommand(["add", "destination", "slack", "--set", "events=alerts"]))",
            ]
        }
        if invocation.isForServeUnit && !ProcessSetup.isSystemdService {
            lines += ["To keep it running, press Ctrl-C, and run:", "  systemctl enable --now \(ServeUnit.name)"]
        }
        printError("\n" + lines.map { "\($0)\n" }.joined())
    }
}
