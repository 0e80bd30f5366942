// Lets users mark an at-risk customer on the follow-up list as contacted ("done"), put the call off, or undo either.
// It also measures whether the contacted customers ordered again.
import Analysis
import Engine
import HTTPServer
import History
import Intake
import Model
import Worker

/// The body of a request that sets or removes a mark.
private struct MarkRequest {
    static let maxDaysAhead: Int64 = 366

    var isDone: Bool
    /// The day until which to put the follow-up off.
    var until: Int64?
    var outcome: FollowUpMark.Outcome?
    var note: String?

    init(_ body: [UInt8]) throws(Problem) {
        let document = Document()
        // The non-null members of the body. `text` is empty for objects and arrays.
        var members: [String: (text: String, isString: Bool)] = [:]
        body.withUnsafeBytes { bytes in
            guard let root = document.read(bytes), root.isObject else { return }
            for member in root.children where !member.isNull {
                let text = member.isContainer ? "" : String(decoding: member.bytes, as: UTF8.self)
                members[String(decoding: member.key, as: UTF8.self)] = (text, member.isString)
            }
        }
        withExtendedLifetime(document) {}
        guard let done = members["done"].flatMap({ Bool($0.text) }) else {
            throw Problem(400, "the field 'done' is required", "expected {\"done\": true} or {\"done\": false}")
        }
        isDone = done
        if let text = members["until"]?.text {
            guard !done, let day = CivilTime.day(text) else {
                let advice = done ? "to put a follow-up off, send \"done\": false" : CivilTime.expectedDate
                throw Problem(400, "the field 'until' is invalid", advice)
            }
            until = day
        }
        if let (text, isString) = members["outcome"], !(isString && text.isEmpty) {
            guard let known = FollowUpMark.Outcome(rawValue: text) else {
                let names = FollowUpMark.Outcome.allCases.map(\.rawValue).joined(separator: ", ")
                throw Problem(400, "the field 'outcome' is invalid", "expected one of \(names)")
            }
            outcome = known
        }
        if let (text, isString) = members["note"] {
            guard isString, text.utf8.count <= FollowUpMark.maxNoteBytes else {
                throw Problem(
                    400, "the field 'note' is invalid",
                    "expected a string of at most \(FollowUpMark.maxNoteBytes) bytes")
            }
            note = text.isEmpty ? nil : text
        }
    }
}

extension Cockpit {
    /// Sets or removes a follow-up mark. `CustomerMarks` decides how long it applies.
    func setFollowUpMark(_ id: String, _ request: HTTPRequest, _ principal: Principal) throws(Problem) -> HTTPResponse {
        guard let followUpStore else {
            throw Problem(
                404, "this cockpit does not store follow-up marks",
                "they are turned off (cockpit.ticks: false), or the cockpit's folder is not writable")
        }
        let body = try MarkRequest(request.body)
        guard let listed = try listedCustomer(Array(id.utf8), marks: followUpStore.marks) else {
            throw Problem(
                404, "'\(id)' is not on the follow-up list",
                "the customer has ordered or refused consent, or the reason no longer applies"
            )
        }
        if let day = body.until, !(1...MarkRequest.maxDaysAhead).contains(day - listed.today) {
            throw Problem(
                400, "the field 'until' is invalid",
                "expected a date from \(dayText(listed.today + 1)) to \(dayText(listed.today + MarkRequest.maxDaysAhead))"
            )
        }
        do throws(DatabaseFailure) {
            if body.isDone || body.until != nil {
                // The newest mark decides, even if the clock has been set back.
                let time = max(TrustedClock.systemClocks().real, (listed.marks.last?.mark.at ?? 0) + 1)
                let mark = FollowUpMark(
                    reason: body.isDone ? listed.reason : FollowUpMark.putOff, episode: body.until ?? listed.episode,
                    by: principal.name, at: time, outcome: body.outcome, note: body.note)
                try followUpStore.add(mark, of: listed.id)
            } else {
                for (owner, mark) in listed.marks {
                    try followUpStore.remove(reason: mark.reason, episode: mark.episode, of: owner)
                }
            }
        } catch { throw Problem(500, "cannot save the follow-up mark", error.text) }
        invalidateFollowUpCache()
        return HTTPResponse(204, "")
    }

    /// A customer on the follow-up list, with their current id.
    private struct ListedCustomer: Sendable {
        var id: [UInt8]
        var reason: String
        var episode: Int64
        /// The marks that keep the customer off the list, or would once the newer ones are removed, oldest first.
        var marks: [CustomerMarks.Stored]
        var today: Int64
    }

