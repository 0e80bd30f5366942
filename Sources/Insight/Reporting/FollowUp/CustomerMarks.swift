// Decides from one customer's stored marks whether their follow-up is open, done or put off.
import Analysis
import Engine
import History
import Model
import Rules

package struct CustomerMarks {
    /// A mark, and the current or former customer id under which it is stored.
    package typealias Stored = (id: [UInt8], mark: FollowUpMark)

    /// How long a call to a customer without a warning also covers new reasons, in ms. The first warning often comes
    /// only days after the usual gap has passed, and should not cause a second call.
    private static let restAfterCall = 14 * CivilTime.millisecondsPerDay

    /// After a call that nobody answered, the customer returns to their call list in this many days.
    private static let retryDays: Int64 = 2
    /// After this many unanswered calls in a row, the customer rests as after any other call.
    private static let maxTries = 3

    /// The marks under all of the customer's ids, oldest first. Those that settle no follow-up are left out.
    package private(set) var all: [Stored] = []
    private var currentID: [UInt8] = []
    private let lastOrder: Int64

    package init(of ordinal: Int, lastOrder: Int64, _ reader: CustomerReader, among stored: [[UInt8]: [FollowUpMark]]) {
        self.lastOrder = lastOrder
        if stored.isEmpty { return }
        all = CustomerMarks.withNotes(of: ordinal, reader, among: stored).filter(\.mark.settlesFollowUp)
        if !all.isEmpty { currentID = reader.id(of: ordinal) }
    }

    /// Returns everything that users have recorded under the customer's ids, oldest first.
    static func withNotes(of ordinal: Int, _ reader: CustomerReader, among stored: [[UInt8]: [FollowUpMark]])
        -> [Stored]
    {
        reader.allIDs(of: ordinal).flatMap { id in (stored[id] ?? []).map { (id: id, mark: $0) } }
            .sorted { $0.mark.at < $1.mark.at }
    }

    /// Returns the marks that were set before a day began.
    func before(_ day: Int64, in zone: ZoneTable) -> CustomerMarks {
        var earlier = self
        earlier.all.removeAll { zone.day(of: $0.mark.at) >= day }
        return earlier
    }

    /// Whether a user has put off a follow-up since the customer's last order.
    var hasCallBack: Bool { all.contains { $0.mark.putOffUntil != nil && $0.mark.at >= lastOrder } }

    /// Returns the marks that apply to an occurrence of a reason, oldest first. The last one decides the status.
    func applying(to reason: FollowUpReason, named name: String, episode: Int64, now: Int64) -> [Stored] {
        all.filter { id, mark in
            if mark.reason == name && mark.episode == episode { return true }
            if mark.at < lastOrder { return false }
            // Putting off holds whatever the reason becomes, until a later mark settles it.
            if mark.putOffUntil != nil { return mark == all.last?.mark }
            // A merge can change the episode.
            if mark.reason == name && id != currentID { return true }
            // Continued silence is no new reason, except for a customer who was called before they were late.
            let wasEarly = [FollowUpReason.nearTopName, FollowUpReason.routineName].contains(mark.reason)
            if reason == .callBack || reason == .routine || reason == .pastGap && !wasEarly { return true }
            return FollowUpReason.isMild(mark.reason) && now - mark.at < CustomerMarks.restAfterCall
        }
    }

    /// Sets the status that an entry has on a call list. Unlike on the default list, an unanswered call is tried again,
    /// and every other call earns a rest, even if the customer then orders.
    func settle(_ entry: inout FollowUpEntry, named name: String, on today: Int64, in zone: ZoneTable) {
        guard let last = all.last else { return }
        // A rest ends at midnight, so that nobody joins the list during the day.
        let now = zone.end(of: today)
        let isRecent = now - last.mark.at < CustomerMarks.restAfterCall
        // An order begins a new round of tries.
        let tries = all.reversed().prefix {
            $0.mark.outcome == .noAnswer && ($0.mark.at >= lastOrder || last.mark.at < lastOrder)
        }.count
        let retry = tries % CustomerMarks.maxTries == 0 ? nil : zone.day(of: last.mark.at) + CustomerMarks.retryDays
        if let day = last.mark.putOffUntil ?? retry {
            // An order cancels a call-back. An old unanswered call no longer puts the customer first.
            guard last.mark.at >= lastOrder, isRecent || last.mark.putOffUntil != nil else { return }
            (entry.marks, entry.callBackDay, entry.status) = ([last], day, day > today ? .putOff : .open)
        } else if isRecent || !applying(to: entry.reason, named: name, episode: entry.episode, now: now).isEmpty {
            (entry.marks, entry.status) = ([last], .done)
        }
    }
}
