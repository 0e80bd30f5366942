// Runs files or topics through the daemon's decoder and one rules engine, using event time as the clock. `rfmd replay`
// and the commands that analyse event files share it. Records are applied in groups called slices. After each slice,
// the engine's effects (output events such as tier changes) are passed to the caller.
import Codec
import Config
import Engine
import Intake
import Model
import Registry
import TextIO
import Threads
import Worker

package final class Replayer {
    package let engine: Engine
    /// Receives each effect. The effect is valid only during the call.
    package var onEffect: ((Effect) -> Void)?
    package var onSliceEnd: () -> Void = {}
    package var recordsPerSlice = 1_000
    /// If set, the decoded events go to this collector instead of the engine.
    package var collector: EventCollector?
    package var onRejection: (OfflineRecord, Rejection) -> Void = { _, _ in }
    /// Reading stops when this closure returns true. It is called before each record.
    package var isCancelled: () -> Bool = { false }
    /// If true, backfill causes no effects, as in the daemon.
    package var mutesBackfill = false
    /// The customer ids that are already merged when the replay starts.
    package var aliases = AliasTable()
    /// If set, actions wait while orders may be missing, as in the daemon.
    package var watch: SourceWatch?
    /// Receives the sources' problems whenever actions begin to wait, with the time from which they do.
    package var onMissingOrders: (Int64, [Flow.Status]) -> Void = { _, _ in }
    package private(set) var counts = RecordCounts()
    /// The number of file records whose key differs from the customer id. Such records would be rejected if they came
    /// from a topic.
    package private(set) var keyMismatches = 0

    private let configuration: Configuration
    private let plan: ReplayPlan
    private let applier: RecordApplier
    package let owners = OrderOwnerIndex(isStored: false)
    private var router: OfflineRouter?
    private let cutoff: Int64?
    /// The schema registry options, or nil if the replay reads only files. Replaying files never contacts a registry.
    private let registry: RegistryOptions?
    private var unmappedKinds: [String] = []
    /// The number of skipped records left to inspect for their event type. There is a limit because inspection is slow.
    private var remainingKindSamples = 1_000
    /// The number of records processed since the last slice ended.
    private var recordsInSlice = 0
    /// The wall-clock time at which the replay started, in milliseconds.
    private let now = TrustedClock().now()

    /// Creates a replayer that skips all events and order updates dated after `cutoff`.
    package init(_ configuration: Configuration, _ plan: ReplayPlan, cutoff: Int64? = nil) {
        (self.configuration, self.plan, self.cutoff) = (configuration, plan, cutoff)
        registry = plan.topics.isEmpty ? nil : configuration.registry
        engine = Engine(rules: configuration.rules, limits: configuration.version.limits, hashKey: Genesis.fixedHashKey)
        engine.contactMemory = ContactLedger()
        var version = configuration.version
        version.clockMode = .event
        applier = RecordApplier(engine: engine, version: version, controlTopic: configuration.outputs.events)
        if configuration.sources.contains(where: { $0.sales?.hasOtherSources == true }) {
            owners.sales?.indexesAmounts = true
            owners.sales?.suspects = [:]
        }
        for input in plan.inputs {
            guard let source = input.source else { continue }
            input.mapper = OfflineMapper(source, owners: owners, registry)
            input.mapper?.latestEventTime = now + version.maxFuture
        }
    }

    /// The configuration's rules version, switched to the event clock.
    package var version: Version { applier.version }

    /// Applies all records, advances the clock to `until` and fires the timers that are due by then.
    package func run(until: Int64?) throws(TextFailure) {
        let live = plan.topics.isEmpty ? nil : try LiveTopics(configuration, plan.reporter)
        defer { live?.close() }
        // Load the list of erased ids, because the input topics still hold the records of erased customers.
        begin(erased: configuration.erasure == nil ? ErasedList() : try live?.erased() ?? ErasedList())
        let records = MergedRecords(try plan.sources(live), configuration, registry)
        while !isCancelled(), let (record, input) = try records.next() { try process(record, input) }
        finish(until: until)
    }

    /// A caller that has the records itself calls this, `process` for each record and then `finish`, instead of `run`.
    package func begin(erased: ErasedList = ErasedList()) {
        router = OfflineRouter(configuration, applier, owners: owners, aliases: aliases, erased: erased)
        for input in plan.inputs { input.mapper?.mapper.router = router?.router }
        // The engine's clock dates the updates that have no time, and so decides who gets a moved order.
        collector?.alsoApplies = plan.inputs.contains { $0.source?.movesOrders == true }
    }

    package func finish(until: Int64?) {
        let context = RecordContext(input: 0, key: nil, timestamp: nil, wallTime: now)
        router?.announceUndatedRequests(at: until ?? now, context)
        watch?.catchUp(to: until)
        applyAnnouncements()
        finishSlice(advancingTo: until)
        while !engine.isSettled { finishSlice() }
    }

    package func process(_ record: OfflineRecord, _ input: OfflineInput) throws(TextFailure) {
        var context = RecordContext(
            input: input.mappingIndex, key: record.key, timestamp: record.timestamp, wallTime: now)
        guard let mapper = input.mapper else {
            if !record.headers.isEmpty {
                context.readHeaders(record.headers, configuration.version.mappings[input.mappingIndex])
            }
            // If the record comes from a topic, check its key as the daemon does, because the key determines which
            // shard holds the customer.
            let isKeyed = record.origin.file == nil
            let disposition = applier.applyStandalone(
                record.value, context, isKeyed: isKeyed, cutoff: cutoff, mutesBackfill: mutesBackfill,
                collector: collector)
            if !isKeyed && record.hasKnownKey {
                compareKey(of: record, disposition, applier.decoders[input.mappingIndex])
            }
            return process(disposition, record)
        }
        mapper.defaultUpdateTime = engine.clock ?? .min
        let outcome = try mapper.read(record, now: now)
        watch?.note(outcome, of: mapper.mapper, from: watch?[input.topic], arrivedAt: nil)
        applyAnnouncements()
        switch outcome {
        case .events: route(mapper.mapper.events, context) { process($0, record) }
        case .skipped(let reason):
            if reason == .noMatchingRule { recordUnmappedKind(mapper.mapper) }
            process(.skipped, record)
        case .rejected(let rejection): process(.rejected(rejection), record)
        case .waiting(let reason): throw TextFailure(text: "cannot read \(record.location) yet: \(reason)")
        }
        if !mapper.mapper.refusals.isEmpty { route(mapper.mapper.refusals, context) { _ in } }
    }

    private func applyAnnouncements() {
        guard let watch, !watch.announcements.isEmpty else { return }
        for record in exchange(&watch.announcements, with: []) {
            _ = applier.apply(record, RecordContext(input: 0, key: nil, timestamp: nil, wallTime: now), mute: .none)
            if record.kind == .ordersMissing, let time = record.time { onMissingOrders(time, watch.status) }
        }
    }

    /// Applies the mapped events of one record, and passes each outcome to `count`.
    private func route(_ events: [RecordMapper.Event], _ context: RecordContext, count: (Disposition) -> Void) {
        func apply(_ event: RecordMapper.Event, _ json: UnsafeRawBufferPointer) {
            var context = context
            (context.addsToOrder, context.isBackfill) = (event.addsToOrder, event.isBackfill)
            context.isUndated = event.isUndated
            let disposition = applier.applyStandalone(
                json, context, isKeyed: false, cutoff: cutoff, mutesBackfill: mutesBackfill, collector: collector)
            count(disposition)
        }
        guard let router else {
            for event in events { apply(event, event.json) }
            return
        }
        let disposition = router.route(
            events, context, cutoff: cutoff, mutesBackfill: mutesBackfill, collector: collector, apply: apply)
        if let disposition { count(disposition) }
    }

    private func compareKey(of record: OfflineRecord, _ disposition: Disposition, _ decoder: RecordDecoder) {
        switch disposition {
        case .rejected, .skipped, .control: return
        case .accepted, .duplicate, .unmatchedRefund: break
        }
        let customer = decoder.event.pointee.customer
        if record.key?.elementsEqual(customer) != true { keyMismatches += 1 }
    }

    private func process(_ disposition: Disposition, _ record: OfflineRecord) {
        counts.count(disposition)
        if case .rejected(let rejection) = disposition { onRejection(record, rejection) }
        recordsInSlice += 1
        if recordsInSlice >= recordsPerSlice { finishSlice() }
    }

    private func finishSlice(advancingTo time: Int64? = nil) {
        recordsInSlice = 0
        engine.finishSlice(advancingTo: time)
        engine.takeEffects(onEffect)
        onSliceEnd()
    }

    // MARK: Reporting

    /// Remembers a record's event type when nothing in the intake's mapping matches the record.
    private func recordUnmappedKind(_ mapper: RecordMapper) {
        remainingKindSamples -= 1
        let values = mapper.explanations.first?.decidingValues.compactMap(\.value) ?? []
        // Choose the value that looks like a type name. In `success: true, eventCode: EXPIRE` that is the second one.
        let kind = values.first { $0.contains(where: \.isLetter) && !["true", "false"].contains($0.lowercased()) }
        guard remainingKindSamples > 0, let kind else { return }
        if !unmappedKinds.contains(kind) { unmappedKinds.append(kind) }
    }

    /// The unmapped event types from all inputs.
    package var skippedKinds: [String] {
        var kinds = unmappedKinds
        for kind in applier.decoders.flatMap(\.skippedKinds).map({ String(decoding: $0, as: UTF8.self) })
        where !kinds.contains(kind) { kinds.append(kind) }
        return kinds
    }

    /// The number of attribute and dimension values that could not be used or stored.
    package var droppedPortraitValues: UInt64 { applier.droppedPortraitValues }

    /// The number of rejected records for each reason that occurred.
    package var reasons: [(name: String, count: UInt64)] {
        RejectionReason.allCases.map { ($0.name, counts.reasons[Int($0.rawValue)]) }.filter { $0.1 > 0 }
    }

    /// Throws if none of the records could be used. The error explains why.
    package func requireUsableRecords() throws(TextFailure) {
        if counts.accepted + counts.duplicates + counts.unmatchedRefunds > 0 { return }
        if counts.consumed == 0 { throw TextFailure(text: "there are no records") }
        var parts = reasons.sorted { $0.count > $1.count }.map { "\($0.count) rejected: \($0.name)" }
        if counts.skipped > 0 {
            let later = cutoff.map { " or dated after \(CivilTime.text($0))" } ?? ""
            let kinds =
                skippedKinds.isEmpty ? "" : ", with unmapped event types: \(skippedKinds.joined(separator: ", "))"
            parts.append("\(counts.skipped) skipped\(later)\(kinds)")
        }
        throw TextFailure(
            text: ShellText.escaped(
                "no record could be used (\(parts.joined(separator: "; "))). Run 'rfmd validate' with --sample or --topic to see why"
            ))
    }

    /// A one-sentence summary of the rejected records, for commands that do not list them. It is nil if no record was
    /// rejected.
    package var rejectionSummary: String? {
        if counts.rejected == 0 { return nil }
        let reasons = reasons.map { "\($0.count) \($0.name)" }.joined(separator: ", ")
        return
            "\(counts.rejected) of \(counts.consumed.counted("record")) \(counts.rejected == 1 ? "was" : "were") rejected (\(reasons)): 'rfmd replay' lists them"
    }
}
