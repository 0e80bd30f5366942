// Whether a group's actions are paused because refusals or playbook entries may be lost. Pauses are numbered, and
// `rfmd resume` confirms one by its number, so workers that pause at the same time write the same record.
import Codec
import Intake
import Model

package struct ActionPause: Equatable, Sendable {
    private let group: String
    private var restored: UInt64 = 0
    private var paused: UInt64 = 0
    private var resumed: UInt64 = 0
    private var held: UInt64 = 0
    private var dropping: UInt64 = 0

    package init(group: String) { self.group = group }

    package var isPaused: Bool { paused > resumed }
    /// Whether a restore began the pause, which then also holds the sender's marketing events and queued actions.
    package var holdsMarketing: Bool { restored > resumed }
    /// Whether that restore holds every message but alerts, erasures and withdrawals.
    package var holdsEverything: Bool { held > resumed }
    /// Whether `rfmd resume` has begun to end such a hold. The shards then run without their playbooks, which ends all
    /// waits and withdraws all open actions.
    package var dropsWaits: Bool { dropping > resumed }

    /// The records that make `holdsEverything` and `dropsWaits` true.
    package var hold: VersionsRecord.Encoded { record(.held) }
    package var drop: VersionsRecord.Encoded { record(.dropping) }

    /// The record that ends the pause.
    package var confirmation: VersionsRecord.Encoded { record(.resumed) }

    /// Begins a pause, and returns the record that announces it to the other workers.
    package mutating func begin() -> VersionsRecord.Encoded {
        paused = resumed + 1
        return record(.paused)
    }

    package mutating func beginAfterRestore() -> VersionsRecord.Encoded {
        (paused, restored) = (resumed + 1, resumed + 1)
        return record(.restored)
    }

    /// Returns the record that sets a counter to the number of the latest pause.
    private func record(_ counter: VersionsRecord.PauseCounter) -> VersionsRecord.Encoded {
        VersionsRecord(.pause(counter), text: String(paused)).encoded(group: group)
    }

    /// Adds the next record of `rfm.versions`.
    package mutating func add(_ record: VersionsRecord) {
        guard case .pause(let counter) = record.key, let number = record.pauseNumber else { return }
        switch counter {
        case .paused: paused = max(paused, number)
        case .restored: (paused, restored) = (max(paused, number), max(restored, number))
        case .held: held = max(held, number)
        case .dropping: dropping = max(dropping, number)
        // The cap leaves a number for the next pause, whatever another program has written.
        case .resumed: resumed = max(resumed, min(number, .max - 1))
        }
    }

    /// Adds what another reader of the topic has seen.
    mutating func add(_ other: ActionPause) {
        (paused, resumed) = (max(paused, other.paused), max(resumed, other.resumed))
        (restored, held) = (max(restored, other.restored), max(held, other.held))
        dropping = max(dropping, other.dropping)
    }
}

extension ActionPause {
    /// Returns the record that pauses actions if a shard last ran under rules that kept its contacts out of the ledger.
    /// A recount asks this before it deletes the journal. The shard's mark of completeness may be from before a return
    /// to such rules.
    package static func beforeRecount(
        group: String, _ topics: OutputTopics, shards: Int32, _ reader: any LogReader, loading ledger: ContactLedger?
    )
        throws(TransportFailure) -> VersionsRecord.Encoded?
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
