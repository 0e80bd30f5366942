// Whether a group's actions are paused because refusals or playbook entries may be lost. Pauses are numbered, and
// `rfmd resume` confirms one by its number, so workers that pause at the same time write the same record.
import Codec
import Intake
import Model

package struct ActionPause: Equatable, Sendable {
    private let pausedKey: [UInt8]
    private let resumedKey: [UInt8]
    private let restoredKey: [UInt8]
    private var restored: UInt64 = 0
    private var paused: UInt64 = 0
    private var resumed: UInt64 = 0

    package init(group: String) {
        pausedKey = ContactLedger.key(group: group, "paused")
        resumedKey = ContactLedger.key(group: group, "resumed")
        restoredKey = ContactLedger.key(group: group, "restored")
    }

    package var isPaused: Bool { paused > resumed }
    /// Whether a restore began the pause, which then also holds the sender's marketing events and queued actions.
    package var holdsMarketing: Bool { restored > resumed }

    /// The record that ends the pause.
    package var confirmation: ContactLedger.Record { (resumedKey, Array(String(paused).utf8)) }

    /// Begins a pause, and returns the record that announces it to the other workers.
    package mutating func begin() -> ContactLedger.Record {
        paused = resumed + 1
        return (pausedKey, Array(String(paused).utf8))
    }

    package mutating func beginAfterRestore() -> ContactLedger.Record {
        restored = resumed + 1
        return (restoredKey, begin().1)
    }

    /// Adds the next record of `rfm.versions`.
    package mutating func add(_ raw: RawRecord) { add(key: raw.key, value: raw.value) }

    package mutating func add(key: UnsafeRawBufferPointer?, value: UnsafeRawBufferPointer?) {
        guard let key, let value else { return }
        func number() -> UInt64 { UInt64(String(decoding: value, as: UTF8.self)) ?? 0 }
        if key.elementsEqual(pausedKey) { paused = max(paused, number()) }
        if key.elementsEqual(restoredKey) { (paused, restored) = (max(paused, number()), max(restored, number())) }
        // The cap leaves a number for the next pause, whatever another program has written.
        if key.elementsEqual(resumedKey) { resumed = max(resumed, min(number(), .max - 1)) }
    }

    /// Adds what another reader of the topic has seen.
    mutating func add(_ other: ActionPause) {
        (paused, resumed) = (max(paused, other.paused), max(resumed, other.resumed))
        restored = max(restored, other.restored)
    }
}

extension ActionPause {
    /// Returns the record that pauses actions if a shard last ran under rules that kept its contacts out of the ledger.
    /// A recount asks this before it deletes the journal. The shard's mark of completeness may be from before a return
    /// to such rules.
    package static func beforeRecount(
        group: String, _ topics: OutputTopics, shards: Int32, _ reader: any LogReader, loading ledger: ContactLedger?
    )
        throws(TransportFailure) -> ContactLedger.Record?
    {
        let versions = VersionCache(source: "")
        var pause = try versions.readStored(topics.versions, group: group, reader, ledger: ledger, progress: {}).pause
        let older = versions.firstEditions.filter(\.value.keepsContacts)
        for shard in 0..<shards where !older.isEmpty {
            let partition = TopicPartition(topic: topics.journal, partition: shard)
            // A damaged journal is a reason for a recount, so it must not prevent one.
            guard let journal = try? JournalHistory.read(partition, of: group, reader, progress: {}) else {
                return pause.begin()
            }
            if let last = journal.last, older[last.record.version] != nil { return pause.begin() }
        }
        return nil
    }
}