    private func listedCustomer(_ id: [UInt8], marks: [[UInt8]: [FollowUpMark]]) throws(Problem) -> ListedCustomer? {
        let display = try displayFit()
        let (parts, metadata) = shards.map { [condition = options.followUpRule] shard -> ListedCustomer? in
            guard let entries = try? FollowUpEntries(shard, condition, display, marks: marks, findsRising: true),
                let ordinal = entries.reader.ordinal(ofAnyID: id),
                let entry = entries.entry(ordinal, entries.reader.features(ordinal))
            else { return nil }
            let planned = CustomerMarks(of: ordinal, lastOrder: 0, entries.reader, among: marks).all.filter {
                $0.mark.putOffUntil ?? .min > entries.today && $0.mark != entry.mark
            }
            return ListedCustomer(
                id: entries.reader.id(of: ordinal), reason: entries.name(of: entry.reason), episode: entry.episode,
                marks: planned + entry.marks, today: entries.today)
        }
        if metadata.respondingShards == 0 { throw .noShardsAvailable(shards) }
        let listed = parts.compactMap(\.self).last
        if listed == nil, let unavailable = metadata.unavailableShards {
            throw Problem(503, unavailable, "one of them may hold this customer: try again when they are back")
        }
        return listed
    }
}

/// Compares the two-week reorder rates of two groups: customers who were marked as done, and customers who had a
/// warning but were not marked. The result is only indicative and does not prove causation.
struct FollowUpEffect: Sendable {
    struct Group: Sendable, Equatable {
        /// The number of customers in the group.
        var customers = 0
        /// The number of those customers who ordered within `observationDays` of their mark or warning.
        var ordered = 0
    }

    static let observationDays: Int64 = 14
    /// The age range of the marks to evaluate, in days. It assumes that orders are retained for at least 90 days.
    private static let (maxAgeDays, minAgeDays): (Int64, Int64) = (90 - observationDays, observationDays)
    /// With fewer marks than this, the result is meaningless.
    private static let minMarks = 20
    private static let maxComparisonGroup = 20_000

    private(set) var done = Group()
    private(set) var others = Group()

    /// Returns nil if too few customers were marked as done.
    init?(
        _ shards: FollowedShards, _ followUpStore: FollowUpStore, _ history: HistoryStore, now: Int64
    ) throws(DatabaseFailure) {
        let day = CivilTime.millisecondsPerDay
        let span = (now - FollowUpEffect.maxAgeDays * day)...(now - FollowUpEffect.minAgeDays * day)
        let marksByCustomer = followUpStore.marks
        // The comparison group has warnings, so customers who were called for less would flatter the result.
        let ignoredReasons = FollowUpReason.mildNames + [FollowUpMark.putOff]
        let markedCustomers = marksByCustomer.flatMap { customer, marks in
            marks.filter { span.contains($0.at) && !ignoredReasons.contains($0.reason) }.map {
                (customer: customer, at: $0.at)
            }
        }
        guard markedCustomers.count >= FollowUpEffect.minMarks else { return nil }
        let warnedCustomers = try history.raisedWarnings(
            from: span.lowerBound, to: span.upperBound, limit: FollowUpEffect.maxComparisonGroup)
        let unmarkedCustomers = warnedCustomers.filter { entry in
            // A customer who was marked as done for this warning does not belong to the comparison group.
            !(marksByCustomer[entry.customer] ?? []).contains { $0.episode == entry.at }
        }
        let (parts, _) = shards.map { shard -> (done: Group, others: Group) in
            let reader = CustomerReader(shard.engine)
            func group(_ customers: [(customer: [UInt8], at: Int64)]) -> Group {
                var group = Group()
                for entry in customers {
                    guard let ordinal = reader.ordinal(ofAnyID: entry.customer) else { continue }
                    group.customers += 1
                    let until = entry.at + FollowUpEffect.observationDays * day
                    if reader.orders(of: ordinal).contains(where: { $0.at > entry.at && $0.at <= until }) {
                        group.ordered += 1
                    }
                }
                return group
            }
            // Also exclude customers who were marked as done under a different id.
            let comparisonCustomers = unmarkedCustomers.filter { entry in
                guard let ordinal = reader.ordinal(ofAnyID: entry.customer) else { return false }
                return !reader.allIDs(of: ordinal).contains { $0 != entry.customer && marksByCustomer[$0] != nil }
            }
            return (group(markedCustomers), group(comparisonCustomers))
        }
        for part in parts {
            done.customers += part.done.customers
            done.ordered += part.done.ordered
            others.customers += part.others.customers
            others.ordered += part.others.ordered
        }
    }

    func write(to json: JSONWriter) {
        json.object("effect") {
            json.number("days", FollowUpEffect.observationDays)
            for (name, group) in [("done", done), ("others", others)] {
                json.object(name) {
                    json.number("customers", Int64(group.customers))
                    json.number("ordered", Int64(group.ordered))
                }
            }
        }
    }
}
