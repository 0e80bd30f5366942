// Looks up what users have recorded about one customer, and under which reason their next call is stored.
import Engine
import History
import Model
import Rules

package struct CallHistory: Sendable {
    /// The customer's current id.
    package let id: [UInt8]
    /// The calls and notes, oldest first, each with the current or former id under which it is stored.
    package let marks: [(id: [UInt8], mark: FollowUpMark)]
    package let reason: String
    package let episode: Int64
    package let today: Int64
    /// Whether a call list would bring the customer back on a chosen day.
    package let mayCallBack: Bool
    /// The future day for which a user has planned a call-back, if that plan still holds.
    package let plannedDay: Int64?
    private let returnsOn: Int64?

    package init(of ordinal: Int, _ entries: FollowUpEntries) {
        let reader = entries.reader
        let features = reader.features(ordinal)
        let calls = CustomerMarks(of: ordinal, lastOrder: features.lastOrder, reader, among: entries.storedMarks)
        let cause = features.ordersTotal > 0 ? entries.reason(ordinal, features, calls) : nil
        (id, today) = (reader.id(of: ordinal), entries.today)
        marks = CustomerMarks.withNotes(of: ordinal, reader, among: entries.storedMarks)
        (reason, episode) = (entries.name(of: cause?.reason ?? .routine), cause?.episode ?? features.lastOrder)
        mayCallBack =
            features.ordersTotal > 0 && entries.consent.mayContact(ordinal)
            && entries.yearlySpend(ifEligible: ordinal) != nil
        let entry = mayCallBack ? entries.call(ordinal)?.entry : nil
        returnsOn = entry?.status == .putOff ? entry?.callBackDay : nil
        plannedDay = returnsOn == nil ? nil : calls.all.last?.mark.putOffUntil
    }

    package func write(showsNotes: Bool, to json: JSONWriter) {
        json.objects("calls", marks.reversed().map(\.mark).filter { showsNotes || !$0.isNoteOnly }) { mark in
            mark.write(showsNote: showsNotes, to: json)
            json.bool("note_only", mark.isNoteOnly)
        }
        json.string("returns_on", returnsOn.map(dayText))
        json.bool("may_call_back", mayCallBack)
    }
}
