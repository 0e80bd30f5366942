// Queues committed batches from the journal topic for replay on a shard (the customer state of one partition). It first
// checks that this build of rfmd may replay the batches, which depends on the rules engine revision that wrote them.
import Codec
import Engine
import Model

extension RecoveryContext {
    /// Queues `records` for replay on the shard. If the records install rules versions that add inputs, also sets the
    /// shard's start offsets for those inputs. Returns the known start offsets for all inputs of the installed
    /// versions. `last` is the latest known journal record.
    func planReplay(
        _ shard: Shard, _ records: ArraySlice<JournalRecord>, upTo last: JournalRecord
    ) throws(RecoveryError) -> [String: Int64] {
        shard.acceptsDifferences = try checkEngine(of: records, upTo: last)
        // Start offsets by topic, for every input of a rules version that these batches install.
        var added: [String: Int64] = [:]
        for record in records {
            for (sliceIndex, slice) in record.slices.enumerated() where slice.installsVersion {
                let version = try version(slice.version).version
                for topic in version.mappings.map(\.topic) {
                    shard.startOffsets[topic] =
                        shard.startOffsets[topic] ?? record.startOffset(of: topic, after: sliceIndex, version)
                    added[topic] = shard.startOffsets[topic]
                }
            }
        }
        shard.replayQueue = records
        return added
    }

    /// Throws if this build may not replay these batches. Returns true if any of them was written by an older engine.
    /// `last` is the latest known journal record.
    @discardableResult
    func checkEngine(of records: ArraySlice<JournalRecord>, upTo last: JournalRecord) throws(RecoveryError) -> Bool {
        var hasOlderEngine = false
        for record in records {
            for slice in record.slices {
                let version = try version(slice.version).version
                if version.hasCompatibleEngine { continue }
                guard replaysOlderEngines, version.engineNumber <= Engine.revision else {
                    throw try engineMismatch(record, version, upTo: last)
                }
                hasOlderEngine = true
            }
        }
        return hasOlderEngine
    }

    /// Returns the error for a batch that this build may not replay.
    ///
    /// Normally the operator can run the other build again, which replays its batches and writes a snapshot. That no
    /// longer works once this build has committed batches of its own. In that case, the state can only be restored from
    /// a later snapshot.
    private func engineMismatch(_ record: JournalRecord, _ version: Version, upTo last: JournalRecord)
        throws(RecoveryError)
        -> RecoveryError
    {
        let reason =
            "batch \(record.batch) was written by an rfmd with \(version.engineDescription), but this one has engine \(Engine.revision)"
        if try self.version(last.version).version.hasCompatibleEngine {
            return .lost("there is no usable snapshot since the upgrade: \(reason)")
        }
        return .otherEngine("shard \(record.shard): \(reason)")
    }
}

extension Version {
    /// True if this build makes the same decisions as the build that created this rules version, and therefore
    /// reproduces its batches exactly.
    var hasCompatibleEngine: Bool { engineNumber == Engine.revision && programLimits == Version.builtInLimits }

    /// Describes the engine of the build that created this rules version, for error messages.
    var engineDescription: String {
        "engine \(engineNumber)\(programLimits == Version.builtInLimits ? "" : " and different limits")"
    }
}

extension JournalRecord {
    /// Returns the start offset of an input that was added by the slice at `sliceIndex`. A batch consists of slices,
    /// each of which either applies a range of offsets from every input or installs a rules version.
    ///
    /// The result is the start of the input's range in the next slice, or failing that, the input's offset at the end
    /// of the batch.
    fileprivate func startOffset(of topic: String, after sliceIndex: Int, _ version: Version) -> Int64? {
        guard let input = version.mappings.firstIndex(where: { $0.topic == topic }) else { return nil }
        let next = slices[(sliceIndex + 1)...].first
        if let next, !next.installsVersion, input < next.ranges.count { return next.ranges[input].lowerBound }
        return offsets[topic]
    }
}
