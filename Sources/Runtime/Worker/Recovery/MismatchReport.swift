// Saves diagnostic data when replaying a batch from the journal topic does not reproduce the committed result. Replay
// must be deterministic, so this always indicates a bug.
import Codec
import Engine
import Model

enum MismatchReport {
    /// Saves the committed and the replayed journal record in a diagnostic file, along with the effects of the replay,
    /// which are the rules engine's decisions. Returns an error message for the operator.
    static func save(
        expected: JournalRecord, replayed: JournalRecord, _ shard: Shard, _ storage: any SnapshotStorage, group: String
    ) -> String {
        let text = """
            shard \(expected.shard), batch \(expected.batch), genesis \(expected.genesis.id)
            committed: \(expected)
            replayed:  \(replayed)
            state now: \(shard.engine.stateDigest())
            the replayed effects follow as raw bytes:

            """
        let bytes = Array(text.utf8) + shard.pending.effects.array
        var message =
            "shard \(expected.shard): the replay of batch \(expected.batch) differs from what was committed (effects digest: replayed "
            + "\(replayed.effects), committed \(expected.effects)). This is a bug in rfmd; nothing was sent. Keep the snapshots and report the bug"
        do throws(SnapshotFailure) {
            let path = try storage.saveDiagnostics(
                group: group, shard: expected.shard, batch: expected.batch, bytes: bytes)
            message += ", attaching \(path)"
        } catch { message += " (the diagnostic file could not be written: \(error.text))" }
        return message
    }
}
