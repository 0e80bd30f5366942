// Computes the aggregates over all customers in a single scan of all shards.
import Codec
import Engine
import Model
import Rules
import Worker

final class AggregateScan: @unchecked Sendable {
    /// The rule that decides who may appear on the follow-up list.
    private let condition: String?
    // The lock guards the properties below.
    private let lock = ConditionLock()
    private var census: CustomerAggregates?
    private var refusal: Problem?

    init(followUp condition: String?) { self.condition = condition }

    func run(_ shards: FollowedShards) throws(Problem) -> CustomerAggregates {
        let (began, countedAt) = (TrustedClock.monotonic(), TrustedClock.machine().real)
        let standpoint = shards.ask { [self] in visit($0) }
        let (taken, problem) = lock.withLock { (census, refusal) }
        if let problem { throw problem }
        guard var census = taken else { throw .nobodyAnswers(shards) }
        census.standpoint = standpoint
        (census.takenAt, census.countedAt) = (began, countedAt)
        census.milliseconds = TrustedClock.monotonic() - began
        return census
    }

    /// Scans one shard. It runs on the thread of the shard's follower.
    private func visit(_ shard: AskedShard) {
        let rules = shard.engine.rules
        let question: Query
        do throws(Problem) { question = try FollowUpEntries.question(condition, to: rules) } catch {
            return lock.withLock { refusal = error }
        }
        let reader = CustomerReader(shard.engine, question, at: shard.instant ?? 0)
        var sheet = CustomerAggregates(
            rules, currency: shard.version.money.currency, today: rules.zone.day(of: shard.instant ?? 0))
        sheet.count(reader)
        sheet.batches = [shard.index: shard.batch]
        sheet.behind = shard.behind
        sheet.toldFrom = shard.toldFrom
        lock.withLock {
            // Shards can disagree while a new rules version takes effect or a new day starts. The first shard wins, and
            // those that differ are counted by the next scan.
            guard let known = census else {
                census = sheet
                return
            }
            if known.rules === rules || known.rules.isCounted(as: rules), known.today == sheet.today {
                census?.add(sheet)
            }
        }
    }
}

extension Ruleset {
    /// Returns true if both rulesets have the same ladders, warnings and longest window, so that their aggregates can
    /// be added.
    fileprivate func isCounted(as other: Ruleset) -> Bool {
        ladders.map(\.source) == other.ladders.map(\.source) && warnings.map(\.source) == other.warnings.map(\.source)
            && longestWindow == other.longestWindow
    }
}

extension CustomerAggregates {
    fileprivate mutating func count(_ reader: CustomerReader) {
        let followUps = FollowUpEntries(reader)
        // For each ladder, maps the number of a rung's name in `rules.texts` to the rung's index.
        let places = rules.ladders.map { ladder in
            var places = [Int?](repeating: nil, count: rules.texts.count)
            for (place, rung) in ladder.source.rungs.enumerated() {
                if let text = rules.texts.firstIndex(of: rung.name) { places[text] = place }
            }
            return places
        }
        let almostBest = Alerts.almostBest(rules).flatMap { try? Query(.init(condition: $0), to: rules) }
        var buying: [Int64] = []
        var spent = [Int64](repeating: 0, count: CustomerAggregates.periods.count)
        for ordinal in 0..<reader.customerCount {
            let features = reader.features(ordinal)
            customers += 1
            buying.removeAll(keepingCapacity: true)
            for place in spent.indices { spent[place] = 0 }
            var recentOrders = 0
            if features.ordersTotal > 0 {
                ordered += 1
                if features.ordersTotal > 1 { orderedAgain += 1 }
                reader.forEachOrder(of: ordinal) { day, net, isCounted in
                    days.add(net, day: day, isCounted: isCounted)
                    let age = today - day
                    for (place, length) in CustomerAggregates.periods.enumerated() where age < length {
                        spent[place] += net
                    }
                    guard isCounted else { return }
                    buying.append(day)
                    if age < 90 { recentOrders += 1 }
                }
                if !buying.isEmpty {
                    buying.sort()
                    days.addBuyer(buying)
                }
            }
            for ladder in ladders.indices {
                let text = features.ladderTexts[ladder]
                guard text >= 0, let place = places[ladder][Int(text)] else { continue }
                ladders[ladder][place].customers += 1
                ladders[ladder][place].orders += recentOrders
                for period in spent.indices { ladders[ladder][place].spend[period] += Int128(spent[period]) }
                if features.ordersTotal > 0 {
                    ladders[ladder][place].buyers += 1
                    ladders[ladder][place].recency += features.recency
                }
            }
            if features.ordersTotal > 0 {
                let text = ladders.isEmpty ? -1 : features.ladderTexts[0]
                grid.add(
                    recency: features.recency, spend: features.spendTotal, rung: text < 0 ? nil : places[0][Int(text)])
            }
            if features.openWarnings != 0 {
                for warning in warnings.indices where features.openWarnings & 1 << UInt32(warning) != 0 {
                    warnings[warning] += 1
                }
            }
            if almostBest?.selects(features) ?? false { self.almostBest += 1 }
            if let entry = followUps.entry(ordinal, features, looksFar: false) {
                followUp.add(FollowUpSum(customers: 1, value: Int128(entry.valueAtRisk)))
            }
        }
    }
}
