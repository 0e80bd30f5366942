// Measures a marketing campaign from a list of its recipients and the orders in a shop's event files. This works
// regardless of the campaign's age.
import Codec
import Engine
import Model

extension Campaign {
    /// Adds the recipients, and sums the orders of each recipient whose measurement window has closed by `end`, a time
    /// in ms. A recipient who does not appear in the events counts as having spent nothing. Returns the number of
    /// recipients who do appear.
    package mutating func add(_ recipients: [ListedRecipient], _ events: EventLog, version: Version, until end: Int64)
        -> Int
    {
        let engine = Engine(
            rules: version.ruleset(with: nil).withoutRules(fit: nil), limits: version.limits,
            hashKey: Genesis.fixedHashKey)
        let archive = OrderArchive()
        engine.archive = archive
        events.play(engine, until: end)
        let reader = CustomerReader(engine)
        // Email addresses are lowercase in a recipient list, but not necessarily in event files.
        var ordinals: [String: Int] = [:]
        for ordinal in 0..<reader.customerCount {
            for bytes in reader.allIDs(of: ordinal) {
                let id = String(decoding: bytes, as: UTF8.self)
                ordinals[id] = ordinal
                let spelling = IDSpelling.customer(id, isPhone: false)
                if ordinals[spelling] == nil { ordinals[spelling] = ordinal }
            }
        }

        var known: Set<Int> = []
        for recipient in recipients.sorted(by: { $0.sentAt < $1.sentAt }) {
            let (start, window) = (recipient.sentAt, window)
            var orders: [(at: Int64, netAmount: Int64)] = []
            if let ordinal = ordinals[recipient.customer] {
                // A person who is listed under several ids counts once, with their earliest entry.
                guard known.insert(ordinal).inserted else { continue }
                orders = archive.orders(of: ordinal)
                orders += reader.orders(of: ordinal).filter { !$0.isRefunded }.map { ($0.at, $0.netAmount) }
            }
            func add(from time: Int64, to sums: inout OutcomeSums) {
                let amounts = orders.filter { (time..<time + window).contains($0.at) }.map(\.netAmount)
                sums.add(orders: amounts.count, spend: amounts.reduce(0, +))
            }
            var group = groups[recipient.arm] ?? CampaignGroup()
            group.entered += 1
            if start + window - 1 <= end {
                add(from: start, to: &group.outcomes["", default: OutcomeSums()])
                add(from: start - window, to: &group.before)
            } else {
                nextResultAt = min(nextResultAt ?? .max, start + window)
            }
            groups[recipient.arm] = group
            (firstEntryAt, lastEntryAt) = (min(firstEntryAt ?? .max, start), max(lastEntryAt ?? .min, start))
        }
        return known.count
    }
}

extension EventLog {
    /// The time of the earliest order, in ms.
    package var firstOrderTime: Int64? { events.lazy.filter(\.isOrder).map(\.occurredAt).min() }
}
