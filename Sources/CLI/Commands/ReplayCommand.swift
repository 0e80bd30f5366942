// `rfmd replay` runs files or topics through the daemon's decoder and engine, and prints the events. It writes nothing
// to Kafka. The engine reports each decision, such as a tier change, as an effect, and each effect is printed as one
// event.
import Analysis
import Codec
import Config
import Engine
import Intake
import Model
import Offline
import Options
import Reporting
import Rules
import Settings
import TextIO
import Threads
import Topics
import Worker

final class ReplayCommand {
    private let configuration: Configuration
    private let replayer: Replayer
    private let encoder: EventEncoder
    /// Counts how many customers each playbook (automated campaign) would reach. The counter is nil if there are no
    /// playbooks.
    private let reach: ReachCounter?
    private let output = Output.standard()
    private let errors = Output.error()
    /// The number of events printed so far.
    private var emitted = 0
    private static let idPrefix = Array("replay-0-0-".utf8)

    static func run(_ invocation: Invocation) throws {
        let readsTopics = invocation.value("topic") != nil
        var configuration =
            try readsTopics ? invocation.configuration().withEdits() : invocation.configurationForFiles()
        if let path = invocation.value("fit") {
            configuration.use(try FitFile.load(path, for: configuration))
        }
        var until = try invocation.endOfDayOrTime("until", in: configuration.version.zone)
        if until == nil && readsTopics && !configuration.settings.time.usesEventClock {
            // The topics are read up to the present, so the time since a customer's last event counts as inactivity.
            until = TrustedClock().now()
        }
        let plan = try invocation.replayPlan(configuration)
        let replay = ReplayCommand(configuration, plan)
        replay.replayer.mutesBackfill = invocation.flags.contains("mute-backfill")
        if invocation.flags.contains("profiles") { replay.printProfilesInsteadOfEvents() }
        let inputs = plan.paths + invocation.all("fit")
        try replay.run(until: until, state: invocation.value("state"), inputs: inputs)
        NextStep.printAtTerminal(nextStep(state: invocation.value("state")))
    }

    static func nextStep(state: String?) -> String {
        guard let state, state.hasSuffix(SavedState.suffix) else {
            return "add --state shop\(SavedState.suffix) to save the customers for 'rfmd query' and 'rfmd explain'"
        }
        return "list the customers with: rfmd query --state \(ShellText.word(state))"
    }

    private init(_ configuration: Configuration, _ plan: ReplayPlan) {
        self.configuration = configuration
        replayer = Replayer(configuration, plan)
        reach = configuration.rules.playbooks.isEmpty ? nil : ReachCounter(replayer.engine)
        encoder = EventEncoder(
            source: EventEncoder.source(cluster: "replay", group: configuration.settings.kafka.group),
            rules: configuration.rules,
            version: configuration.version.digest)
        replayer.onEffect = { [unowned self] in emit($0) }
        replayer.onRejection = { [unowned self] in reportRejection($0, $1) }
        replayer.isCancelled = { [output] in output.failure != nil }
        guard configuration.settings.contact.waitsForOrders != nil else { return }
        replayer.watch = SourceWatch(configuration.watchOptions, now: TrustedClock().now())
        replayer.onMissingOrders = { [unowned self] time, flows in
            let reasons = flows.filter { $0.kind == .orders }.compactMap(\.complaint)
            // The order that reveals a silence also ends it, so no source may have a problem left.
            let reason = reasons.isEmpty ? "no order came for unusually long" : reasons.joined(separator: "; ")
            warn("orders_missing", fields: "\"from\":\"\(CivilTime.text(time))\",", "actions wait, because \(reason)")
        }
    }

    /// Runs the replay. An unwritable state file is reported before the first event is applied. A replay that fails
    /// leaves the state file as it was.
    private func run(until: Int64?, state path: String?, inputs: [String]) throws(TextFailure) {
        defer {
            output.flush()
            errors.flush()
        }
        let state = try path.map { path throws(TextFailure) in
            try AtomicFile(path, option: "--state", inputs: inputs)
        }
        try replayer.run(until: until)
        output.flush()
        writeWarnings()
        writeCounts()
        if let failure = output.failure ?? errors.failure { throw TextFailure(text: failure) }
        try replayer.requireUsableRecords()
        if let path, path.hasSuffix(SavedState.suffix) {
            try SavedState.write(replayer.engine, replayer.version, to: path)
        } else {
            try state?.write(writeState)
        }
    }

    private func emit(_ effect: Effect) {
        encoder.appendStructured(effect, idPrefix: ReplayCommand.idPrefix, position: emitted, to: output.buffer)
        output.buffer.append(UInt8(0x0A))
        emitted += 1
        reach?.record(effect)
        output.flushIfNeeded()
    }

