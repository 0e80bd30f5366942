// Produces imported orders to a topic that a running rfmd reads in its native event format. The records are keyed by
// customer id and marked as backfill, so they update state without emitting events. If the configuration has an intake
// (the mapping and repartition stage), they go to the intake's output topic. With `identity` or `erasure` they go to
// the requests topic, so that the intake can link their customer ids and drop the orders of erased customers.
import Codec
import Config
import DeadLetters
import Folders
import Glibc
import History
import Import
import Intake
import Model
import Offline
import Refits
import Settings
import Tables
import Threads
import Topics
import Worker

package struct ImportSender {
    /// Where and how the events are written. Whoever has it must close `live`.
    package struct Destination {
        package let live: LiveTopics
        fileprivate let topic: String
        fileprivate let partitions: Int32
        fileprivate let partitioner: KeyPartitioner
        fileprivate let registration: ImportOwnerRegistration
    }

    private let configuration: Configuration
    private let client: any Brokers
    private let clock: TrustedClock
    private let progress: ImportProgress
    private let options: SendingOptions

    /// How long the shards may take to record a reload that has just happened.
    private static let reloadMilliseconds: Int64 = 3_000

    private var hasIntake: Bool { !configuration.sources.isEmpty }
    private var fitter: ImportFitter { ImportFitter(configuration: configuration, client: client, clock: clock) }

    /// Whether the rules need a fit and have none. It is false if this user may not read the published fits.
    package var isFitMissing: Bool { (try? fitter.isFitMissing()) == true }

    /// Whether the time stands still at the end of the files. It is false if the intake's state cannot be read.
    package var livesOnFiles: Bool { sourceWatch?.livesOnFiles(afterImportAt: clock.now()) == true }

    private var sourceWatch: SourceWatch? {
        guard configuration.watchOptions.mayLiveOnFiles else { return nil }
        return try? IntakeTopic(name: configuration.outputs.intake, client: client).sourceWatch(configuration)
    }

    /// The sender writes only to `brokers`, which are the configured ones unless they are given.
    package init(
        _ configuration: Configuration, _ options: SendingOptions, on brokers: (any Brokers)? = nil,
        clock: TrustedClock = TrustedClock()
    ) {
        (self.configuration, self.options) = (configuration, options)
        client = brokers ?? configuration.brokers(instance: "import")
        self.clock = clock
        progress = options.progress
    }

    /// Gives the orders and customers the ids that rfmd has for them, and writes nothing. Status messages are passed to
    /// `report`.
    package func prepare(_ importer: Importer, report: (String) -> Void) throws(TextFailure) -> Destination {
        let latest = importer.latestOrderTime
        if let objection = try PullOverlap.objection(ordersUntil: latest, shop: options.shop, configuration, client) {
            guard options.onlyCompares else { throw TextFailure(text: "nothing was sent: \(objection)") }
            report("These orders cannot be sent: \(objection)\n")
        }
        progress.update(.matching, rows: 0)
        let mappings = configuration.version.mappings
        // Prefer the intake's events topic, because its retention is unlimited.
        guard let topic = hasIntake ? configuration.topicForEvents : configuration.directNativeInput else {
            throw TextFailure(
                text:
                    "nothing was sent: no configured input accepts rfmd's native events. Add one: - { topic: shop.history }"
            )
        }
        let live = try LiveTopics(configuration, options.reporter, on: client)
        var isPrepared = false
        defer { if !isPrepared { live.close() } }
        guard let partitions = live.counts[topic] else {
            throw TextFailure(
                text: "nothing was sent: there is no topic '\(topic)' yet. \(advice(onMissing: topic, live))")
        }
        // The import must reuse the live customer ids, which are not known until the intake has caught up.
        let sources = configuration.inputSources.map(\.topic).flatMap(live.counts.partitions)
        let lag = sources.isEmpty ? [:] : try client.ask(client.ofIntake.reader().lag(in: sources, timeout: 5_000))
        if let source = lag.keys.map(\.topic).min() {
            let count = lag.values.reduce(0) { $0 + $1.count }
            let unread = count.counted("unread record", "unread records, for example")
            throw TextFailure(
                text:
                    "nothing was sent: the intake has \(unread) in '\(source)', so the live customer ids are not "
                    + "known. Start rfmd, and send again when `rfmd status` shows no lag")
        }
        let stored = options.loaded?.intake ?? StoredIntake(live)
        stored.live = live
        if configuration.settings.routesCustomers {
            report(try awaitEarlierImport(importer, topic, live))
            if configuration.identity != nil { try client.ask(stored.catchUp()) }
            let aliases = configuration.identity == nil ? AliasTable() : stored.aliases
            importer.use(aliases, configuration.erasure == nil ? ErasedList() : try live.erased())
        }
        let registration = ImportOwnerRegistration(configuration, shop: options.shop, stored, client)
        let salesReport = try matchSales(importer, registration, stored)
        let scan = LiveTopicScan(importer, configuration.version.money, hasIdentity: configuration.identity != nil)
        if configuration.settings.routesCustomers { try scan.readRequests(topic, of: live) }
        for mapping in mappings where live.counts[mapping.topic] != nil {
            try scan.read(mapping.topic, of: live, by: mapping) {
                progress.update(.matching, table: mapping.topic, rows: $0)
            }
        }
        progress.end()
        do throws(TransportFailure) {
            try scan.readStoredOwners(registration, events: configuration.outputs.events) { hasNoOwners in
                // A shop whose only import was taken back has neither files nor orders.
                hasNoOwners ? livesOnFiles : sourceWatch?.hasOnlyImports == true
            }
        } catch {
            guard case .denied(let text) = error else { throw client.failure(error) }
            report("Orders whose events were deleted cannot be matched with the files: \(text)\n")
        }
        let joinReport = try scan.reconcile()
        // The intake repartitions requests itself, so any partitioner will do.
        let found =
            configuration.settings.routesCustomers
            ? KeyPartitioner.allCases.first : scan.keys.partitioner(among: partitions)
        guard let partitioner = found else {
            throw TextFailure(
                text:
                    "nothing was sent: \(KeySample.unknownPartitioner). Write the "
                    + "events to a file (--output), and produce them with the same partitioner and the header rfm-backfill"
            )
        }
        report(salesReport + joinReport + importer.earlierOrderWarnings + unloadedNamesWarning(importer, live))
        let erased = importer.erasedCounts
        if erased.orders + erased.profiles > 0 {
            report(
                "Left out: \(erased.orders.counted("order")) and \(erased.profiles.counted("profile")) of erased customers\n"
            )
        }
        isPrepared = true
        return Destination(
            live: live, topic: topic, partitions: partitions, partitioner: partitioner, registration: registration)
    }

    /// Sends all events, and returns their number.
    package func send(_ importer: Importer, to destination: Destination, report: (String) -> Void) throws(TextFailure)
        -> Int
    {
        let (topic, erased) = (destination.topic, importer.erasedCounts)
        // The copy is still in memory if nothing was compared.
        options.loaded?.shard = nil
        progress.update(.sending, rows: 0)
        progress.end()
        if options.fitsFirst {
            try fitter.activateFitIfMissing(
                importer, input: hasIntake ? configuration.outputs.events : topic,
                options: options, report: report)
        }
        do throws(TransportFailure) {
            // Register the customers before sending the orders. Otherwise an order that the shop updates in between
            // could be attributed to two customers.
            let isRegistered = try destination.registration.register(importer, now: clock.now())
            let count = try write(importer, to: topic, destination.partitions, destination.partitioner)
            let hint =
                isRegistered
                ? ""
                : "The customers of these orders could not be registered with the intake: this user needs Write permission on '\(configuration.outputs.intake)' and on the transactional ids "
                    + "'\(client.group)/'. Until they are registered, a refund that carries only the id of one of these orders becomes a dead letter\n"
            let (orders, refunds, cancellations) = importer.eventCounts
            let profiles = importer.profileCount - erased.profiles
            var links = 0
            importer.forEachPostponedLink { _ in links += 1 }
            let kinds =
                "\(orders.counted("order")), \(refunds.counted("refund"))"
                + (cancellations > 0 ? ", \(cancellations.counted("cancellation"))" : "")
                + (profiles > 0 ? ", \(profiles.counted("person's profile", "people's profiles"))" : "")
                + (links > 0 ? ", \(links.counted("link"))" : "")
            let amended = importer.amendedOrderCount
            let updates = amended > 0 ? ", \(amended.counted("update")) of earlier orders" : ""
            // The topic for requests is rfmd's own, and its name would tell the user nothing.
            let receiver = topic == configuration.outputs.requests ? "rfmd" : "'\(topic)'"
            report("\(count.counted("event was", "events were")) sent to \(receiver): \(kinds)\(updates)\n\(hint)")
            report(saveNotes(of: importer))
            endOutageOfWebhooks(importer)
            // This user need not be allowed to read the dead letters.
            if isRegistered, let advice = try? replayAdvice(importer, destination.live) { report(advice) }
            return count
        } catch {
            throw TextFailure(
                text:
                    "\(client.failure(error).text)\nRun the same command again: events that were already sent are not counted twice."
            )
        }
    }

    /// An export that ends before an outage cannot make up for the missed webhooks.
    private func endOutageOfWebhooks(_ importer: Importer) {
        guard let notes = WebhookNotes(configuration.settings), let start = notes.outageTimes?.start else { return }
        var hasLaterOrder = false
        importer.forEachOrder(since: start) { _, _, _, _ in hasLaterOrder = true }
        if hasLaterOrder { notes.outage.remove() }
    }

    /// Leaves the sales without a customer and the orders' layout in the cockpit's folder, if that is on this machine.
    /// Returns a warning if that fails.
    private func saveNotes(of importer: Importer) -> String {
        let (cockpit, sales) = (configuration.settings.cockpit, importer.guestSales(in: configuration.version.money))
        let hasSales = sales.values.contains { $0.count > 0 }
        let keepsSales = cockpit.uploads || hasSales
        guard keepsSales || configuration.settings.ownsAllTopics || !importer.correctedExportTimes.isEmpty else {
            return ""
        }
        let warning = "Warning: the cockpit will not show the revenue of orders without a customer"
        var folder = stat()
        let isVisible = stat(cockpit.folder.value, &folder) == 0
        if !isVisible && errno == ENOENT { return "" }
        // The cockpit could not write to a file of another user.
        guard isVisible, [0, folder.st_uid].contains(geteuid()) else {
            return hasSales
                ? "\(warning): send the files again as root, or as the owner of \(cockpit.folder.value)\n" : ""
        }
        // Root writes as the owner, who could otherwise lead it to any file with a link.
        let (user, group) = (geteuid(), getegid())
        defer {
            seteuid(user)
            setegid(group)
        }
        guard user != 0 || setegid(folder.st_gid) == 0 && seteuid(folder.st_uid) == 0 else {
            return "\(warning): \(String(cString: strerror(errno)))\n"
        }
        let store = UploadStore(in: cockpit.folder.value)
        do throws(DatabaseFailure) {
            if keepsSales { try store.save(sales) }
            try store.save(exportTimes: importer.correctedExportTimes)
            if let layout = options.layout {
                for orders in importer.listedOrders { try store.save(orders, of: layout) }
                if let (files, answers) = options.reading { try store.save(answers: answers, files: files, of: layout) }
            }
        } catch { return "\(warning): \(error.text)\n" }
        return ""
    }

    /// Waits for the intake to make the links of an earlier import, which a payment provider's customers must join.
    /// Returns a warning if it has not made them.
    private func awaitEarlierImport(_ importer: Importer, _ topic: String, _ live: LiveTopics) throws(TextFailure)
        -> String
    {
        guard configuration.identity != nil, configuration.settings.beginsWithImport || importer.hasOtherNames else {
            return ""
        }
        if try live.awaitIntake(in: topic) { return "" }
        return
            "Warning: rfmd has not yet read all of '\(topic)'. If that holds another source's export, a buyer may stay two "
            + "customers: send these files again when `rfmd status` shows no lag\n"
    }

    /// Matches the files with the sales that the intake knows under other names, and returns a summary for the user.
    private func matchSales(_ importer: Importer, _ registration: ImportOwnerRegistration, _ stored: StoredIntake)
        throws(TextFailure) -> String
    {
        guard hasIntake else { return unmatchedPaymentsWarning(importer, "no input uses the intake") }
        guard registration.keepsSales(of: importer) && stored.exists else { return "" }
        do throws(TransportFailure) {
            let summary = importer.matchSales(with: try registration.knownSales(for: importer))
            let hasProvider = configuration.inputSources.contains { $0.sales?.role == .payments }
            if hasProvider || registration.expectsOtherSources(importer) { return summary }
            return summary + unmatchedPaymentsWarning(importer, "no input reports payments")
        } catch {
            guard case .denied(let text) = error else { throw client.failure(error) }
            return unmatchedPaymentsWarning(importer, text)
        }
    }

    private func unmatchedPaymentsWarning(_ importer: Importer, _ reason: String) -> String {
        let count = importer.unmatchedPaymentCount
        if count == 0 { return "" }
        return
            "Warning: \(count.counted("payment names an order that is", "payments name orders that are")) not in the files. rfmd "
            + "cannot tell whether it has them already (\(reason)), so import the shop's export in the same command\n"
    }

    /// Warns if the file declares attributes or dimensions that the running daemon does not know, and so would drop.
    private func unloadedNamesWarning(_ importer: Importer, _ live: LiveTopics) -> String {
        let (names, deadline) = (importer.namesWithColumns, clock.elapsed() + Self.reloadMilliseconds)
        var unknown: [String] = []
        let progress = clock.readLimit(2 * Self.reloadMilliseconds)
        func isBehind() throws(TransportFailure) -> Bool {
            guard try client.groupHasMembers() else { return false }
            return try live.reader.allShards(of: client, configuration.outputs, progress: progress) { version in
                let missing = names.filter { !version.schema.names.contains($0) }
                if !missing.isEmpty { unknown = missing }
                return !missing.isEmpty
            }
        }
        // This user need not be allowed to read the journal.
        while !names.isEmpty, (try? isBehind()) == true {
            if clock.elapsed() > deadline {
                return
                    "Warning: the running rfmd has not loaded this configuration, so it drops \(unknown.joined(separator: ", ")). "
                    + "Run `rfmd reload\(options.configOption)`, and send the same files again\n"
            }
            clock.sleep(200)
        }
        return ""
    }

    /// Returns advice on the refunds that were rejected because their orders had not been imported yet, if any.
    private func replayAdvice(_ importer: Importer, _ live: LiveTopics) throws(TransportFailure) -> String? {
        let providers = configuration.inputSources.filter { $0.sales?.role == .payments }
        let inputs = (configuration.sources(ofShop: options.shop) + providers).filter(\.tracksOwners)
        let outputs = configuration.outputs
        guard !inputs.isEmpty, let partitions = live.counts[outputs.deadLetters] else { return nil }
        let queue = try DeadLetterQueue(client, outputs, topics: [outputs.deadLetters: partitions]) { _ in }
        defer { queue.close() }
        var waiting: [String: Int] = [:]
        // A mapper that knows no order rejects such a record again, and names the order.
        let mappers = inputs.map { OfflineMapper($0, owners: OrderOwnerIndex(isStored: false), configuration.registry) }
        let (bytes, now) = (ByteBuffer(), clock.now())
        try queue.forEachDeadLetter { letter in
            guard letter.reason == RejectionReason.missingField.name, !letter.isReplayed, letter.supersededBy == nil,
                let input = inputs.firstIndex(where: { $0.topic == letter.source.topic })
            else { return true }
            let record = OfflineRecord(letter.record, origin: .init(letter.source), offset: letter.offset, in: bytes)
            // Give up if the schema registry does not respond, because every further record would wait for it too.
            guard let outcome = try? mappers[input].read(record, now: now) else { return false }
            if case .rejected(let rejection) = outcome, let id = rejection.unknownOrder { waiting[id, default: 0] += 1 }
            return true
        }
        var count = 0
        importer.forEachOrder(since: .min) { order, _, _, _ in count += waiting[order] ?? 0 }
        if count == 0 { return nil }
        return
            "\(count.counted("dead letter is a refund or change", "dead letters are refunds or changes")) of these orders. "
            + "Unless the files already include them, run: rfmd dlq replay --reason missing_field\(options.configOption)\n"
    }

    /// Returns advice on how to create a missing topic. The daemon creates the intake's topics, but never an input that
    /// it reads directly.
    private func advice(onMissing topic: String, _ live: LiveTopics) -> String {
        if hasIntake || configuration.settings.ownsAllTopics {
            return "Start `\(options.startCommand)` first to create it"
        }
        // All inputs must have the same number of partitions.
        let partitions = configuration.version.mappings.compactMap { live.counts[$0.topic] }.first
        return
            "Create it, and run the same command again:\n  kafka-topics.sh --bootstrap-server \(client.address.commandLineWord) "
            + "--create --topic \(topic.commandLineWord)\(partitions.map { " --partitions \($0)" } ?? "")"
    }

    // MARK: Sending

    private func write(
        _ importer: Importer, to topic: String, _ partitions: Int32, _ partitioner: KeyPartitioner
    ) throws(TransportFailure) -> Int {
        let producer = try client.producer(name: "import")
        defer { producer.close() }
        var count = 0
        let isForWorkers = topic == configuration.outputs.events
        try mark(.importBegins, of: importer, in: topic, producer)
        try importer.forEachEvent { (event) throws(TransportFailure) in
            let key = Array(event.customer.utf8)
            let index = key.withUnsafeBytes { partitioner.partition(of: $0, among: partitions) }
            // In the intake's output topic, use the event time as the Kafka timestamp. If backfill records carried the
            // current time, timers would fire before the live sources were read. In other topics, use the current time,
            // because retention may delete records with old timestamps.
            let timestamp = isForWorkers ? event.time : nil
            try producer.send(
                to: TopicPartition(topic: topic, partition: index), key: key, value: event.json,
                headers: [
                    RecordHeader("rfm-backfill", event.isAlreadyKnown ? "told" : "true"),
                    RecordHeader(SourceRecord.importHeader, "true"),
                ],
                timestamp: timestamp)
            count += 1
        }
        try mark(.importEnds, of: importer, in: topic, producer)
        try producer.flush()
        return count
    }

    /// Tells the intake where the import begins or ends. It has only one partition for imports.
    private func mark(_ kind: ControlRecord.Kind, of importer: Importer, in topic: String, _ producer: any PlainSink)
        throws(TransportFailure)
    {
        var record = ControlRecord(kind, time: importer.ordersKnownUntil)
        record.isAnnounced = options.announces
        if kind == .importBegins { record.endOfHistory = importer.endOfHistory }
        guard record.isAnnounced || configuration.marksImports, importer.latestOrderTime != nil else { return }
        let value = ByteBuffer()
        value.append(contentsOf: record.encoded)
        defer { withExtendedLifetime(value) {} }
        try producer.send(
            to: TopicPartition(topic: topic, partition: 0), key: nil, value: value.bytes,
            headers: [RecordHeader(SourceRecord.importHeader, "true")], timestamp: nil)
    }
}
