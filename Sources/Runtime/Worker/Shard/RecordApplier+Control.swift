// Applies control records, which tell a shard to erase or merge customers. A shard is the customer state of one
// partition.
//
// Control records are rfmd's own, and have nothing to do with Kafka's transaction markers. They are written by the
// intake, the stage that maps and repartitions source records. They are applied regardless of the active rules version,
// because a shard may read such a record before it has installed the version that enables merges or erasures.
import Codec
import Engine
import Model

/// The state of a customer who was merged into another customer and removed from this shard. It is written to the relay
/// topic, from which the intake forwards it to the shard of the surviving customer.
package struct Handover: Equatable, Sendable {
    package var customer: [UInt8]
    package var record: ControlRecord
}

extension RecordApplier {
    /// Handles a record that the event decoder rejected. If it is a control record, applies it. Otherwise returns
    /// `rejection`.
    @inline(never)
    func applyControl(_ value: UnsafeRawBufferPointer?, _ context: RecordContext, else rejection: Rejection)
        -> Disposition
    {
        guard context.input == controlInput, let record = ControlRecord(value) else { return .rejected(rejection) }
        let timestamp = context.timestamp ?? context.wallTime
        let isBackfill = timestamp < engine.emitFrom || context.isBackfill
        return apply(record, context, mute: isBackfill ? .backfill : context.wasSentBefore ? .rebuild : .none)
    }

    /// Applies a control record to the customer whose id is `context.key`. A `leave` record removes the customer and
    /// appends their state to `handovers`.
    package func apply(_ record: ControlRecord, _ context: RecordContext, mute: Mute) -> Disposition {
        if record.kind == .filler { return .control }
        let knownAt = min(context.timestamp ?? context.now, context.now)
        if record.kind.isAboutOrders {
            if record.kind == .importEnds { engine.holdDuringImport(nil, readAt: context.now) }
            noteOrders(record, at: version.clockMode == .wall ? knownAt : nil)
            return .control
        }
        guard let customer = context.key, (1...Limits.customerIDBytes).contains(customer.count) else {
            return .rejected(Rejection(.customerIDLength, field: Field.customerID.name))
        }
        let time = version.clockMode == .wall ? knownAt : record.time
        if context.isBackfill { engine.holdDuringImport(customer, readAt: context.now) }
        let announcedAt = record.announcesUnknown ? knownAt : nil
        switch record.kind {
        case .erase:
            engine.erase(customer, at: time, announcedAt: announcedAt, mute: context.wasSentBefore ? .rebuild : .none)
        case .eraseSpellings:
            for id in spellings(of: Array(customer)) {
                id.withUnsafeBytes {
                    engine.erase($0, at: time, announcedAt: nil, mute: context.wasSentBefore ? .rebuild : .none)
                }
            }
        case .consent:
            guard let history = record.state.withUnsafeBytes({ ContactHistory(encoded: $0) }) else {
                return .rejected(Rejection(.wrongField, expected: "statements about consents"))
            }
            engine.receive(history, for: customer, at: time, mute: mute)
        case .leave:
            var reply = ControlRecord(.state)
            reply.merge = record.merge
            reply.state = record.survivor.withUnsafeBytes {
                engine.leave(customer, into: $0, at: time, announcedAt: announcedAt, mute: mute)
            }
            // If the state is being rebuilt from the inputs, this record was read before, and the customer's state was
            // sent then.
            if !context.wasSentBefore { handovers.append(Handover(customer: Array(customer), record: reply)) }
        case .suspend: engine.suspend(customer, at: time, mute: mute)
        case .join:
            let isIntact = record.state.withUnsafeBytes {
                engine.join(
                    customer, state: $0, isLast: record.isLast, followsSender: version.clockMode == .event,
                    wasSentBefore: context.wasSentBefore)
            }
            if !isIntact { return .rejected(Rejection(.wrongField, expected: "the state of a merged customer")) }
        case .state, .filler, .ordersMissing, .ordersComplete, .importBegins, .importEnds, .timeStops, .timeResumes:
            return .skipped
        }
        return .control
    }

    private func noteOrders(_ record: ControlRecord, at now: Int64?) {
        let time = record.time ?? Limits.earliestTime
        switch record.kind {
        case .importBegins: engine.beginImport(isAnnounced: record.isAnnounced, after: record.endOfHistory)
        case .importEnds: engine.endImport(until: time, at: now)
        case .timeStops: engine.stopTime(at: time, now: now)
        case .timeResumes: engine.resumeTime(at: now)
        default: engine.noteOrders(areMissing: record.kind == .ordersMissing, at: time)
        }
    }

    private func spellings(of address: [UInt8]) -> [[UInt8]] {
        let reader = CustomerReader(engine)
        let customers: [[UInt8]] = (0..<reader.customerCount).compactMap { ordinal in
            reader.withID(ordinal) { $0.count >= address.count && $0.respelledAddress == address ? Array($0) : nil }
        }
        // An id that waits for its import would otherwise become a customer when the wait ends.
        let awaited = engine.isAwaitingImport ? engine.awaitedIDs : []
        return customers + awaited.filter { id in id.withUnsafeBytes { $0.respelledAddress == address } }
    }
}
