// Says whether the undo of an edit would restore the customers' rungs, warnings and waits, and what it cannot take back.
import Engine
import Model
import Rules
import Worker

package struct UndoEffect: Sendable {
    /// Why an undo does not restore. openapi.json describes each reason.
    package enum Reason: String, Sendable {
        case older, late, unknown
        case nothingToRestore = "nothing_to_restore"
        case rulesOnly = "rules_only"
    }

    private var reason: Reason?
    /// The time until which an undo restores in every shard that has customers.
    private var until = Int64.max
    private var restoredWaits = 0
    private var endedWaits = 0
    /// The customers who have entered a playbook since the edit, and so may have got a message.
    private var entered = 0

    package init(_ reason: Reason) { self.reason = reason }

    /// `revision` must be the latest edit of the rules version that the shards are meant to run.
    package init(of revision: Int, _ shards: FollowedShards) {
        let (parts, metadata) = shards.map { UndoEffect(of: revision, $0) }
        for part in parts {
            until = min(until, part.until)
            restoredWaits += part.restoredWaits
            endedWaits += part.endedWaits
            entered += part.entered
        }
        if let final = parts.compactMap(\.reason).first(where: { $0 != .unknown }) {
            reason = final
        } else if parts.contains(where: { $0.reason == .unknown }) || !metadata.isCurrent {
            reason = .unknown
        } else if until == .max {
            reason = .nothingToRestore
        }
    }

    private init(of revision: Int, _ shard: ShardView) {
        let reader = CustomerReader(shard.engine)
        if reader.customerCount == 0 { return }
        guard let period = shard.engine.undoPeriod(of: revision) else {
            let isInstalled = shard.engine.rules.lastEdit?.revision == revision
            reason = !isInstalled ? .unknown : shard.engine.hasSeenEdit ? .late : .rulesOnly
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

    package var restores: Bool { reason == nil }

    package func write(to json: JSONWriter) {
        json.object("undo") {
            json.bool("restores", restores)
            if let reason { return json.string("reason", reason.rawValue) }
            json.timestamp("until", until)
            json.number("waits_restored", Int64(restoredWaits))
            json.number("waits_ended", Int64(endedWaits))
            json.number("entered_since", Int64(entered))
        }
    }
}
