// A new version in a shard: whether it can follow the one in force, and how it is put in force.
import Codec
import Engine
import Model

extension Shard {
    /// The version that the next one follows. While batches are applied again it is the one in force behind them.
    var versionToFollow: Digest { toRedo.last?.version ?? versionDigest }

    /// Refuses a version that cannot follow, and says the way out.
    func check(_ next: KnownVersion, _ versions: VersionCache) throws(WorkerFailure) {
        // A clock begins with the first customer.
        let hasCustomers = engine.customerCount > 0 || toRedo.last?.clock != nil
        guard hasCustomers, let before = versions[versionToFollow] else { return }
        let problem = VersionSuccession.problem(
            of: (next.version, next.rules), after: (before.version, before.rules))
        if let problem { throw .misconfigured("shard \(index): \(problem)") }
    }

    /// Puts a version in force, as a slice of its own. Inputs that it adds begin where `removed` or `starts` says.
    func install(_ known: KnownVersion, slice: Slice) {
        engine.install(known.rules, limits: known.version.limits)
        applier = RecordApplier(engine: engine, version: known.version)
        (versionBefore, versionDigest) = (versionDigest, known.digest)
        for input in inputs { removed[input.partition.topic] = input }
        inputs = known.version.mappings.map { mapping in
            if let input = removed.removeValue(forKey: mapping.topic) { return input }
            guard let start = starts[mapping.topic] else {
                preconditionFailure("an input that is added has a place where it begins")
            }
            return InputBuffer(TopicPartition(topic: mapping.topic, partition: index), from: start)
        }
        beginSection()
        engine.finishSlice(advancingTo: nil)
        finish(slice, RecordCounts())
    }
}
