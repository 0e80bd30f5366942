// Computes which customers would move to another rung (segment) of a ladder (segmentation), or gain or lose a tag,
// under different rules. It also counts the events that the new rules would emit. It changes no state.
import Codec
import Engine
import History
import Model
import Rules
import Worker

/// An event that new rules would emit.
package enum ExpectedEvent: Hashable, Sendable {
    case move(ladder: String, from: String?, to: String)
    case tag(String, EventType)
    case warning
}

package struct WhatIfSearch {
    private struct Move: Hashable {
        var ladder: Int
        /// The current rung, or nil if the ladder is new.
        var before: String?
        var after: String
    }

    private static let maxSamples = 5

    private let query: Query
    private let currency: String?
    private let isDisconnected: @Sendable () -> Bool
    private var total = Counts()
    /// True if the new rules come from an undo that restores.
    package var restores = false

    private struct Counts {
        /// The number of customers who would make each move.
        var moves: [Move: Int] = [:]
        /// For each move, its customers' total spend in the last year, in minor units.
        var yearlySpend: [Move: Int128] = [:]
        /// The moves that are delayed or prevented for at least one customer, for example by a grace period before a
        /// downgrade. The result normally gives each move a filter that lists its customers. These moves get none, because
        /// a filter cannot express the delay.
        var delayedMoves: Set<Move> = []
        /// For each downgrade that would begin with a grace period, when it would take effect, in ms.
        var effectiveAt: [Move: Int64] = [:]
        /// The customers who would be on a rung without qualifying for it, by the indices of the ladder and the rung.
        var kept: [SIMD2<Int>: KeptCustomers] = [:]
        /// The number of customers for whom the result may be wrong. A size limit has reduced their older orders to totals,
        /// but the rules look back far enough to need those orders.
        var incompleteCustomers = 0
        var samples: [Move: [[UInt8]]] = [:]
        /// The number of customers without an order, and how many of them would move on a ladder that counts only buyers.
        var prospects = (all: 0, moved: 0)
        /// The number of customers whom at least one ladder counts.
        var customers = 0
        /// The number of customers who would change rung on at least one ladder.
        var movedCustomers = 0
        /// The number of customers whom `visitors.clear` would make visitors, or nil unless the new rules turn it on.
        var cleared: Int?
        /// The number of events that the new rules would emit.
        var events: [ExpectedEvent: Int] = [:]
        /// The number of customers who would gain or lose each tag, and the declarations that would change.
        var portraitChanges = PortraitChanges()
    }

    /// Creates a search. Pass `currency` when the rules come from a complete configuration.
    package init(_ rules: Ruleset, currency: String? = nil, isDisconnected: @escaping @Sendable () -> Bool) {
        query = Query(against: rules)
        self.currency = currency
        self.isDisconnected = isDisconnected
    }

    package mutating func run(_ shards: FollowedShards) throws(Problem) -> QueryMetadata {
        let result = try shards.reduce(search) { total, part in
            total.moves.merge(part.moves, uniquingKeysWith: +)
            total.yearlySpend.merge(part.yearlySpend, uniquingKeysWith: +)
            total.delayedMoves.formUnion(part.delayedMoves)
            total.effectiveAt.merge(part.effectiveAt, uniquingKeysWith: max)
            for (place, kept) in part.kept { total.kept[place, default: KeptCustomers()].add(kept) }
            total.incompleteCustomers += part.incompleteCustomers
            total.samples.merge(part.samples) { Array(($0 + $1).prefix(WhatIfSearch.maxSamples)) }
            total.customers += part.customers
            total.prospects.all += part.prospects.all
            total.prospects.moved += part.prospects.moved
            if let cleared = part.cleared { total.cleared = (total.cleared ?? 0) + cleared }
            total.movedCustomers += part.movedCustomers
            total.events.merge(part.events, uniquingKeysWith: +)
            total.portraitChanges.merge(part.portraitChanges)
        }
        total = result.total
        return result.metadata
    }

    private func search(_ shard: ShardView) throws(Problem) -> Counts {
        let reader = CustomerReader(shard.engine, query, at: shard.asOf ?? 0)
        let currentCurrency = shard.version.money.currency
        let objection =
            currency.map { $0 == currentCurrency } == false
            ? Objection("money.currency cannot change, because the stored totals are in \(currentCurrency)")
            : reader.refusal.map(WhatIfSearch.objection)
        if let objection { throw Problem(422, "these rules cannot be applied", objection.text, cause: objection.cause) }
        let texts = query.rules.texts
        let clears = query.rules.clearsCustomers(after: shard.engine.rules)
        var part = Counts(cleared: clears ? 0 : nil, portraitChanges: PortraitChanges(shard.engine, to: query.rules))
        let bases = query.rules.ladders.indices.map(query.rules.basis)
        let countsProspects = bases.isEmpty || bases.contains(.everyone)
        for ordinal in 0..<reader.customerCount {
            if isAbandoned(at: ordinal, isDisconnected) { throw .disconnected }
            if reader.awaitsFirstDecision(ordinal) { continue }
            let change = restores ? reader.changeByUndo(of: ordinal) : reader.change(of: ordinal)
            if change.hasOrder || countsProspects { part.customers += 1 }
            if !change.hasOrder { part.prospects.all += 1 }
            if clears && shard.engine.hasOnlyClicks(ordinal) {
                part.cleared? += 1
                continue
            }
            if change.warnings > 0 { part.events[.warning, default: 0] += change.warnings }
            part.portraitChanges.add(ordinal, change, reader)
            var (hasMoved, hasMovedAsProspect) = (false, false)
            if reader.hasIncompleteWindow(ordinal) { part.incompleteCustomers += 1 }
            for (ladder, rungs) in change.rungs.enumerated() where rungs.before != rungs.selected {
                let code = query.rules.ladders[ladder].code
                let (from, to) = (code.rung(withStringID: rungs.before), code.rung(withStringID: rungs.after))
                if let to, rungs.after != rungs.selected, change.hasOrder || bases[ladder] == .everyone {
                    part.kept[[ladder, to], default: KeptCustomers()]
                        .add(ordinal, on: to, of: ladder, reader, reader.features(ordinal, after: change))
                }
                // If the customer's current rung does not exist in the new rules, take its name from the current rules.
                let before = rungs.before < 0 ? reader.rung(of: ordinal, on: ladder) : texts[Int(rungs.before)]
                let move = Move(ladder: ladder, before: before, after: texts[Int(rungs.after)])
                if rungs.after != rungs.selected {
                    part.delayedMoves.formUnion([
                        move, Move(ladder: ladder, before: before, after: texts[Int(rungs.selected)]),
                    ])
                    if rungs.after == rungs.before { continue }
                }
                let name = query.rules.ladders[ladder].source.name
                part.events[.move(ladder: name, from: move.before, to: move.after), default: 0] += 1
                if !change.hasOrder && bases[ladder] == .buyers {
                    hasMovedAsProspect = true
                    continue
                }
                part.moves[move, default: 0] += 1
                if let from, let to, !restores, code.grace > 0, code.isDowngrade(from: from, to: to) {
                    part.effectiveAt[move] = reader.timestamp + code.grace
                }
                part.yearlySpend[move, default: 0] += Int128(reader.yearlySpend(of: ordinal))
                if part.moves[move, default: 0] <= WhatIfSearch.maxSamples {
                    part.samples[move, default: []].append(reader.withID(ordinal) { [UInt8]($0) })
                }
                hasMoved = true
            }
            if hasMoved { part.movedCustomers += 1 }
            if hasMovedAsProspect { part.prospects.moved += 1 }
        }
        part.events.merge(part.portraitChanges.events, uniquingKeysWith: +)
        return part
    }

    private static func objection(_ failure: Engine.VersionRefusal) -> Objection {
        switch failure {
        case .longerWindow(let kept, let rules):
            Objection(
                "\(rules.joined(separator: ", ")) \(rules.count == 1 ? "needs" : "need") a window longer than the \(kept) days of orders that are retained",
                cause: .invalidWindow(maxDays: Int(kept)))
        case .otherHalfLives:
            Objection("activity.half_lives cannot change, because the stored click counts use the old values")
        }
    }

    package var events: [ExpectedEvent: Int] { total.events }
    private var eventCount: Int { events.values.reduce(0, +) }

    private var sortedMoves: [(key: Move, value: Int)] {
        total.moves.sorted {
            ($0.key.ladder, -$0.value, $0.key.before ?? "") < ($1.key.ladder, -$1.value, $1.key.before ?? "")
        }
    }

    /// Writes the result. If `includesConditions` is true, each move includes a filter that lists its customers. Pass
    /// true only if the new rules have the same time zone and money settings as the current ones.
    ///
    /// Rules may read a churn model, and a filter is always evaluated with the model that the daemon is using.
    /// `usesActiveModel` says whether the new rules were previewed with that same model. If they read a different one,
    /// the filters would list the wrong customers, so they are left out.
    package func write(
        to json: JSONWriter, includesConditions: Bool = false, usesActiveModel: Bool = false,
        deliveries: [(destination: String, count: Int)]? = nil
    ) {
        json.number("customers", Int64(total.customers))
        json.number("moved", Int64(total.movedCustomers))
        json.number("prospects_moved", Int64(total.prospects.moved))
        if let deliveries {
            json.objects("events", deliveries) { destination, count in
                json.string("destination", destination)
                json.number("count", Int64(count))
            }
        } else {
            json.number("events", Int64(eventCount))
        }
        if let cleared = total.cleared { json.number("cleared", Int64(cleared)) }
        json.number("incomplete_customers", Int64(total.incompleteCustomers))
        total.portraitChanges.write(to: json)
        let kept = total.kept.filter { !$0.value.isEmpty }.sorted { ($0.key.x, $0.key.y) < ($1.key.x, $1.key.y) }
        json.objects("kept", kept) { place, customers in
            let ladder = query.rules.ladders[place.x].source
            json.string("ladder", ladder.name)
            json.string("rung", ladder.rungs[place.y].name)
            ladder.writeSettings(to: json)
            customers.write(to: json)
        }
        json.objects("moves", sortedMoves) { move, count in
            json.string("ladder", query.rules.ladders[move.ladder].source.name)
            json.string("from", move.before)
            json.string("to", move.after)
            json.number("customers", Int64(count))
            json.timestamp("effective_at", total.effectiveAt[move])
            json.decimal("yearly_spend", total.yearlySpend[move] ?? 0, digits: query.rules.currencyExponent)
            if includesConditions {
                json.string("where", usesActiveModel || !query.rules.needsFit ? condition(move) : nil)
            }
            json.array("sample") {
                for id in total.samples[move] ?? [] { json.string(nil, String(decoding: id, as: UTF8.self)) }
            }
        }
    }

    /// Returns a filter that lists the customers who make a move. Returns nil if one of the rules involved refers to a
    /// ladder, because the customer's rung on that ladder may change too. Also returns nil if the ladder delays this
    /// move for any customer, because the rung rules do not capture delays.
    private func condition(_ move: Move) -> String? {
        if total.delayedMoves.contains(move) { return nil }
        let ladder = query.rules.ladders[move.ladder].source
        guard let index = ladder.rungs.firstIndex(where: { $0.name == move.after }) else { return nil }
        let ladders = Set(query.rules.ladders.map(\.source.name))
        let higherRules = ladder.rungs[..<index].compactMap(\.rule)
        let ownRule = ladder.rungs[index].rule
        if (higherRules + [ownRule].compactMap(\.self)).contains(where: {
            !RuleText($0).names.isDisjoint(with: ladders)
        }) {
            return nil
        }
        let currentRung = move.before.map { RuleExpression.isOn(ladder.name, $0) }
        let omitsProspects = total.prospects.all > 0 && query.rules.basis(of: move.ladder) == .buyers
        let members = [currentRung, omitsProspects ? RuleExpression.hasOrder : nil]
        return (members + higherRules.map { "!(\($0))" } + [ownRule.map { "(\($0))" }]).compactMap(\.self).joined(
            separator: " && ")
    }

    /// Returns the result for a terminal: one tab-separated line per move, and a summary line.
    package func text() -> String {
        var lines = sortedMoves.map { move, count in
            let ladder = query.rules.ladders[move.ladder].source.name
            return "\(ladder)\t\(move.before ?? "none") -> \(move.after)\t\(count)\n"
        }
        for (move, _) in sortedMoves {
            guard let time = total.effectiveAt[move] else { continue }
            lines.append(
                "\(move.before ?? "none") -> \(move.after) waits for its grace period until \(CivilTime.text(time).prefix(10)), "
                    + "so its event is a pending downgrade\n")
        }
        if let cleared = total.cleared {
            lines.append("visitors.clear would remove \(cleared.counted("customer")) with nothing but clicks\n")
        }
        if total.prospects.moved > 0 {
            lines.append(
                "\(total.prospects.moved) of \(total.prospects.all.counted("prospect")) without an order would move too\n"
            )
        }
        let caveat = Caveats.sentence(incompleteCustomers: total.incompleteCustomers).map { $0 + "\n" } ?? ""
        return (lines + total.portraitChanges.lines).joined() + caveat
            + "\(total.movedCustomers) of \(total.customers.counted("customer")) would move, and \(eventCount.counted("event")) would be sent\n"
    }
}

extension CustomerReader {
    /// Returns a customer's features with the rungs that they would have after the change, which later ladders may read.
    fileprivate func features(_ ordinal: Int, after change: Change) -> Features {
        let features = features(ordinal)
        for (ladder, rungs) in change.rungs.enumerated() { features.rungStringIDs[ladder] = rungs.after }
        return features
    }

    /// Returns a customer's spend in the last year, in minor units, regardless of which windows the query has.
    fileprivate func yearlySpend(of ordinal: Int) -> Int64 {
        let today = query.rules.zone.day(of: timestamp)
        var spend: Int64 = 0
        forEachOrder(of: ordinal) { day, net, _ in if today - day < YearlySpend.days { spend += net } }
        return spend
    }
}