    private func printProfilesInsteadOfEvents() {
        let encoder = ProfileEncoder(configuration.rules, currency: configuration.version.money.currency)
        replayer.engine.trackProfiles(true)
        replayer.recordsPerSlice = 1
        replayer.onEffect = { [reach] in reach?.record($0) }
        replayer.onSliceEnd = { [engine = replayer.engine, output] in
            func write(_ key: [UInt8], value: (ByteBuffer) -> Void) {
                output.buffer.append(contentsOf: "{\"key\":")
                key.withUnsafeBytes { output.buffer.appendJSON($0) }
                output.buffer.append(contentsOf: ",\"value\":")
                value(output.buffer)
                output.buffer.append(contentsOf: "}\n")
                output.flushIfNeeded()
            }
            let (profiles, tombstones) = engine.takeProfiles()
            for profile in profiles { write(profile.id) { encoder.append(profile, to: $0) } }
            for id in tombstones { write(id) { $0.append(contentsOf: "null") } }
        }
    }

    // MARK: Reporting

    private func reportRejection(_ record: OfflineRecord, _ rejection: Rejection) {
        if let file = record.origin.file {
            errors.buffer.append(contentsOf: "{\"file\":")
            errors.buffer.appendJSON(file)
            errors.buffer.append(text: ",\"line\":\(record.line)")
        } else {
            errors.buffer.append(contentsOf: "{\"topic\":")
            errors.buffer.appendJSON(record.origin.partition.topic)
            errors.buffer.append(
                text: ",\"partition\":\(record.origin.partition.partition),\"offset\":\(record.offset)")
        }
        errors.buffer.append(contentsOf: ",\"reason\":")
        errors.buffer.appendJSON(rejection.reason.name)
        errors.buffer.append(contentsOf: ",\"message\":")
        errors.buffer.appendJSON(rejection.message)
        errors.buffer.append(contentsOf: "}\n")
        errors.flushIfNeeded()
    }

    private func warn(_ name: String, fields: String = "", _ message: String) {
        errors.buffer.append(text: "{\"warning\":\"\(name)\",\(fields)\"message\":")
        errors.buffer.appendJSON(message)
        errors.buffer.append(contentsOf: "}\n")
    }

    private func writeWarnings() {
        let rules = configuration.rules
        if rules.awaitsFit {
            warn(
                "no_fit",
                "the rules need a fit, but none was given, so the fitted values were missing: create a fit with 'rfmd fit FILE -o fit.yaml', and add --fit fit.yaml"
            )
        }
        if rules.needsModel, let reason = rules.fit?.missingModelReason {
            warn("no_model", "the fit has no churn model, because \(reason)")
        }
        if replayer.droppedPortraitValues > 0 {
            warn(
                "portrait_values_dropped", fields: "\"values\":\(replayer.droppedPortraitValues),",
                "some attribute or dimension values were dropped because they have the wrong type or exceed a limit (docs/rules/portraits.md)"
            )
        }
        if let sales = replayer.owners.sales?.suspectedSales, let example = sales.first {
            warn(
                "possible_overlap", fields: "\"sales\":\(sales.count),",
                "some sales, such as '\(example.orderID)', have the same buyer, amount and time as a sale in another input, and both were counted: if they are the same, set overlap: likely on the input of the payment provider or the tracker"
            )
        }
        if replayer.keyMismatches > 0 {
            warn(
                "key_mismatch", fields: "\"records\":\(replayer.keyMismatches),",
                "some records have a key that is not the customer id, so they would be rejected if read from a topic: set intake: true on the input"
            )
        }
    }

    private func writeCounts() {
        let counts = replayer.counts
        let reasons = replayer.reasons.map { "\"\($0.name)\":\($0.count)" }.joined(separator: ",")
        errors.buffer.append(
            text:
                "{\"consumed\":\(counts.consumed),\"accepted\":\(counts.accepted),\"duplicates\":\(counts.duplicates),")
        errors.buffer.append(text: "\"rejected\":\(counts.rejected),\"skipped\":\(counts.skipped),\"skipped_kinds\":[")
        for (index, kind) in replayer.skippedKinds.enumerated() {
            if index > 0 { errors.buffer.append(UInt8(ascii: ",")) }
            errors.buffer.appendJSON(kind)
        }
        errors.buffer.append(text: "],\"refund_unmatched\":\(counts.unmatchedRefunds),")
        errors.buffer.append(text: "\"reasons\":{\(reasons)},\"events_out\":\(emitted)")
        if let reach, let end = replayer.engine.clock {
            errors.buffer.append(contentsOf: ",\"reach\":")
            errors.buffer.append(contentsOf: reach.reach(until: end).json)
        }
        errors.buffer.append(contentsOf: "}\n")
        errors.flush()
    }

    private func writeState(_ file: Output) {
        let line = StateLine(configuration.rules)
        let reader = CustomerReader(replayer.engine)
        for ordinal in reader.sortedByID() {
            reader.withCustomer(ordinal) { line.append($0, formerIDs: reader.formerIDs(of: ordinal), to: file.buffer) }
            file.flushIfNeeded()
        }
    }
}
