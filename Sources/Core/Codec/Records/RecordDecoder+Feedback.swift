// Decodes feedback events, in which a marketing system reports a customer's reaction to a campaign. An unsubscribe
// requires only a customer id, so that a problem in another field never causes the unsubscribe to be lost.
import CSimdJSON
import Model

extension RecordDecoder {
    /// The fallback time for an unsubscribe that has no usable time. It is too far in the future to be accepted, so the
    /// caller has to replace it by calling `redateUnsubscribe`.
    package static let unknownTime = Limits.latestTime
    /// The fallback event id for an unsubscribe that has no usable id.
    private static let unknownID: StaticString = "unknown"

    @inline(never)
    func readFeedback(_ values: UnsafePointer<csj_value>) throws(Rejection) -> Decoded {
        guard let (kind, update) = try feedback?.decode(values) else { return .skipped }
        (writableEvent.pointee.amount, writableEvent.pointee.portrait) = (nil, update)
        isUnsubscribe = kind == .unsubscribed
        guard isUnsubscribe else {
            try readIDsAndTime(.feedback)
            return .event
        }
        try readCustomer(.feedback)
        let id =
            (try? eventIdentifier(.eventID, required: true))
            ?? UnsafeRawBufferPointer(start: Self.unknownID.utf8Start, count: Self.unknownID.utf8CodeUnitCount)
        (writableEvent.pointee.event, writableEvent.pointee.order) = (id, id)
        writableEvent.pointee.occurredAt = (try? time(.occurredAt)) ?? Self.unknownTime
        return .event
    }

    /// If the decoded event is an unsubscribe, replaces its time and returns true. Call this instead of rejecting an
    /// event that is too far in the future.
    package func redateUnsubscribe(to time: Int64) -> Bool {
        guard event.pointee.kind == .feedback, isUnsubscribe else { return false }
        writableEvent.pointee.occurredAt = time
        return true
    }
}
