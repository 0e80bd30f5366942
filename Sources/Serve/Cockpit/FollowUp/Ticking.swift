// Marks follow-ups as done or undoes that, and measures whether the customers who were followed up ordered again.
import Engine
import HTTPServer
import History
import Intake
import Model
import Rules
import Synchronization
import Worker

extension Cockpit {
    /// Sets or removes a follow-up mark. A mark applies to the customer's current reason only, so a new reason puts the
    /// customer back on the list.
    func tick(_ id: String, _ question: HTTPRequest, _ visitor: Principal) throws(Problem) -> HTTPResponse {
        guard let ticks else {
            throw Problem(
                404, "this cockpit does not store follow-up marks",
                "cockpit.ticks is false, or the cockpit's folder is not writable")
        }
        let document = Document()
        let isDone: Bool? = question.body.withUnsafeBytes { bytes in
            guard let done = document.read(bytes)?.member("done") else { return nil }
            return done.bytes.elementsEqual("true".utf8) ? true : done.bytes.elementsEqual("false".utf8) ? false : nil
        }
        guard let isDone else {
            throw Problem(400, "the field 'done' is required", "{\"done\": true} or {\"done\": false}")
        }
        let customer = Array(id.utf8)
        guard let (reason, episode) = try reason(of: customer) else {
            throw Problem(
                404, "'\(id)' is not on the follow-up list", "the customer has ordered, or the reason no longer applies"
            )
        }
        do throws(DatabaseFailure) {
            if isDone {
                let mark = FollowUpMark(
                    reason: reason, episode: episode, by: visitor.name, at: TrustedClock.machine().real)
                try ticks.add(mark, of: customer)
            } else {
                try ticks.remove(reason: reason, episode: episode, of: customer)
            }
        } catch { throw Problem(500, "cannot save the follow-up mark", error.text) }
        forgetFollowUps()
        return HTTPResponse(204, "")
    }

    private final class Found: Sendable {
        let reason = Mutex<(name: String, episode: Int64)?>(nil)
    }

    private func reason(of customer: [UInt8]) throws(Problem) -> (name: String, episode: Int64)? {
        let found = Found()
        let standpoint = shards.ask { [condition = options.followUp] shard in
            guard let question = try? FollowUpEntries.question(condition, to: shard.engine.rules) else { return }
            let reader = CustomerReader(shard.engine, question, at: shard.instant ?? 0)
            guard let ordinal = customer.withUnsafeBytes({ reader.ordinal(of: $0) }),
                let entry = FollowUpEntries(reader).entry(ordinal, reader.features(ordinal))
            else { return }
            found.reason.withLock { $0 = (FollowUpEntries.name(entry.reason, question.rules), entry.episode) }
        }
        if standpoint.answering == 0 { throw .nobodyAnswers(shards) }
        return found.reason.withLock { $0 }
    }
}

/// Compares how many customers ordered within two weeks in two groups: those who were marked as done, and those who had
/// a warning but were not marked. The result is an indication and does not prove an effect.
struct FollowUpEffect: Sendable {
    struct Group: Sendable, Equatable {
        var customers = 0
        var ordered = 0
    }

    static let days: Int64 = 14
    /// The range of ages to evaluate, in days. It relies on orders being retained for at least 90 days.
    private static let (first, last): (Int64, Int64) = (90 - days, days)
    /// With fewer marks than this, the result is meaningless.
    private static let least = 20
    private static let mostOthers = 20_000

    private(set) var done = Group()
    private(set) var others = Group()

    private final class Counting: Sendable {
        let groups = Mutex((done: Group(), others: Group()))
    }

    /// Returns nil if too few customers were marked as done.
    init?(
        _ shards: FollowedShards, _ ticks: FollowUpStore, _ history: HistoryStore, now: Int64
    ) throws(DatabaseFailure) {
        let day = CivilTime.millisecondsPerDay
        let span = (now - FollowUpEffect.first * day)...(now - FollowUpEffect.last * day)
        let all = ticks.ticks
        let ticked = all.flatMap { customer, marks in
            marks.filter { span.contains($0.at) }.map { (customer: customer, at: $0.at) }
        }
        guard ticked.count >= FollowUpEffect.least else { return nil }
        let warned = try history.warned(from: span.lowerBound, to: span.upperBound, limit: FollowUpEffect.mostOthers)
        let untouched = warned.filter { one in
            // A customer who was marked as done for this warning does not belong to the comparison group.
            !(all[one.customer] ?? []).contains { $0.episode == one.at }
        }
        let counting = Counting()
        shards.ask { shard in
            let reader = CustomerReader(shard.engine)
            func group(_ customers: [(customer: [UInt8], at: Int64)]) -> Group {
                var group = Group()
                for one in customers {
                    guard let ordinal = one.customer.withUnsafeBytes({ reader.ordinal(of: $0) }) else { continue }
                    group.customers += 1
                    let until = one.at + FollowUpEffect.days * day
                    if reader.orders(of: ordinal).contains(where: { $0.at > one.at && $0.at <= until }) {
                        group.ordered += 1
                    }
                }
                return group
            }
            let (done, others) = (group(ticked), group(untouched))
            counting.groups.withLock { groups in
                groups.done.customers += done.customers
                groups.done.ordered += done.ordered
                groups.others.customers += others.customers
                groups.others.ordered += others.ordered
            }
        }
        (done, others) = counting.groups.withLock { $0 }
    }

    func write(to json: JSONWriter) {
        json.object("effect") {
            json.number("days", FollowUpEffect.days)
            for (name, group) in [("done", done), ("others", others)] {
                json.object(name) {
                    json.number("customers", Int64(group.customers))
                    json.number("ordered", Int64(group.ordered))
                }
            }
        }
    }
}
