// Who would move from which rung to which under other rules, and how many events that would send. Nothing is changed.
import Codec
import Engine
import Model
import Rules
import Worker

final class WhatIfSearch: @unchecked Sendable {
    private struct Move: Hashable {
        var ladder: Int
        /// nil: a ladder that was not there.
        var before: String?
        var after: String
    }

    private static let mostSamples = 5

    private let question: Query
    private let currency: String?
    private let isGone: @Sendable () -> Bool
    // Guarded by the lock.
    private let lock = ConditionLock()
    private var moves: [Move: Int] = [:]
    private var samples: [Move: [[UInt8]]] = [:]
    private var customers = 0
    private var moved = 0
    private var events = 0
    private var refusal: Problem?

    /// `currency`: of a whole configuration.
    init(_ rules: Ruleset, currency: String? = nil, isGone: @escaping @Sendable () -> Bool) {
        question = Query(to: rules)
        self.currency = currency
        self.isGone = isGone
    }

    func run(_ shards: FollowedShards) throws(Problem) -> Standpoint {
        let standpoint = shards.ask { [self] in search($0) }
        if standpoint.answering == 0 { throw .nobodyAnswers(shards) }
        if let refusal = lock.withLock({ refusal }) { throw refusal }
        return standpoint
    }

    private func search(_ shard: AskedShard) {
        let reader = CustomerReader(shard.engine, question, at: shard.instant ?? 0)
        let known = shard.version.money.currency
        let reason =
            currency.map { $0 == known } == false
            ? "money.currency cannot change while sums are kept in \(known)" : reader.refusal.map(WhatIfSearch.text)
        if let reason {
            let problem = Problem(422, "these rules cannot come into force", reason)
            return lock.withLock { self.refusal = problem }
        }
        let texts = question.rules.texts
        var (found, shown): ([Move: Int], [Move: [[UInt8]]]) = ([:], [:])
        var (anyMoved, sent) = (0, 0)
        for ordinal in 0..<reader.customerCount {
            if ordinal % 8_192 == 8_191 && isGone() { return }
            let change = reader.change(of: ordinal)
            sent += change.warnings
            var hasMoved = false
            for (ladder, rungs) in change.rungs.enumerated() where rungs.before != rungs.after {
                // A rung that these rules do not have goes by its old name.
                let before = rungs.before < 0 ? reader.rung(of: ordinal, on: ladder) : texts[Int(rungs.before)]
                let move = Move(ladder: ladder, before: before, after: texts[Int(rungs.after)])
                found[move, default: 0] += 1
                if found[move, default: 0] <= WhatIfSearch.mostSamples {
                    shown[move, default: []].append(reader.withID(ordinal) { [UInt8]($0) })
                }
                sent += 1
                hasMoved = true
            }
            if hasMoved { anyMoved += 1 }
        }
        lock.withLock {
            moves.merge(found) { $0 + $1 }
            samples.merge(shown) { Array(($0 + $1).prefix(WhatIfSearch.mostSamples)) }
            customers += reader.customerCount
            moved += anyMoved
            events += sent
        }
    }

    private static func text(_ refusal: Engine.VersionRefusal) -> String {
        switch refusal {
        case .longerWindow(let kept, let rules):
            "\(rules.joined(separator: ", ")) \(rules.count == 1 ? "wants" : "want") a window longer than the \(kept) days of history that are kept"
        case .otherHalfLives: "activity.half_lives cannot change while clicks are counted by the old ones"
        }
    }

    // Once all shards have answered.

    private var sorted: [(key: Move, value: Int)] {
        lock.withLock { moves }.sorted {
            ($0.key.ladder, -$0.value, $0.key.before ?? "") < ($1.key.ladder, -$1.value, $1.key.before ?? "")
        }
    }

    /// `areNamed`: each move says which rule selects its customers. That needs the zone and the money of the rules in force.
    func write(to json: JSONWriter, areNamed: Bool = false) {
        let (customers, moved, events, samples) = lock.withLock {
            (self.customers, self.moved, self.events, self.samples)
        }
        json.number("customers", Int64(customers))
        json.number("moved", Int64(moved))
        json.number("events", Int64(events))
        json.array("moves") {
            for (move, count) in sorted {
                json.object {
                    json.text("ladder", question.rules.ladders[move.ladder].source.name)
                    json.text("from", move.before)
                    json.text("to", move.after)
                    json.number("customers", Int64(count))
                    if areNamed { json.text("where", condition(move)) }
                    json.array("sample") {
                        for id in samples[move] ?? [] { json.text(nil, String(decoding: id, as: UTF8.self)) }
                    }
                }
            }
        }
    }

    /// nil where a rule asks for a rung: that may be another one by then.
    private func condition(_ move: Move) -> String? {
        let ladder = question.rules.ladders[move.ladder].source
        guard let place = ladder.rungs.firstIndex(where: { $0.name == move.after }) else { return nil }
        let ladders = Set(question.rules.ladders.map(\.source.name))
        let above = ladder.rungs[..<place].compactMap(\.rule)
        let own = ladder.rungs[place].rule
        if (above + [own].compactMap(\.self)).contains(where: { !RuleText($0).names.isDisjoint(with: ladders) }) {
            return nil
        }
        let now = move.before.map { Condition.isOn(ladder.name, $0) }
        return ([now] + above.map { "!(\($0))" } + [own.map { "(\($0))" }]).compactMap(\.self).joined(separator: " && ")
    }

    /// For a terminal: a line for each move, with tabs, and one that sums up.
    func text() -> String {
        let (customers, moved, events) = lock.withLock { (self.customers, self.moved, self.events) }
        let lines = sorted.map { move, count in
            let ladder = question.rules.ladders[move.ladder].source.name
            return "\(ladder)\t\(move.before ?? "none") -> \(move.after)\t\(count)\n"
        }
        return lines.joined() + "\(moved) of \(customers) customers would move, and \(events) events would be sent\n"
    }
}
