// Converts the files given to `rfmd explore` into events, and determines which currency and time zone to show them in.
import Analysis
import Codec
import Config
import Engine
import Guesser
import History
import Import
import ImportSending
import Intake
import Model
import Offline
import Options
import Processes
import Settings
import TextIO
import Threads
import Worker

struct ExploredFiles {
    let names: [String]
    let configuration: Configuration
    let locale: ShopLocale
    let hasEventFiles: Bool
    /// Describes what was read and what was left out.
    private(set) var report = ""
    private(set) var reading: ExploredReading?
    private(set) var guestSales: GuestSales = [:]
    /// The time at which the files end, in ms. This is the end of the last day, unless the files cover only part of
    /// that day.
    private(set) var end: Int64 = 0
    /// The arguments that make `rfmd import` read the same exports, or nil if there are only event files.
    private(set) var importArguments: String?
    private var events = EventLog()

    init(_ invocation: Invocation, asking terminal: Prompt?) throws {
        try ImportedFiles.requireFiles(invocation)
        let baseConfiguration = try ExploredFiles.configuration(invocation)
        let (exports, eventFiles, unread) = try ExploredFiles.open(invocation.operands)
        let customers = invocation.customerFiles
        names = ((exports + eventFiles).map(\.name) + customers).map { lastComponent(ofPath: $0) }
        hasEventFiles = !eventFiles.isEmpty
        let imported =
            exports.isEmpty && customers.isEmpty
            ? nil
            : try ImportedFiles.read(
                exports, unread: unread, invocation, baseConfiguration, isNewShop: invocation.value("config") == nil,
                asking: terminal)
        locale = try ShopLocale(invocation, baseConfiguration.settings, imported, eventFiles, asking: terminal)
        // Enable `identity` only if the files link customer ids. With `identity`, every event goes through the intake's
        // mapper, which is slower. The intake is the mapping and repartition stage.
        let linksIDs =
            invocation.value("config") == nil
            && (imported?.importer.aliases.isEmpty == false || eventFiles.contains(where: \.mentionsLinks))
        configuration = try ExploredFiles.configuration(invocation, linksIDs: linksIDs) { [locale] settings in
            var settings = locale.applied(to: settings)
            if invocation.value("config") == nil {
                let exported = imported?.importer.schema ?? PortraitSchema()
                settings.schema = eventFiles.reduce(exported) { $0.adding(EventFileStart($1).wellKnownNames) }
            }
            return settings
        }
        if let imported {
            report += imported.importer.summary
            reading = ExploredReading(imported.importer)
            guestSales = imported.importer.guestSales(in: configuration.version.money)
            let paths = invocation.operands.filter { path in
                !eventFiles.contains { $0.name == (path == "-" ? "standard input" : path) }
            }
            importArguments = (paths.map(ShellText.word) + [ImportedFiles.commandLine(imported.options)])
                .filter { !$0.isEmpty }.joined(separator: " ")
            var log = takeEvents()
            imported.importer.forEachLink { log.merge(Array($0.utf8), into: Array($1.utf8)) }
            events = log
            add(asProfiles: false) { imported.importer.forEachOrderEvent($0) }
        }
        if !eventFiles.isEmpty || invocation.all("input").contains(where: { $0.contains("=") }) {
            try add(eventFiles, invocation, after: imported?.importer)
        }
        events.applyDepartures()
        if linksIDs {
            report +=
                "Ids that belong to the same person count as one customer, as if 'identity' were configured\n"
        }
        try determineEnd(
            invocation, imported?.importer,
            sources: min(1, exports.count) + eventFiles.count + invocation.all("input").count { $0.contains("=") })
    }

    /// Moves the events out, so that their memory can be freed once they have been replayed.
    mutating func takeEvents() -> EventLog {
        defer { events = EventLog() }
        return events
    }

    /// The name on the monthly report: the configured one, or else that of the first file.
    var shopName: String? { configuration.settings.cockpit.report.shop ?? names.first }

    /// Loads the file that --config names, or else the preset `adaptive`. The default configuration is not used, so
    /// that the same command shows the same result on every machine.
    private static func configuration(
        _ invocation: Invocation, linksIDs: Bool = false, adjusting adjust: (Settings) -> Settings = { $0 }
    ) throws -> Configuration {
        if let path = invocation.value("config") {
            return try Configuration.load(path, usesTopics: false, adjusting: adjust)
        }
        let text = "preset: adaptive\n" + (linksIDs ? "identity: {}\n" : "")
        return try Configuration.load(
            text: Array(text.utf8), file: "the built-in configuration", origin: .operatorFile, usesTopics: false,
            adjusting: adjust)
    }

    private static func open(_ operands: [String]) throws(TextFailure) -> (
        exports: [DiskFile], eventFiles: [DiskFile], unread: [String]
    ) {
        var (exports, eventFiles, unread) = ([DiskFile](), [DiskFile](), [String]())
        for operand in operands {
            let found = try DiskFile.paths(at: operand, alsoEndingWith: [".ndjson", ".jsonl"])
            unread += found.unread
            for path in found.tables {
                let file = try DiskFile(path)
                if EventFileStart(file).isJSON { eventFiles.append(file) } else { exports.append(file) }
            }
        }
        return (exports, eventFiles, unread)
    }

    // MARK: Reading

