// Switches a shard (the customer state of one partition) to a new rules version, after checking that the new version is
// compatible with the active one. A rules version consists of the rules, the input mappings and the limits.
import Codec
import Engine
import Intake
import Model

extension Shard {
    /// The rules version to check new versions against for compatibility. During replay, this is the version that will
    /// be active when the replay ends.
    var lastVersion: Digest { replayQueue.last?.version ?? versionDigest }

    /// Throws if `next` is incompatible with the shard's state. The error says how to resolve the problem.
    func checkCompatible(_ next: KnownVersion, _ versions: VersionCache) throws(WorkerFailure) {
        if next.version.mergesCustomers && !genesis.hasFixedHashKey {
            throw .misconfigured(VersionCompatibility.identityNeedsRecount)
        }
        // The clock starts with the first customer, so a journal record that has a clock implies that there are
        // customers.
        let hasCustomers = engine.customerCount > 0 || replayQueue.last?.clock != nil
        guard hasCustomers, let previous = versions[lastVersion] else { return }
        let problem = VersionCompatibility.problem(
            of: (next.version, next.rules), after: (previous.version, previous.rules), published: versions.published)
        if let problem { throw .misconfigured(problem) }
    }

    /// Installs a rules version. This is recorded in the batch as `slice`, a processing step of its own that applies no
    /// records. If the version adds an input that was read before, that input resumes from `removedInputs`. Any other
    /// new input starts at its offset in `startOffsets`.
    func install(_ known: KnownVersion, slice: Slice) {
        // The installation itself can remove customers.
        engine.trackProfiles(known.version.writesProfiles && !isReplaying)
        engine.install(known.rules, limits: known.version.limits)
        if !isReplaying { ledger?.follow(known.version) }
        applier = RecordApplier(engine: engine, version: known.version, controlTopic: applier.controlTopic)
        (previousVersion, versionDigest) = (versionDigest, known.digest)
        for input in inputs { removedInputs[input.partition.topic] = input }
        inputs = known.version.mappings.map { mapping in
            if let input = removedInputs.removeValue(forKey: mapping.topic) { return input }
            guard let start = startOffsets[mapping.topic] else {
                preconditionFailure("an added input has no start offset")
            }
            return InputBuffer(TopicPartition(topic: mapping.topic, partition: index), from: start)
        }
        begin(slice)
        engine.finishSlice(advancingTo: nil)
        finish(slice, RecordCounts())
    }
}
