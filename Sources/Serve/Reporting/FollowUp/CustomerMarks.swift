// Decides from one customer's stored marks whether their follow-up is open, done or put off.
import Engine
import History
import Model

package struct CustomerMarks {
    /// A mark, and the current or former customer id under which it is stored.
    package typealias Stored = (id: [UInt8], mark: FollowUpMark)

    /// How long a call to a customer without a warning also covers new reasons, in ms. The first warning often comes
    /// only days after the usual gap has passed, and should not cause a second call.
    private static let restAfterCall = 14 * CivilTime.millisecondsPerDay

    /// The marks under all of the customer's ids, oldest first.
    package private(set) var all: [Stored] = []
    private var currentID: [UInt8] = []
    private let lastOrder: Int64

    package init(of ordinal: Int, lastOrder: Int64, _ reader: CustomerReader, among stored: [[UInt8]: [FollowUpMark]]) {
        self.lastOrder = lastOrder
        if stored.isEmpty { return }
        for id in reader.allIDs(of: ordinal) { for mark in stored[id] ?? [] { all.append((id, mark)) } }
        if all.isEmpty { return }
        all.sort { $0.mark.at < $1.mark.at }
        currentID = reader.id(of: ordinal)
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
            // Continued silence is no new reason, except for a customer who was called because they were rising.
            if reason == .callBack || reason == .pastGap && mark.reason != FollowUpReason.nearTopName { return true }
            return FollowUpReason.mildNames.contains(mark.reason) && now - mark.at < CustomerMarks.restAfterCall
        }
    }
}