    private mutating func add(asProfiles: Bool, _ forEachEvent: ((ImportedEvent) -> Void) -> Void) {
        var version = configuration.version
        version.mappings = [Mapping.native(topic: "import").readingNativePortraits(version.schema)]
        let applier = RecordApplier(
            engine: Engine(rules: configuration.rules, hashKey: Genesis.fixedHashKey), version: version)
        var context = RecordContext(input: 0, key: nil, timestamp: nil, wallTime: TrustedClock().now())
        // As in the daemon, an imported profile must not override a customer's opt-out.
        context.isBackfill = asProfiles
        var (log, counts) = (takeEvents(), RecordCounts())
        let collector = EventCollector(backdatesImportedOrders: false) { log.add($0, isUndated: $1) }
        forEachEvent {
            counts.count(applier.applyStandalone($0.json, context, isKeyed: false, collector: collector))
        }
        events = log
        reportRejections(counts)
    }

    private mutating func add(_ files: [DiskFile], _ invocation: Invocation, after importer: Importer?)
        throws
    {
        var reading = invocation
        reading.operands = files.map(\.reopeningPath)
        let replayer = Replayer(configuration, try reading.replayPlan(configuration))
        var log = takeEvents()
        let progress = ProgressLine()
        replayer.aliases = importer?.aliases ?? AliasTable()
        // As after `rfmd import --send`, the events can refund or move the exported orders.
        if let importer, !configuration.sources.isEmpty, let sales = replayer.owners.sales {
            let known = configuration.knownSales(sales, ofShop: invocation.value("shop"))
            importer.enterSales(in: known)
            importer.forEachOrder(since: .min) { order, customer, updatedAt, isPayment in
                let shop = isPayment ? known.provider : known.shop
                Array(order.utf8).withUnsafeBytes { order in
                    Array(customer.utf8).withUnsafeBytes {
                        replayer.owners.update(owner: $0, of: order, source: shop, at: updatedAt)
                    }
                }
            }
        }
        replayer.collector = EventCollector(
            backdatesImportedOrders: false,
            receive: {
                log.add($0, isUndated: $1)
                if log.count % 10_000 == 0 { progress.show("Reading: \(log.count) events") }
            }, receiveControl: { log.add($0, of: $1) })
        do {
            defer { progress.end() }
            try withExtendedLifetime(files) { try replayer.run(until: nil) }
            try replayer.requireUsableRecords()
        }
        events = log
        let counts = replayer.counts
        let kinds = replayer.skippedKinds.map(ShellText.escaped).joined(separator: ", ")
        let skipped = counts.skipped == 0 ? "" : ", and \(counts.skipped) skipped\(kinds.isEmpty ? "" : " (\(kinds))")"
        report += "Event files: \(counts.accepted.counted("event")) read\(skipped)\n"
        reportRejections(counts)
    }

    private mutating func reportRejections(_ counts: RecordCounts) {
        for reason in RejectionReason.allCases {
            let count = counts.reasons[Int(reason.rawValue)]
            guard count > 0 else { continue }
            let advice =
                switch reason {
                case .unknownCurrency:
                    "Their currency is not \(configuration.version.money.currency): add its exchange rate to money.rates in a configuration file, and pass --config"
                case .erasureOff:
                    "They are erase requests, and those customers are still shown: add 'erasure' to a configuration file, and pass --config"
                case .tooFarInFuture: "They are dated in the future: check --zone and --dates"
                default: "To list them, pass the events to 'rfmd replay'"
                }
            report += "Left out: \(count.counted("event")) (\(reason.name)). \(advice)\n"
        }
    }

    /// Sorts the events, removes those with outlying dates, adds the customer profiles, and sets `end`.
    private mutating func determineEnd(_ invocation: Invocation, _ importer: Importer?, sources: Int)
        throws
    {
        let givenExportTime = try ImportedFiles.choices(invocation).exportTime
        let strays = givenExportTime == nil ? events.removeStrayEvents() : []
        if let first = strays.first {
            report +=
                "Left out: \(strays.count.counted("event")) dated long after all others, starting at \(CivilTime.text(first)). "
                + "If these dates are correct, add --exported with the time of the export\n"
        }
        // The events of several files are concatenated in the log, so in that case even one event that is over a day
        // late causes a sort. A single file is sorted only if more than 1% of its events are that late.
        if events.sortIfDisordered(tolerance: sources > 1 ? 0 : events.count / 100) && sources == 1 {
            report += "The events were not in time order, and have been sorted\n"
        }
        // Add the customer profiles only after removing the outliers, and date them no later than the last remaining
        // event. That way they cannot change the end time.
        if let importer, importer.profileCount > 0 {
            let limit = events.lastTime ?? .max
            add(asProfiles: true) { importer.forEachProfile(notAfter: limit, $0) }
        }
        guard let last = events.lastTime else {
            printError("\(report)rfmd explore: the files contain no usable events\n")
            throw CommandExit(code: ExitCode.failure)
        }
        let zone = configuration.version.zone
        // Ignore the export date in a file name if it is a week or more after the last event. Such an export covers an
        // earlier period.
        var stated =
            givenExportTime
            ?? importer?.statedExportTime.flatMap { $0 - last < 7 * CivilTime.millisecondsPerDay ? $0 : nil }
        if stated == nil && events.endsMidDay(in: zone) {
            stated = last
            report += "The last day's events stop unusually early, so periods and comparisons end on the previous day\n"
        }
        end = max(last, min(stated ?? zone.end(of: zone.day(of: last)), TrustedClock().now()))
    }
}
