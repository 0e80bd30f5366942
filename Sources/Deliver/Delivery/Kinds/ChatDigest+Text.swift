// Writes a digest (a chat message that summarises events) as plain text in English or Chinese, within a receiver's size
// limit.

extension ChatDigest {
    private static let (maxAlerts, maxMoves, maxOfOtherKinds, maxCustomers, maxPerCustomer) = (8, 8, 4, 10, 3)

    /// The ids of the customers listed in the text.
    var listedCustomers: [[UInt8]] { mostValuable(Self.maxCustomers).listed.map(\.customer.id) }

    /// Returns the digest's text, with a `size` of at most `limit`. Whole lines are dropped from the end to make it
    /// fit. The title and the link are kept, and the title contains the destination's required keyword.
    func text(
        for destination: Destination, limit: Int, includesLink: Bool = true, size: (String) -> Int = { $0.utf8.count }
    ) -> String {
        let words = ChatWording(destination: destination)
        let title = words.title(isTest: isTest)
        var ending = includesLink ? destination.cockpitLink.map { "\n\n" + words.linkLine($0) } ?? "" : ""
        let notice = "\n" + words.shortened
        if size(title + notice + ending) > limit { ending = "" }
        // Keep each heading together with its first line, so that truncation never leaves an orphaned heading.
        let pieces = sections(words).flatMap { heading, lines in
            lines.enumerated().map { ($0 > 0 ? "\n" : heading.map { "\n\n\($0)\n" } ?? "\n\n") + $1 }
        }
        let whole = title + pieces.joined() + ending
        if size(whole) <= limit { return whole }
        var text = title
        for piece in pieces {
            if size(text + piece + notice + ending) > limit { break }
            text += piece
        }
        return text + notice + ending
    }

    private func sections(_ words: ChatWording) -> [(heading: String?, lines: [String])] {
        let alerts = alerts
        var alertLines = alerts.prefix(Self.maxAlerts).map(words.alert)
        if alerts.count > Self.maxAlerts { alertLines.append(words.otherAlerts(alerts.count - Self.maxAlerts)) }
        let (listed, total) = mostValuable(Self.maxCustomers)
        let customerLines = listed.enumerated().map { rank, entry in
            "\(rank + 1). "
                + words.customer(
                    entry.customer, name: names[entry.customer.id], entry.changes, limit: Self.maxPerCustomer)
        }
        return [
            (nil, isTest ? [words.testNotice] : []),
            (words.pick("Actions", "待执行的动作"), actionLines.map { "• " + $0 }),
            (words.pick("Alerts", "提醒"), alertLines.map { "• " + $0 }),
            (words.pick("Changes", "变动"), changeLines(words).map { "• " + $0 }),
            (words.attentionHeading(listed: listed.count, of: total), customerLines),
        ]
    }

    private func changeLines(_ words: ChatWording) -> [String] {
        var (lines, others): ([String], Int) = ([], 0)
        for kind in Change.Kind.allCases {
            let limit = kind == .move ? Self.maxMoves : Self.maxOfOtherKinds
            var largest: [(change: Change, count: Int)] = []
            for tally in tallies where tally.change.kind == kind && tally.count > 0 {
                largest.insert(tally, at: largest.firstIndex { $0.count < tally.count } ?? largest.count)
                if largest.count > limit { others += largest.removeLast().count }
            }
            lines += largest.map { words.counted(words.change($0.change), $0.count) }
        }
        if others > 0 { lines.append(words.counted(words.pick("Other changes", "其他变动"), others)) }
        if versionChanges > 0 {
            let cause = words.pick("Changes caused by new rules or a model update", "新规则或模型更新带来的变动")
            lines.append(words.counted(cause, versionChanges))
        }
        return lines
    }
}
