// Decodes and validates input records and applies them to the engine. The engine holds one shard, the customers of one
// partition, and evaluates the rules. Live processing, journal replay and file input all use this code.
import Codec
import Engine
import Intake
import Model

/// Everything about a record except its value.
package struct RecordContext {
    /// The record's input, as an index into the rules version's mappings.
    package var input: Int
    package var key: UnsafeRawBufferPointer?
    /// The Kafka timestamp in ms, or nil if the broker supplied none.
    package var timestamp: Int64?
    /// When the record's slice was created, in wall-clock ms. A slice is a group of records that are applied together.
    package var wallTime: Int64
    /// The known time, if `wallTime` is an unconfirmed leap. The record is checked as usual, but applied no later.
    package var heldAt = Int64.max
    /// True if the record is being read again to rebuild lost state. Its offset had already been committed before the
    /// rebuild, so its events were already sent.
    package var wasSentBefore = false
    /// True if the record has the `rfm-backfill` header. Backfill is old data that updates customers without emitting
    /// events.
    package var isBackfill = false
    /// True if the `rfm-backfill` header has the value `told`. An import sets this value on orders that rfmd may have
    /// received before.
    package var isReimported = false
    /// True if the record has the `rfm-adds-to-order` header. The purchase is then another line of a known order,
    /// regardless of how its input is configured.
    package var addsToOrder = false
    /// True if the record has the header `SourceRecord.undatedHeader`.
    package var isUndated = false
    /// The CloudEvents attributes from the record's headers, if any. They are set only if the input is configured to
    /// read them.
    package var attributes: CloudEventAttributes?

    static let backfillHeader = "rfm-backfill"

    package init(input: Int, key: UnsafeRawBufferPointer?, timestamp: Int64?, wallTime: Int64) {
        self.input = input
        self.key = key
        self.timestamp = timestamp
        self.wallTime = wallTime
    }

    @inline(__always)
    package init(input: Int, key: UnsafeRawBufferPointer?, timestamp: Int64?, in slice: Slice) {
        self.init(input: input, key: key, timestamp: timestamp, wallTime: slice.leaptTo ?? slice.wallTime)
        if slice.leaptTo != nil { heldAt = slice.wallTime }
    }

    /// The latest time to which the record may move the wall clock of its shard.
    var now: Int64 { min(wallTime, heldAt) }

    /// Sets the fields that come from headers. CloudEvents headers are only read if `mapping` asks for them.
    package mutating func readHeaders(_ headers: [RecordHeader], _ mapping: Mapping) {
        for header in headers {
            switch header.name {
            case RecordContext.backfillHeader:
                isBackfill = true
                isReimported = header.value?.elementsEqual("told".utf8) == true
            case "rfm-adds-to-order": addsToOrder = true
            case SourceRecord.undatedHeader: isUndated = true
            case let name where name.hasPrefix("ce_") && mapping.readsCloudEventHeaders:
                var attributes = self.attributes ?? CloudEventAttributes()
                attributes.addHeader(name, header.value)
                self.attributes = attributes
            default: break
            }
        }
    }
}

