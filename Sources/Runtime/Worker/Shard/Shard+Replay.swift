// Replays committed batches on a shard (the customer state of one partition). The journal topic lists each batch's
// slices, which are the offset ranges that were applied in one step. The shard applies them again without producing
// anything, and checks that each batch has the same result as before.
import Codec
import Engine
import Model

extension Shard {
    enum ReplayResult {
        /// The records of the next slice have not all been fetched yet.
        case needsRecords
        case applied
        /// The last batch has been replayed, so the shard is back in its last committed state.
        case done
        /// The replayed batch differs from the committed one. It stays in `pending` for diagnosis.
        case mismatch(committed: JournalRecord, replayed: JournalRecord)
        /// An input has supplied other records than it did for the committed batch, so the results cannot be compared.
        case replacedInput(finding: String)
    }

    /// Applies the next slice of the journal, and verifies the batch after its last slice.
    func replayNextSlice(
        _ versions: VersionCache, headers: (RawRecord) -> [RecordHeader], release: (ArraySlice<RawRecord>) -> Void
    ) -> ReplayResult {
        guard let record = replayQueue.first else { return .done }
        let slice = record.slices[pending.slices.count]
        if slice.installsVersion {
            guard let version = versions[slice.version] else {
                preconditionFailure("the journal refers to a rules version that recovery did not load")
            }
            // Fire any due timers before the version is installed. This engine may have timers due at a point where the
            // older engine that wrote the journal had none.
            while !engine.isSettled { engine.finishSlice(advancingTo: nil) }
            install(version, slice: slice)
        } else {
            guard hasFetched(slice) else { return .needsRecords }
            apply(slice, headers: headers, release: release)
        }
        if pending.slices.count < record.slices.count { return .applied }
        if let finding = replacedInput(inReplayOf: record) { return .replacedInput(finding: finding) }
        if let replayed = sealReplayed() { return .mismatch(committed: record, replayed: replayed) }
        return isReplaying ? .applied : .done
    }

    /// Returns true if every offset range of the slice has been fetched.
    private func hasFetched(_ slice: Slice) -> Bool {
        zip(inputs, slice.ranges).allSatisfy { input, range in
            range.isEmpty || input.readUpTo >= range.upperBound
        }
    }

    /// Returns the offsets at which fetching starts. They cover the configured inputs, and any removed input that still
    /// has records to replay. Other removed inputs are not fetched, because their records may no longer exist.
    func fetchOffsets(_ configuredTopics: Set<String>, _ versions: VersionCache) -> [TopicPartition: Int64] {
        var (knownTopics, neededTopics) = (configuredTopics, configuredTopics)
        for slice in replayQueue.flatMap(\.slices) {
            let mappings = versions[slice.version]?.version.mappings ?? []
            if slice.installsVersion { knownTopics.formUnion(mappings.map(\.topic)) }
            for (range, mapping) in zip(slice.ranges, mappings) where !range.isEmpty {
                neededTopics.insert(mapping.topic)
            }
        }
        var offsets = startOffsets.filter { knownTopics.contains($0.key) }
        for (topic, input) in removedInputs where knownTopics.contains(topic) { offsets[topic] = input.readUpTo }
        for input in inputs { offsets[input.partition.topic] = input.readUpTo }
        return Dictionary(
            uniqueKeysWithValues: offsets.filter { neededTopics.contains($0.key) }
                .map { (TopicPartition(topic: $0.key, partition: index), $0.value) })
    }
}
