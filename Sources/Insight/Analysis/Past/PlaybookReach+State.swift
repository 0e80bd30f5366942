// Estimates how many customers each playbook would have reached. A playbook is an automated campaign. The estimate
// comes from rebuilding and replaying the past events for a bounded sample of the stored customers.
import Codec
import Engine
import Model
import Rules

extension PlaybookReach {
    /// Replays the past up to `end` as if `version` had always been in force. Its rules must be valid. `maxCustomers`
    /// and `maxOrders` cap the sample size, to limit running time and memory use. `contacts` has the attribute that
    /// each destination needs.
    package init<Source: CustomerSource>(
        _ source: Source, _ version: Version, until end: Int64, contacts: [String: String] = [:],
        maxCustomers: Int = 50_000, maxOrders: Int = 500_000
    ) throws(Source.Failure) {
        let rules = version.ruleset(with: version.fit)
        let total = try source.scan { engine, _ in engine.customerCount }.reduce(0, +)
        var size = min(total, maxCustomers)
        let orders = try source.scan { [sample = Sample(size, of: total)] engine, _ in
            let (reader, entryLimit) = (CustomerReader(engine), Int64(Limits.entriesPerCustomer))
            return (0..<reader.customerCount).reduce(0) {
                sample.contains($1, reader) ? $0 + Int(min(reader.features($1).ordersTotal, entryLimit)) : $0
            }
        }.reduce(0, +)
        if orders > maxOrders { size = max(1, size * maxOrders / orders) }

        let (query, sample) = (Query(against: rules), Sample(size, of: total))
        let parts = try source.scan { engine, _ in
            let reader = CustomerReader(engine, query, at: end)
            let ordinals = (0..<reader.customerCount).filter { sample.contains($0, reader) }
            let reachable = contacts.mapValues { attribute in
                let field = rules.schema.attributes.firstIndex { $0.name == attribute }
                return ordinals.filter { field.flatMap(reader.portrait(of: $0).text) != nil }
                    .map { reader.withID($0) { [UInt8]($0) } }
            }
            let events = RebuiltEvents(reader, ordinals, before: end + 1)
            return (events: events, customers: ordinals.count, reachable: reachable)
        }
        var (events, gaps) = (EventLog(), RebuiltEvents.Gaps())
        for part in parts {
            events.append(part.events.unsorted)
            gaps.add(part.events.gaps)
        }
        events.sort()
        let engine = Engine(rules: rules, hashKey: Genesis.fixedHashKey, indexSeed: .random(in: 0 ... .max))
        let counter = ReachCounter(engine)
        events.play(engine, until: end, onEffect: counter.record)
        var reachable = contacts.mapValues { _ in Set<[UInt8]>() }
        for (destination, ids) in parts.flatMap(\.reachable) { reachable[destination]?.formUnion(ids) }
        self = counter.reach(until: end) { id, playbook, arm in
            let destination = zip(playbook.arms, playbook.destinations).first { $0.0.name == arm }?.1
            return destination.flatMap { reachable[$0]?.contains(id) } == false
        }

        let sampled = parts.reduce(0) { $0 + $1.customers }
        for (index, playbook) in rules.playbooks.enumerated() {
            playbooks[index].estimates = estimates(playbook, version, rules, gaps)
            let destinations = playbook.source.destinations
            playbooks[index].hasNoAddresses =
                !destinations.isEmpty && destinations.allSatisfy { $0.flatMap { reachable[$0] }?.isEmpty == true }
            guard size < total else { continue }
            playbooks[index].scale(by: Double(total) / Double(max(1, sampled)))
            playbooks[index].estimates.insert(.sample, at: 0)
        }
    }

    /// Returns the reasons why this playbook's numbers are only estimates. Each reason is a kind of past data that the
    /// playbook's rules need but the stored state does not keep.
    private func estimates(_ playbook: Playbook, _ version: Version, _ rules: Ruleset, _ gaps: RebuiltEvents.Gaps)
        -> [Estimate]
    {
        let source = playbook.source
        var inputs = source.condition.flatMap(version.inputs).map { [$0] } ?? []
        switch playbook.trigger {
        case .once: break
        case .warning(let index): inputs.append(rules.inputs(of: rules.warnings[index]))
        case .ladder(let index, _, _): inputs.append(rules.inputs(of: rules.ladders[index]))
        case .tag(let index): inputs += version.inputs(ofRule: version.tags[index].rule).map { [$0] } ?? []
        }
        let firstDay =
            rules.zone.day(of: start - source.window - source.wait) - (inputs.map(\.lookbackDays).max() ?? 0)
        return Estimate.allCases.filter {
            switch $0 {
            case .sample: false
            case .clicks: gaps.hasClicks && inputs.contains(where: \.readsClicks)
            case .portraits: inputs.contains(where: \.readsPortraits)
            case .consents: !rules.consentFields.isEmpty
            case .fit: rules.fit != nil && inputs.contains(where: \.readsFit)
            case .refundDates: gaps.hasRefundEvents
            case .rolledUpOrders: gaps.lastRolledUpDay ?? .min > firstDay
            }
        }
    }
}

extension Version {
    /// Returns the data read by a tag's rule or by a playbook's `when` condition. Such a rule can use the same names as
    /// a warning's rule, so it is compiled as one.
    fileprivate func inputs(ofRule rule: String) -> RuleInputs? {
        var version = withoutPlaybooks
        version.tags = []
        version.warnings = [WarningSource(name: "rule", severity: .low, rule: rule)]
        return (try? version.ruleset()).map { $0.inputs(of: $0.warnings[0]) }
    }
}
