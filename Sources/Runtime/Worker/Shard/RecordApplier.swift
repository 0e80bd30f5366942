// Takes the records of one shard through decoder and engine: the same way for live work, recovery and files.
import Codec
import Engine
import Model

/// What is known of a record besides its value.
package struct RecordContext {
    /// Index of the input in the version's mappings.
    package var input: Int
    package var key: UnsafeRawBufferPointer?
    /// The Kafka timestamp, ms; nil if the broker gave none.
    package var timestamp: Int64?
    /// The machine's clock as the slice read it, ms.
    package var reading: Int64
    /// It lies below what was committed before a rebuild.
    package var wasSentBefore = false
    /// Header `rfm-backfill`.
    package var isBackfill = false
    /// The same with the value `told`: an import found that the order may have been told before.
    package var isToldAgain = false
    /// Header `rfm-adds-to-order`: a purchase is a further line of an order that is known, whatever its input says of others.
    package var addsToOrder = false
    /// CloudEvents' headers, if the input is read for them and the record has any.
    package var attributes: CloudEventAttributes?

    package init(input: Int, key: UnsafeRawBufferPointer?, timestamp: Int64?, reading: Int64) {
        self.input = input
        self.key = key
        self.timestamp = timestamp
        self.reading = reading
    }

    /// What the record's headers say, as far as its input is read for them.
    package mutating func take(_ headers: [RecordHeader], _ mapping: Mapping) {
        for header in headers {
            switch header.name {
            case "rfm-backfill":
                isBackfill = true
                isToldAgain = header.value?.elementsEqual("told".utf8) == true
            case "rfm-adds-to-order": addsToOrder = true
            case let name where name.hasPrefix("ce_") && mapping.readsCloudEventHeaders:
                var attributes = self.attributes ?? CloudEventAttributes()
                attributes.take(name, header.value)
                self.attributes = attributes
            default: break
            }
        }
    }
}

/// One shard's decoders and engine under one version: another one is made when a version was installed in the engine.
package final class RecordApplier {
    package let engine: Engine
    package let version: Version
    /// Of each input.
    package let decoders: [RecordDecoder]
    private let followsTheWall: Bool
    private let maxFuture: Int64
    /// How far the machine's clock may be behind before it costs a record, ms: whole time zones and more.
    static let clockTolerance: Int64 = 86_400_000

    package init(engine: Engine, version: Version) {
        self.engine = engine
        self.version = version
        decoders = version.mappings.map { RecordDecoder($0, money: version.money) }
        followsTheWall = version.clockMode == .wall
        maxFuture = version.maxFuture
    }

    /// Applies one record of Kafka.
    package func apply(_ value: UnsafeRawBufferPointer?, _ context: RecordContext) -> Disposition {
        apply(value, context, decoders[context.input])
    }

    /// `decoder` is that of the record's input. The loop over a slice has it at hand: looking it up for each record would count a reference each
    /// time.
    func apply(_ value: UnsafeRawBufferPointer?, _ context: RecordContext, _ decoder: RecordDecoder) -> Disposition {
        switch decoder.decode(value, headers: context.attributes) {
        case .skipped: return .skipped
        case .rejected(let rejection): return .rejected(rejection)
        case .event:
            let event = decoder.event
            guard let key = context.key, key.isSame(as: event.pointee.customer) else {
                return .rejected(Rejection(.keyMismatch, field: Field.customerID.name))
            }
            let timestamp = context.timestamp ?? context.reading
            let known = followsTheWall ? min(timestamp, context.reading) : timestamp
            // Who is ahead of this machine by minutes is most likely right, and the machine behind (docs/development/decisions/0026).
            let latest =
                followsTheWall ? min(timestamp, context.reading + RecordApplier.clockTolerance) : timestamp
            if event.pointee.occurredAt > latest + maxFuture {
                return .rejected(Rejection(.tooFarInFuture, field: Field.occurredAt.name))
            }
            if followsTheWall && isUpdated(decoder, after: context.reading + RecordApplier.clockTolerance + maxFuture) {
                return .rejected(RecordApplier.updatedInFuture)
            }
            let isBackfill = timestamp < engine.emitFrom || context.isBackfill || event.pointee.isBackfill
            let mute: Mute = isBackfill ? .backfill : context.wasSentBefore ? .rebuild : .none
            return apply(
                decoder, at: followsTheWall ? known : event.pointee.occurredAt, mute: mute, context)
        }
    }

    /// Applies one record for who only wants to see what follows: event clock, nothing muted. What lies too far ahead of the machine's clock is
    /// rejected: else one device with a wrong clock would lead everybody's. `isKeyed`: the record's key must be its customer.
    package func applyAlone(
        _ value: UnsafeRawBufferPointer?, _ context: RecordContext, isKeyed: Bool
    ) -> Disposition {
        let decoder = decoders[context.input]
        switch decoder.decode(value, headers: context.attributes) {
        case .skipped: return .skipped
        case .rejected(let rejection): return .rejected(rejection)
        case .event:
            let event = decoder.event
            if isKeyed, context.key?.isSame(as: event.pointee.customer) != true {
                return .rejected(Rejection(.keyMismatch, field: Field.customerID.name))
            }
            let latest = context.reading + maxFuture
            if event.pointee.occurredAt > latest {
                return .rejected(Rejection(.tooFarInFuture, field: Field.occurredAt.name))
            }
            if isUpdated(decoder, after: latest) { return .rejected(RecordApplier.updatedInFuture) }
            return apply(decoder, at: event.pointee.occurredAt, mute: .none, context)
        }
    }

    private static let updatedInFuture = Rejection(
        .tooFarInFuture, field: Field.updatedAt.name, expected: "a time that is not in the future")

    /// An order that was changed in the future would hold against all that is told of it until then.
    @inline(__always)
    private func isUpdated(_ decoder: RecordDecoder, after latest: Int64) -> Bool {
        guard decoder.event.pointee.kind == .order, let updated = decoder.standing.pointee.updatedAt else {
            return false
        }
        return updated > latest
    }

    /// Applies what `decoder` has decoded.
    private func apply(
        _ decoder: RecordDecoder, at instant: Int64, mute: Mute, _ context: RecordContext
    ) -> Disposition {
        let event = decoder.event
        let input = EngineInput(
            kind: RecordApplier.kind(event.pointee.kind), customer: event.pointee.customer,
            event: event.pointee.event, order: event.pointee.order, occurredAt: event.pointee.occurredAt,
            amount: event.pointee.amount, addsToOrder: decoder.mapping.addsToOrder || context.addsToOrder,
            clickDeduplication: decoder.mapping.clickDeduplication, mute: mute,
            paid: event.pointee.isForeign ? decoder.paid : nil,
            standing: event.pointee.kind == .order ? decoder.standing : nil,
            isHistory: context.isBackfill && !context.isToldAgain, isToldAgain: context.isToldAgain)
        switch engine.apply(input, at: instant) {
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
        }
    }
}
