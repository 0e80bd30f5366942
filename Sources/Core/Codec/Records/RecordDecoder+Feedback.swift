// Decodes feedback events, in which a marketing system reports a customer's reaction to a campaign. An unsubscribe
// requires only a customer id, so that a problem in another field can never cause it to be lost.
import CSimdJSON
import Model

extension RecordDecoder {
    /// The time that is given to an unsubscribe without a usable time. It is too far in the future to be accepted, so
    /// the caller has to replace it with `redateUnsubscribe`.
    package static let unknownTime = Limits.latestTime
    /// The event id that is given to an unsubscribe without a usable id.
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

    /// Replaces the time of the decoded event if it is an unsubscribe, and returns whether it is one. Call it instead of
    /// rejecting an event that is too far in the future.
    package func redateUnsubscribe(to time: Int64) -> Bool {
        guard event.pointee.kind == .feedback, isUnsubscribe else { return false }
        writableEvent.pointee.occurredAt = time
        return true
    }
}
