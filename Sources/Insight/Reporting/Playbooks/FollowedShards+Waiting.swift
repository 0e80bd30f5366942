// Counts, by playbook, the customers whose trigger has fired and who are expected to enter.
import Codec
import Engine
import Worker

extension FollowedShards {
    package func waitingCustomers() -> (counts: [String: Int], metadata: QueryMetadata) {
        let (parts, metadata) = map { shard -> [String: Int] in
            if shard.version.playbooks.isEmpty { return [:] }
            let reader = CustomerReader(shard.engine)
            return (0..<reader.customerCount).reduce(into: [:]) { counts, ordinal in
                for step in reader.playbooks(of: ordinal).steps
                where !step.isAction && reader.wouldEnter(ordinal, after: step) {
                    counts[step.playbook, default: 0] += 1
                }
            }
        }
        return (parts.reduce([:]) { $0.merging($1, uniquingKeysWith: +) }, metadata)
    }
}
