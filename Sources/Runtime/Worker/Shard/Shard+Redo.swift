// Replays committed batches. The shard applies the journal's slices again without producing anything, and checks that
// each batch has the same result as before.
import Codec
import Model

extension Shard {
    enum Redone {
        /// The records of the next slice have not all been fetched yet.
        case waits
        case applied
        /// The last batch has been replayed, so the shard is back in its last committed state.
        case done
        /// The replayed batch differs from the committed one. It stays in `pending` for diagnosis.
        case differs(committed: JournalRecord, made: JournalRecord)
    }

    /// Applies the next slice of the journal, and verifies the batch if that was its last slice.
    func redo(
        _ versions: VersionCache, headers: (RawRecord) -> [RecordHeader], release: (ArraySlice<RawRecord>) -> Void
    ) -> Redone {
        guard let record = toRedo.first else { return .done }
        let slice = record.slices[pending.slices.count]
        if slice.installs {
            guard let version = versions[slice.version] else {
                preconditionFailure("the journal refers to a rules version that recovery did not load")
            }
            install(version, slice: slice)
        } else {
            guard holds(slice) else { return .waits }
            apply(slice, headers: headers, release: release)
        }
        if pending.slices.count < record.slices.count { return .applied }
        if let made = sealRedone() { return .differs(committed: record, made: made) }
        return isRedoing ? .applied : .done
    }

    /// Returns true if every offset range of the slice has been fetched.
    private func holds(_ slice: Slice) -> Bool {
        zip(inputs, slice.ranges).allSatisfy { input, range in
            range.isEmpty || input.readUpTo >= range.upperBound
        }
    }

    /// Returns the offsets at which fetching starts. They cover the configured inputs, and any removed input that still
    /// has records to replay. Other removed inputs are not fetched, because their records may no longer exist.
    func readPositions(_ today: Set<String>, _ versions: VersionCache) -> [TopicPartition: Int64] {
        var (named, needed) = (today, today)
        for slice in toRedo.flatMap(\.slices) {
            let mappings = versions[slice.version]?.version.mappings ?? []
            if slice.installs { named.formUnion(mappings.map(\.topic)) }
            for (range, mapping) in zip(slice.ranges, mappings) where !range.isEmpty { needed.insert(mapping.topic) }
        }
        var positions = starts.filter { named.contains($0.key) }
        for (topic, input) in removed where named.contains(topic) { positions[topic] = input.readUpTo }
        for input in inputs { positions[input.partition.topic] = input.readUpTo }
        return Dictionary(
            uniqueKeysWithValues: positions.filter { needed.contains($0.key) }
                .map { (TopicPartition(topic: $0.key, partition: index), $0.value) })
    }
}
