// Formats the services of a group for `rfmd status` and `rfmd top`.
import Model
import Reporting
import TextIO

extension GroupHealth {
    /// The table of instances. It is empty while the group is unknown.
    var lines: [String] {
        if members.isEmpty { return [] }
        let rows = members.map { member in
            let (daemon, isRunning) = (member.status.daemon, running.contains(member))
            let rules = (rulesNumber(of: member).map(String.init) ?? "-") + (member.isOutdated ? " (replaced)" : "")
            let work = Self.ranges(daemon.shards.keys.sorted()) + (member.status.sources == nil ? [] : ["the intake"])
            let state = String(condition(of: member).map { $0 == "_" ? " " : $0 })
            return [
                member.instance, member.service.rawValue, member.release, state, rules,
                isRunning ? (work + daemon.failedChecks).joined(separator: ", ") : "",
            ].map { ShellText.escaped($0) }
        }
        return TextTable.lines([["instance", "service", "release", "state", "rules", "shards"]] + rows)
    }

    /// Returns the runs of consecutive numbers, such as "0-3" and "7".
    private static func ranges(_ sorted: [Int32]) -> [String] {
        var runs: [ClosedRange<Int32>] = []
        for shard in sorted {
            let continues = runs.last.map { Int($0.upperBound) + 1 == shard } == true
            runs.append((continues ? runs.removeLast().lowerBound : shard)...shard)
        }
        return runs.map { $0.count == 1 ? "\($0.lowerBound)" : "\($0.lowerBound)-\($0.upperBound)" }
    }
}
