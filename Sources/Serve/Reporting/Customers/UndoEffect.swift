// Says whether the undo of an edit would restore the customers' rungs, warnings and waits, and what it cannot take back.
import Engine
import Model
import Worker

package struct UndoEffect: Sendable {
    private var isLatest = true
    /// The time until which an undo restores in every shard. It is `.min` if it does not in one of them.
    private var until = Int64.max
    private var restoredWaits = 0
    private var endedWaits = 0
    /// The customers who have entered a playbook since the edit, and so may have got a message.
    private var entered = 0

    package init(of revision: Int, isLatest: Bool, _ shards: FollowedShards) {
        self.isLatest = isLatest
        let (parts, metadata) = shards.map { UndoEffect(of: revision, $0) }
        if !isLatest || metadata.unavailableShards != nil { until = .min }
        for part in parts {
            until = min(until, part.until)
            restoredWaits += part.restoredWaits
            endedWaits += part.endedWaits
            entered += part.entered
        }
    }

    private init(of revision: Int, _ shard: ShardView) {
        let reader = CustomerReader(shard.engine)
        if reader.customerCount == 0 { return }
        guard let period = shard.engine.undoPeriod(of: revision) else {
            until = .min
            return
        }
        until = period.upperBound
        for ordinal in 0..<reader.customerCount {
            let waits = reader.waitsChangedByUndo(of: ordinal)
            restoredWaits += waits.restored
            endedWaits += waits.ended
            if reader.playbooks(of: ordinal).entries.contains(where: { $0.time > period.lowerBound }) { entered += 1 }
        }
    }

    package var restores: Bool { until != .min && until != .max }

    package func write(to json: JSONWriter) {
        json.object("undo") {
            json.bool("latest", isLatest)
            json.bool("restores", restores)
            guard restores else { return }
            json.timestamp("until", until)
            json.number("waits_restored", Int64(restoredWaits))
            json.number("waits_ended", Int64(endedWaits))
            json.number("entered_since", Int64(entered))
        }
    }
}
