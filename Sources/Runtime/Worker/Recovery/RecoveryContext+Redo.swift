// Which batches of the journal a shard is to redo, and whether this program can.
import Codec
import Engine
import Model

extension RecoveryContext {
    /// Gives the shard these batches, and the places where inputs begin that their versions add; these are returned. `last` is the last that is known of
    /// its journal.
    func planRedo(
        _ shard: Shard, _ records: ArraySlice<JournalRecord>, upTo last: JournalRecord
    ) throws(RecoveryError) -> [String: Int64] {
        try checkMaker(of: records, upTo: last)
        // Inputs of versions that come into force on the way: what is to be read again of them.
        var added: [String: Int64] = [:]
        for record in records {
            for (number, slice) in record.slices.enumerated() where slice.installs {
                let version = try version(slice.version).version
                for topic in version.mappings.map(\.topic) {
                    shard.starts[topic] = shard.starts[topic] ?? record.start(of: topic, after: number, version)
                    added[topic] = shard.starts[topic]
                }
            }
        }
        shard.toRedo = records
        return added
    }

    /// Throws unless this program decides as the one did that made these batches. `last` is the last that is known of their journal.
    func checkMaker(of records: ArraySlice<JournalRecord>, upTo last: JournalRecord) throws(RecoveryError) {
        for record in records {
            for slice in record.slices {
                let version = try version(slice.version).version
                if !version.isDecidedAlike { throw try madeByAnother(record, version, upTo: last) }
            }
        }
    }

    /// Another rfmd can redo its batches, and leave a snapshot. It cannot if this one has gone on since: then the state is lost with the snapshot that
    /// this one began from.
    private func madeByAnother(_ record: JournalRecord, _ version: Version, upTo last: JournalRecord)
        throws(RecoveryError)
        -> RecoveryError
    {
        let reason =
            "batch \(record.batch) was made by an rfmd with \(version.engine), and this one has engine \(Engine.number)"
        if try self.version(last.version).version.isDecidedAlike {
            return .lost("there is no usable snapshot since the upgrade: \(reason)")
        }
        return .otherEngine(
            "shard \(record.shard): \(reason)",
            wayOut: "start that one once more and stop it in order, so that it leaves a snapshot")
    }
}

extension Version {
    /// True if this program decides as the one did that made this version: then it can redo that one's batches.
    var isDecidedAlike: Bool { engineNumber == Engine.number && programLimits == Version.ownLimits }

    /// Of the program that made it.
    var engine: String {
        "engine \(engineNumber)\(programLimits == Version.ownLimits ? "" : " and other limits")"
    }
}

extension JournalRecord {
    /// Where an input begins that slice `number` adds: where the next slice reads it, or where the batch leaves it.
    fileprivate func start(of topic: String, after number: Int, _ version: Version) -> Int64? {
        guard let input = version.mappings.firstIndex(where: { $0.topic == topic }) else { return nil }
        let next = slices[(number + 1)...].first
        if let next, !next.installs, input < next.ranges.count { return next.ranges[input].lowerBound }
        return positions[topic]
    }
}
