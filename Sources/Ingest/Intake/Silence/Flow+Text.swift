// Says what is wrong with a source, and what to do, in the same words for the log and for every command.
import Model

extension Flow.Status {
    /// Nil if the flow has no problem.
    package var complaint: String? {
        let since = latest.map { " since \(CivilTime.text($0 - $0 % 1_000))" } ?? ""
        switch problem {
        case nil: return nil
        case .unreadable: return "the latest records of '\(topic)' should hold orders, but none of them could be read"
        case .quiet where topic == Flow.wholeShop:
            return "rfmd knows of no order in the shop\(since), which is unusually long for it"
        case .quiet: return "'\(topic)' has delivered no \(kind.noun)\(since), which is unusually long for this source"
        }
    }

    /// Nil unless orders may be missing from a problem that has ended.
    package var gapAdvice: String? {
        guard kind == .orders, let gap else { return nil }
        let ends = [gap.lowerBound, gap.upperBound].map { CivilTime.text($0 - $0 % 1_000) }
        let source = topic == Flow.wholeShop ? "the shop" : "'\(topic)'"
        return
            "\(source) delivered no order between \(ends[0]) and \(ends[1]): replay any that 'rfmd dlq list' shows as "
            + "rejected then, and otherwise, if the shop was open, import a new export"
    }

    package var remedy: String {
        let missed = !needsImport || kind == .clicks ? "" : ", and import the orders that it does not send again"
        if problem == .unreadable { return "'rfmd dlq list' shows why; mend the source\(missed)" }
        let repair =
            if isPulled {
                "check that the shop or the query still returns new orders"
            } else if topic == Flow.wholeShop {
                "import a newer export, and check the shop's webhooks or set them up with 'rfmd add source'"
            } else {
                "check that it still sends its webhooks\(missed)"
            }
        return "\(repair); if the shop is closed, run 'rfmd resume --silence-is-real'"
    }
}
