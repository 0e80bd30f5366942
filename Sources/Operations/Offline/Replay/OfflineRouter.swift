// Merges and erases customers for commands that run outside the daemon, such as `rfmd replay`. It also handles links,
// which are the merges that rfmd infers when an event lists additional ids for its customer.
//
// A merge has two steps: the engine removes one customer and hands over their state, and that state is then added to
// the surviving customer. All customers are in one engine here, so both steps happen immediately.
import Codec
import Config
import Engine
import Intake
import Model
import Settings
import Worker

final class OfflineRouter {
    let router: CustomerRouter
    private let applier: RecordApplier
    private let owners: OrderOwnerIndex
    private let json = ByteBuffer()
    /// The latest event time so far, in ms. It is used as the timestamp for file records that have none.
    private var latestTime = Int64.min
    /// The merges and erasures that a file begins with. They have no time yet, so they are not announced yet.
    private var undatedRequests: [(record: ControlRecord, customer: [UInt8], isMuted: Bool)] = []

    /// Returns nil if neither `identity` nor `erasure` is configured.
    init?(
        _ configuration: Configuration, _ applier: RecordApplier, owners: OrderOwnerIndex, aliases: AliasTable,
        erased: ErasedList
    ) {
        var erasure = configuration.erasure
        if !configuration.settings.routesCustomers { return nil }
        // Lift the hourly limit on erasures. The limit guards against a runaway producer, but a replay reads years of
        // requests in seconds.
        erasure?.maxPerHour = .max
        router = CustomerRouter(identity: configuration.identity, erasure: erasure, aliases: aliases, erased: erased)
        router.consents = ConsentReader(applier.version, topic: configuration.outputs.events)
        (self.applier, self.owners) = (applier, owners)
    }

    /// Routes the events of one record, and passes each remaining event to `apply` together with its JSON. If the
    /// customer has been merged, the JSON carries the surviving id. Events after `cutoff` are dropped, except erase
    /// requests. Returns the outcome to count for the record if the record is rejected or `apply` was never called, and
    /// nil otherwise.
    func route(
        _ events: [RecordMapper.Event], _ context: RecordContext, cutoff: Int64?, mutesBackfill: Bool,
        collector: EventCollector?, apply: (RecordMapper.Event, UnsafeRawBufferPointer) -> Void
    ) -> Disposition? {
        // As in the daemon, a record that is dated too far in the future is rejected before it can link ids or move an
        // order to another customer.
        if events.contains(where: { $0.kind != .erase && $0.occurredAt > context.wallTime + applier.version.maxFuture })
        {
            return .rejected(Rejection(.tooFarInFuture, field: Field.occurredAt.name))
        }
        let events = events.filter { $0.kind == .erase || $0.time ?? .min <= cutoff ?? .max }
        for case let time? in events.map(\.time) { latestTime = max(latestTime, min(time, context.wallTime)) }
        let knownTime = context.timestamp ?? (latestTime == .min ? applier.engine.clock : latestTime)
        if let knownTime { announceUndatedRequests(at: knownTime, context) }
        var disposition: Disposition? = .skipped
        var states: [Handover] = []
        func handle(_ output: CustomerRouter.Output) {
            switch output {
            case .event(let event, let survivor):
                json.removeAll()
                if let survivor { event.appendJSON(for: survivor, to: json) }
                apply(event, survivor == nil ? event.json : json.bytes)
                disposition = nil
            case .control(var record, let customer, let isBackfill):
                // This router has seen every spelling, so the engine need not search for more.
                if record.kind == .eraseSpellings { return }
                if disposition != nil { disposition = .control }
                if let time = record.time { record.time = min(time, cutoff ?? .max, context.wallTime) }
                let isMuted = mutesBackfill && isBackfill
                if knownTime == nil && record.announcesUnknown {
                    undatedRequests.append((record, customer, isMuted))
                    record.announcesUnknown = false
                }
                states += self.apply(record, customer, context, isMuted: isMuted, collector)
            }
        }
        let receivedAt = context.timestamp ?? max(latestTime, Limits.earliestTime)
        let rejection = router.route(events, receivedAt: receivedAt, now: context.wallTime, handle)
        // Complete the merges last. As in the daemon, the rules are then evaluated once for the surviving customer,
        // after the event that caused the link.
        for state in states { router.receive(state.record, of: state.customer, handle) }
        // As in the daemon, the orders of an erased customer become anonymous.
        for id in router.takeChanges().erasedIDs { _ = owners.forget(id) }
        return rejection.map { .rejected($0) } ?? disposition
    }

    /// Announces the requests that a file began with. Their ids are no customers, so a second run changes no state.
    func announceUndatedRequests(at time: Int64, _ context: RecordContext) {
        if undatedRequests.isEmpty { return }
        var context = context
        context.timestamp = time
        for (record, customer, isMuted) in exchange(&undatedRequests, with: []) {
            _ = apply(record, customer, context, isMuted: isMuted, nil)
        }
    }

    /// Applies a control record (an erasure or one step of a merge) to the engine. Returns the state of any customer
    /// that was merged away. The caller must add that state to the surviving customer.
    private func apply(
        _ record: ControlRecord, _ customer: [UInt8], _ context: RecordContext, isMuted: Bool,
        _ collector: EventCollector?
    ) -> [Handover] {
        var context = context
        context.timestamp = context.timestamp ?? max(latestTime, Limits.earliestTime)
        customer.withUnsafeBytes { id in
            context.key = id
            // If the events go to a collector, the engine may be empty. Apply the record anyway, because a merge
            // completes only after the engine has handed over a state.
            _ = applier.apply(record, context, mute: isMuted ? .backfill : .none)
            collector?.receiveControl(record, id)
        }
        return exchange(&applier.handovers, with: [])
    }
}
