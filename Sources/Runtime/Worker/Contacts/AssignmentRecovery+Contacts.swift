// Gives a recovered shard the contact ledger, and pauses actions if the shard begins anew without its part of it.
import Codec
import Engine
import Intake
import Model

extension AssignmentRecovery {
    func attach(_ ledger: ContactLedger, to recovered: RecoveredShard) throws(WorkerFailure) {
        let shard = recovered.shard
        shard.ledger = ledger
        ledger.follow(session.targets.version(for: shard).version)
        var beginsAnew = shard.engine.isRecounting
        if case .newGenesis = recovered.point { beginsAnew = true }
        guard beginsAnew else { return }
        let isComplete = ledger.isComplete(shard: shard.index)
        let isLost = isComplete ? false : try mayHaveHadContacts(recovered)
        if isLost || ledger.isDamaged {
            shard.contacts.records.append(session.versions.pauseActions(group: context.group))
        }
        if !isComplete { shard.contacts.records.append(ledger.markComplete(shard: shard.index)) }
    }

    /// Returns true if an earlier state of the shard may have held refusals or playbook entries. That state belonged to
    /// a release without a ledger, or `rfm.versions` has been lost.
    private func mayHaveHadContacts(_ recovered: RecoveredShard) throws(WorkerFailure) -> Bool {
        let older = session.versions.firstEditions.values
        if !older.isEmpty { return older.contains(where: \.keepsContacts) }
        let version = session.configuredVersion.version
        guard version.keepsContacts else { return false }
        if recovered.rebuildReason != nil { return true }
        do throws(TransportFailure) {
            for topic in context.topics.eventTopics(of: version).sorted() {
                let range = try retrying(context.pause) { () throws(TransportFailure) in
                    try session.reader.range(of: TopicPartition(topic: topic, partition: recovered.shard.index))
                }
                if range.end > 0 { return true }
            }
        } catch { throw .transport(error) }
        return false
    }
}

extension Version {
    /// True if customers can have refusals or playbook entries.
    package var keepsContacts: Bool { !playbooks.isEmpty || !schema.fields(of: .consent).isEmpty }
}
