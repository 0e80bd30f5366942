// An entry into a playbook whose events were lost with their topics, and of which only the cockpit's files still know.
// A restore treats it like a published one, so that the customer does not get the action a second time.
import Codec
import Engine
import Intake
import Model

package struct RecordedEntry {
    let customer: [UInt8]
    let playbook: String
    let arm: String
    let time: Int64

    package init(customer: [UInt8], playbook: String, arm: String, time: Int64) {
        (self.customer, self.playbook, self.arm, self.time) = (customer, playbook, arm, time)
    }

    /// The time of the trigger was not recorded, so the entry's own time stands in for it.
    private var announcement: Announcement {
        var announcement = Announcement(.trialEntered, name: playbook, value: arm, time: time)
        announcement.decidedAt = time
        return announcement
    }

    var isValid: Bool { announcement.isValid }

    /// Gives the entry to an engine that has begun to catch up. This reaches the customers of the backup.
    func announce(to engine: Engine) throws {
        try customer.withUnsafeBytes { id in
            try [announcement].encoded.withUnsafeBytes { try engine.addAnnouncements($0, for: id, mayBeLost: false) }
        }
    }

    /// Returns the record that adds the entry to the contact ledger, or nil if the ledger has it. This reaches the
    /// people who are not in the backup, and become customers only when their lost orders are sent again.
    func add(to ledger: ContactLedger) -> VersionsRecord.Encoded? {
        let history = ContactHistory(entries: [.init(playbook: playbook, time: time)])
        return customer.withUnsafeBytes { ledger.add(history, for: $0, writer: ContactLedger.intakeWriter) }
    }
}
