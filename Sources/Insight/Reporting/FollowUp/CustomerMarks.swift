// Decides from one customer's stored marks whether their follow-up is open, done or put off.
//
// A mark records a call, or puts a follow-up off until a later day. It names the reason for which the customer was
// listed, such as the warning `overdue`, and the episode, which tells one occurrence of that reason from the next.
// `applying` decides for the default follow-up list, and `settle` for the call lists.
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
    var hasCallBack: Bool { all.contains { $0.mark.putOffUntil != nil && !hasOrdered(after: $0.mark) } }

    private func hasOrdered(after mark: FollowUpMark) -> Bool { mark.at < lastOrder }

    private func isResting(after mark: FollowUpMark, at now: Int64) -> Bool {
        now - mark.at < CustomerMarks.restAfterCall
    }

    // MARK: The default list

    /// Returns the marks that apply to an episode of a reason, oldest first. The last one decides the status.
    ///
    /// The first row that describes a mark says whether it applies:
    ///
    /// | the mark                              | applies       | example                                           |
    /// |---------------------------------------|---------------|---------------------------------------------------|
    /// | has this reason and episode           | yes           | Ann was called about the warning that is open.    |
    /// | was followed by an order              | no            | She ordered after the call, and is overdue again. |
    /// | puts the follow-up off                | if it is last | A new warning does not move Friday's call-back.   |
    /// | has this reason, under a former id    | yes           | A merge has given her warning a new episode.      |
    /// | was followed only by more silence     | yes           | Her warning has ended, but she is past her gap.   |
    /// | has a mild reason, such as `past-gap` | for 14 days   | A warning follows three days after the call.      |
    /// | is any other                          | no            | One warning was handled, and a worse one follows. |
    func applying(to reason: FollowUpReason, named name: String, episode: Int64, now: Int64) -> [Stored] {
        all.filter { id, mark in
            if mark.reason == name && mark.episode == episode { return true }
            if hasOrdered(after: mark) { return false }
            if mark.putOffUntil != nil { return mark == all.last?.mark }
            if mark.reason == name && id != currentID { return true }
            if isOnlyMoreSilence(reason, after: mark) { return true }
            if FollowUpReason.isMild(mark.reason) { return isResting(after: mark, at: now) }
            return false
        }
    }

    /// Returns true if `reason` says nothing that the caller did not know.
    private func isOnlyMoreSilence(_ reason: FollowUpReason, after mark: FollowUpMark) -> Bool {
        switch reason {
        case .callBack, .routine: return true
        case .falling, .warning, .nearTop: return false
        case .pastGap:
            // These two calls are made before the customer is late, so being late is news after them.
            return mark.reason != FollowUpReason.nearTopName && mark.reason != FollowUpReason.routineName
        }
    }

    // MARK: The call lists

    /// Sets the status that an open entry has on a call list. Unlike on the default list, an unanswered call is tried
    /// again, and every other call earns a rest, even if the customer then orders.
    ///
    /// The latest mark decides, for as long as it counts. After that, the entry stays open.
    ///
    /// | the latest mark                      | the entry is           | the mark counts                        |
    /// |--------------------------------------|------------------------|----------------------------------------|
    /// | puts the follow-up off               | put off until that day | until an order                         |
    /// | is a first or second unanswered call | put off for two days   | until an order, for at most 14 days    |
    /// | is any other call                    | done                   | for 14 days, or while any mark applies |
    ///
    /// For example, Ann does not answer on Monday, so she is back at the top of her list on Wednesday. If she answers
    /// neither then nor on Friday, she is done. Had she ordered on Tuesday, Monday's call would no longer count.
    func settle(_ entry: inout FollowUpEntry, named name: String, on today: Int64, in zone: ZoneTable) {
        guard let last = all.last else { return }
        // A rest ends at midnight, so that nobody joins the list during the day.
        let now = zone.end(of: today)
        let isRecent = isResting(after: last.mark, at: now)
        func callBack(on day: Int64) {
            entry.marks = [last]
            entry.callBackDay = day
            entry.status = day > today ? .putOff : .open
        }

        if let day = last.mark.putOffUntil {
            if !hasOrdered(after: last.mark) { callBack(on: day) }
        } else if needsAnotherTry(after: last.mark, in: zone) {
            let day = zone.day(of: last.mark.at) + CustomerMarks.retryDays
            if !hasOrdered(after: last.mark) && isRecent { callBack(on: day) }
        } else if isRecent || !applying(to: entry.reason, named: name, episode: entry.episode, now: now).isEmpty {
            entry.marks = [last]
            entry.status = .done
        }
    }

    /// Returns true if the latest mark is an unanswered call that does not complete a round of `maxTries`. The
    /// customer's last order begins a new round, so only the calls on the same side of it count together.
    private func needsAnotherTry(after last: FollowUpMark, in zone: ZoneTable) -> Bool {
        let unanswered = all.reversed().prefix {
            $0.mark.outcome == .noAnswer && hasOrdered(after: $0.mark) == hasOrdered(after: last)
        }
        // Two users may have recorded the same call, so the calls of one day are one try.
        let tries = Set(unanswered.map { zone.day(of: $0.mark.at) }).count
        return !tries.isMultiple(of: CustomerMarks.maxTries)
    }
}
