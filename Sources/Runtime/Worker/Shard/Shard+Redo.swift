// How a shard redoes committed batches: it applies the journal's slices again, sends nothing, and compares what came out.
import Codec
import Model

extension Shard {
    enum Redone {
        /// Records that the next slice names are not in hand yet.
        case waits
        case applied
        /// That was the last batch of the journal: the shard is where it was when it was last committed.
        case done
        /// The batch came out otherwise than it was committed; it is still pending, as evidence.
        case differs(committed: JournalRecord, made: JournalRecord)
    }

    /// Applies the next slice of the journal.
    func redo(
        _ versions: VersionCache, headers: (RawRecord) -> [RecordHeader], release: (ArraySlice<RawRecord>) -> Void
    ) -> Redone {
        guard let record = toRedo.first else { return .done }
        let slice = record.slices[pending.slices.count]
        if slice.installs {
            guard let version = versions[slice.version] else {
                preconditionFailure("recovery knows every version that the journal names")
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

    /// True if everything that the slice names was read.
    private func holds(_ slice: Slice) -> Bool {
        zip(inputs, slice.ranges).allSatisfy { input, range in
            range.isEmpty || input.readUpTo >= range.upperBound
        }
    }

    /// Where reading begins, of each of the inputs `today` and of those that are read no more but have records to redo. Of the latter nothing else is
    /// read: their other records may be gone.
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