/// A shard's decoders and engine for one rules version. Installing another version in the engine requires a new
/// applier.
package final class RecordApplier {
    package let engine: Engine
    package let version: Version
    /// One decoder per input.
    package let decoders: [RecordDecoder]
    /// The topic to which rfmd writes the records that it has mapped and repartitioned, and that topic's index among
    /// the inputs. It is the only input that has control records, which erase and merge customers.
    let controlTopic: String?
    package let controlInput: Int?
    /// The state of each customer who was merged into another since the caller last emptied this array.
    package var handovers: [Handover] = []
    private let usesWallClock: Bool
    private let maxFuture: Int64
    /// The time of the latest event that was passed to a collector. It stands in for the engine's clock.
    private var latestCollectedTime: Int64?
    /// How far the local clock may run behind before records are rejected, in ms. One day is more than any time zone
    /// error.
    package static let clockTolerance: Int64 = 86_400_000

    package init(engine: Engine, version: Version, controlTopic: String? = nil) {
        (self.controlTopic, controlInput) = (controlTopic, version.mappings.firstIndex { $0.topic == controlTopic })
        self.engine = engine
        self.version = version
        decoders = version.mappings.map {
            RecordDecoder(
                $0, money: version.money, schema: version.schema, contact: version.contact, edition: version.edition)
        }
        usesWallClock = version.clockMode == .wall
        maxFuture = version.maxFuture
    }

    /// The number of customer attributes and order details, such as categories, that the decoders could not use or the
    /// engine could not store. The decoders' counts restart from zero with each new applier.
    package var droppedPortraitValues: UInt64 {
        decoders.reduce(engine.droppedPortraitValues) { $0 + $1.droppedPortraitValues }
    }

    /// Call this before each slice's records and timers.
    package func noteWallTime(of slice: Slice) { engine.wallTime = usesWallClock ? slice.wallTime : nil }

    /// Applies one Kafka record.
    package func apply(_ value: UnsafeRawBufferPointer?, _ context: RecordContext) -> Disposition {
        apply(value, context, decoders[context.input])
    }

    /// Applies one Kafka record with the decoder of its input. The per-record loop passes the decoder in, because
    /// looking it up would cost a retain and release per record.
    func apply(_ value: UnsafeRawBufferPointer?, _ context: RecordContext, _ decoder: RecordDecoder) -> Disposition {
        switch decoder.decode(value, headers: context.attributes) {
        case .skipped:
            keepRefusals(decoder, context)
            return .skipped
        case .rejected(let rejection):
            keepRefusals(decoder, context)
            return applyControl(value, context, else: rejection)
        case .event: return applyDecoded(decoder, isPending: false, context)
        case .pendingOrder:
            // An unpaid order is not a sale, so it counts as skipped even if it is applied as customer activity.
            if version.readsSignsOfLife { _ = applyDecoded(decoder, isPending: true, context) }
            return .skipped
        }
    }

    /// Checks the key and the time of the event that `decoder` has just decoded, and applies it.
    @inline(__always)
    private func applyDecoded(_ decoder: RecordDecoder, isPending: Bool, _ context: RecordContext) -> Disposition {
        let event = decoder.event
        guard let key = context.key, key.hasSameBytes(as: event.pointee.customer) else {
            return .rejected(Rejection(.keyMismatch, field: Field.customerID.name))
        }
        let timestamp = context.timestamp ?? context.wallTime
        let knownAt = usesWallClock ? min(timestamp, context.wallTime) : timestamp
        // If a timestamp is minutes ahead of the local clock, it is most likely the local clock that is wrong
        // (docs/development/decisions/0026).
        let latest =
            usesWallClock ? min(timestamp, context.wallTime + RecordApplier.clockTolerance) : timestamp
        if event.pointee.occurredAt > latest + maxFuture,
            !decoder.redateUnsubscribe(to: usesWallClock ? knownAt : engine.clock ?? knownAt)
        {
            keepRefusals(decoder, context)
            return .rejected(Rejection(.tooFarInFuture, field: Field.occurredAt.name))
        }
        if usesWallClock && isUpdated(decoder, after: context.wallTime + RecordApplier.clockTolerance + maxFuture) {
            keepRefusals(decoder, context)
            return .rejected(.updatedInFuture)
        }
        let isBackfill = timestamp < engine.emitFrom || context.isBackfill || event.pointee.isBackfill
        let liveMute: Mute = context.wasSentBefore ? .rebuild : .none
        var input = input(decoder, isPending: isPending, mute: isBackfill ? .backfill : liveMute, context)
        if context.isBackfill && timestamp >= engine.emitFrom && engine.announces(input) { input.mute = liveMute }
        if context.isBackfill { engine.holdDuringImport(key, readAt: context.now) }
        if timestamp > context.heldAt && usesWallClock && event.pointee.kind != .feedback {
            removeLeap(from: &input, context)
        }
        return apply(input, at: usesWallClock ? min(knownAt, context.now) : event.pointee.occurredAt)
    }

    /// Gives the known time to a click or a profile that bears the date of a held leap. If that date is wrong, the event
    /// would override all others until then. A refusal keeps its date, so that no earlier grant can lift it.
    @inline(never)
    private func removeLeap(from input: inout EngineInput, _ context: RecordContext) {
        guard input.kind == .click || input.kind == .profile,
            input.occurredAt > context.wallTime - RecordApplier.clockTolerance
        else { return }
        let update = PortraitUpdate(input.portrait)
        let refusals = update.statements(version.schema, at: input.occurredAt, isLiveProfile: false)
        if refusals.isEmpty { input.occurredAt = max(context.heldAt, engine.clock ?? .min) }
    }

    /// Applies the refusals of a record that is otherwise unusable. They do not advance the clock.
    @inline(never)
    private func keepRefusals(_ decoder: RecordDecoder, _ context: RecordContext) {
        let timestamp = context.timestamp ?? context.wallTime
        let knownAt = usesWallClock ? min(timestamp, context.wallTime) : timestamp
        let fallback = usesWallClock ? knownAt : engine.clock ?? knownAt
        guard let refusals = decoder.salvageRefusals(latest: knownAt + maxFuture, fallback: fallback),
            let key = context.key, key.elementsEqual(refusals.customer)
        else { return }
        let isBackfill = timestamp < engine.emitFrom || context.isBackfill || decoder.event.pointee.isBackfill
        let mute: Mute = isBackfill ? .backfill : context.wasSentBefore ? .rebuild : .none
        engine.receive(refusals.history, for: key, at: nil, mute: mute)
    }

    /// Applies one record outside a worker, to preview the events that it causes. It uses event time. Backfill records
    /// emit events like any others, unless `mutesBackfill` is true.
    ///
    /// An event that is too far ahead of the wall clock is rejected, because one device with a wrong clock would
    /// otherwise advance the time for all customers. If `isKeyed` is true, the record's key must equal its customer id.
    /// Events and order updates dated after `cutoff` are skipped. If `collector` is set, the event is passed to the
    /// collector and not to the engine.
    package func applyStandalone(
        _ value: UnsafeRawBufferPointer?, _ context: RecordContext, isKeyed: Bool, cutoff: Int64? = nil,
        mutesBackfill: Bool = false, collector: EventCollector? = nil
    ) -> Disposition {
        let decoder = decoders[context.input]
        switch decoder.decode(value, headers: context.attributes) {
        case .skipped: return keepingRefusals(.skipped)
        case .rejected(let rejection):
            guard context.input == controlInput, let record = ControlRecord(value) else {
                return keepingRefusals(.rejected(rejection))
            }
            if record.kind != .erase, let cutoff, record.time ?? .min > cutoff { return .skipped }
            if let key = context.key { collector?.receiveControl(record, key) }
            // In a merge, a `leave` record removes the old id and hands over its state. Discard that state, because the
            // topic already holds the `join` record that adds it to the id that remains.
            defer { handovers = [] }
            return self.apply(record, context, mute: mutesBackfill && context.isBackfill ? .backfill : .none)
        case .event: return apply(isPending: false)
        case .pendingOrder:
            if version.readsSignsOfLife { _ = apply(isPending: true) }
            return .skipped
        }

        func keepingRefusals(_ disposition: Disposition) -> Disposition {
            let fallback = latestCollectedTime ?? engine.clock ?? context.wallTime
            guard let refusals = decoder.salvageRefusals(latest: context.wallTime + maxFuture, fallback: fallback),
                !isKeyed || context.key?.elementsEqual(refusals.customer) == true,
                let time = refusals.history.statements.first?.time, time <= cutoff ?? .max
            else { return disposition }
            var record = ControlRecord(.consent, time: time)
            record.state = refusals.history.encoded
            let isMuted = mutesBackfill && (context.isBackfill || decoder.event.pointee.isBackfill)
            refusals.customer.withUnsafeBytes {
                collector?.receiveControl(record, $0)
                engine.receive(refusals.history, for: $0, at: nil, mute: isMuted ? .backfill : .none)
            }
            return disposition
        }

        func apply(isPending: Bool) -> Disposition {
            let event = decoder.event
            if collector?.backdatesImportedOrders == true || cutoff.map({ isUpdated(decoder, after: $0) }) == true {
                decoder.backdateImportedOrder()
            }
            let latest = context.wallTime + maxFuture
            if event.pointee.occurredAt > latest {
                _ = decoder.redateUnsubscribe(to: latestCollectedTime ?? engine.clock ?? context.wallTime)
            }
            if let cutoff, event.pointee.occurredAt > cutoff || isUpdated(decoder, after: cutoff) { return .skipped }
            if isKeyed, context.key?.hasSameBytes(as: event.pointee.customer) != true {
                return .rejected(Rejection(.keyMismatch, field: Field.customerID.name))
            }
            if event.pointee.occurredAt > latest {
                return keepingRefusals(.rejected(Rejection(.tooFarInFuture, field: Field.occurredAt.name)))
            }
            if isUpdated(decoder, after: latest) { return keepingRefusals(.rejected(.updatedInFuture)) }
            let isMuted = mutesBackfill && (context.isBackfill || event.pointee.isBackfill)
            var input = input(decoder, isPending: isPending, mute: isMuted ? .backfill : .none, context)
            if isMuted && engine.announces(input) { input.mute = .none }
            guard let collector else { return self.apply(input, at: event.pointee.occurredAt) }
            latestCollectedTime = max(latestCollectedTime ?? .min, input.occurredAt)
            collector.receive(input, context.isUndated)
            if collector.alsoApplies { _ = self.apply(input, at: input.occurredAt) }
            return .accepted
        }
    }

    /// Returns true if the decoded record is an order update dated after `latest`. Such an update must be rejected,
    /// because it would override every other update of the order until that time.
    @inline(__always)
    private func isUpdated(_ decoder: RecordDecoder, after latest: Int64) -> Bool {
        guard decoder.event.pointee.kind == .order, let updated = decoder.orderState.pointee.updatedAt else {
            return false
        }
        return updated > latest
    }

    /// Returns the event that `decoder` has just decoded.
    @inline(__always)
    private func input(_ decoder: RecordDecoder, isPending: Bool, mute: Mute, _ context: RecordContext) -> EngineInput {
        let event = decoder.event
        return EngineInput(
            kind: isPending ? .pendingOrder : RecordApplier.kind(event.pointee.kind), customer: event.pointee.customer,
            event: event.pointee.event, order: event.pointee.order, occurredAt: event.pointee.occurredAt,
            amount: event.pointee.amount, addsToOrder: decoder.mapping.addsToOrder || context.addsToOrder,
            clickDeduplication: decoder.mapping.clickDeduplicationMilliseconds, mute: mute,
            paid: event.pointee.isForeignCurrency ? decoder.paid : nil,
            orderState: event.pointee.kind == .order ? decoder.orderState : nil,
            isBackfill: context.isBackfill && !context.isReimported, isReimported: context.isReimported,
            isLiveProfile: event.pointee.kind == .profile && !context.isBackfill && !event.pointee.isBackfill,
            isAnonymous: decoder.isAnonymous, portrait: event.pointee.portrait)
    }

    @inline(__always)
    private func apply(_ input: EngineInput, at time: Int64) -> Disposition {
        let outcome = engine.apply(input, at: time)
        if !input.portrait.isEmpty { engine.keepRefusals(of: input, after: outcome, at: time) }
        switch outcome {
        case .accepted: return .accepted
        case .unmatchedRefund: return .unmatchedRefund
        case .duplicate: return .duplicate
        case .refused(.customers): return .rejected(Rejection(.limitCustomers))
        case .refused(.entries): return .rejected(Rejection(.limitEntries))
        case .refused(.spend): return .rejected(Rejection(.limitSpend))
        case .refused(.bytes): return .rejected(Rejection(.limitBytes))
        }
    }

    private static func kind(_ kind: Mapping.Kind) -> EngineInput.Kind {
        switch kind {
        case .purchase: .purchase
        case .refund: .refund
        case .click: .click
        case .order: .order
        case .profile, .feedback: .profile
        case .erase: preconditionFailure("the decoder should have rejected the erase request")
        }
    }
}
