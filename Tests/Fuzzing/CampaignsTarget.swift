// Fuzzes what a campaign reads: recipient lists, trial events, and the cockpit's responses with results or contacts.
import Cockpit
import Codec
import Commands
import Config
import Delivery
import History
import Import
import Model
import Reporting
import Tables
import Worker

extension FuzzTarget {
    /// An input that begins with a brace goes to each JSON parser. Any other input is a recipient list.
    static let campaigns = FuzzTarget(
        "campaigns",
        tokens: [
            "null", "\"nan\"", "1e308", "-9223372036854775808", "\\u001b", "9999-12-31T23:59:59Z", "control", "holdout",
            "treated", "segment", "phone", "03/04/2025", "2.31E+18", "\t", "\"",
        ],
        accepts: { bytes throws(Finding) in
            guard bytes.first == UInt8(ascii: "{") else { return try CampaignCheck.recipients(Array(bytes)) }
            return [
                try CampaignCheck.trial(bytes), try CampaignCheck.results(Array(bytes)),
                try CampaignCheck.contacts(Array(bytes)),
            ].contains(true)
        })
}

/// Each check returns whether its parser accepted the input.
private enum CampaignCheck {
    private static let version = ConfigurationCheck.loaded(
        "warnings: [{ name: w, severity: low, when: spend_total > 1 }]"
    ).version

    static func recipients(_ bytes: [UInt8]) throws(Finding) -> Bool {
        var choices = RecipientList.Choices()
        if bytes.count % 2 == 1 { choices.sentAt = TablesCheck.now }
        let list: RecipientList
        do throws(Refusal) {
            list = try RecipientList(InMemoryFile(bytes), choices, zone: version.zone, now: TablesCheck.now)
        } catch {
            try Finding.require(error.message.count > 10, "rejected without a reason")
            return false
        }
        let usable = list.recipients.filter { !$0.customer.isEmpty && !$0.arm.isEmpty && $0.sentAt > 0 }
        try Finding.require(
            !usable.isEmpty && Set(usable.map(\.customer)).count == list.recipients.count,
            "a recipient is incomplete or repeated: \(list.recipients)")
        return true
    }

    static func trial(_ bytes: UnsafeRawBufferPointer) throws(Finding) -> Bool {
        let event = TrialEventParser().parse(RawRecord(offset: 0, timestamp: nil, key: nil, value: bytes, message: nil))
        { [] }
        if case .entered(let campaign, _) = event {
            try Finding.require(
                campaign.window >= 0 && campaign.shares.values.allSatisfy((0...1).contains),
                "the campaign cannot be measured: \(campaign)")
        }
        return event != nil
    }

    static func results(_ json: [UInt8]) throws(Finding) -> Bool {
        let text = CampaignText(version, showsRungs: true, now: TablesCheck.now).text(json)
        try Finding.require(!text.utf8.contains(0x1B), "an escape character reaches the terminal")
        return !text.isEmpty
    }

    static func contacts(_ json: [UInt8]) throws(Finding) -> Bool {
        let lookup = ContactLookup(attribute: "email") { _ in (200, json) }
        let answer: ContactLookup.Answer
        do throws(TextFailure) { answer = try lookup.answer(for: ["c7"]) } catch {
            try Finding.require(!error.text.contains("@"), "the error reveals a contact")
            return false
        }
        try Finding.require((0...10_000).contains(answer.behind), "a stale response was accepted")
        return !answer.customers.isEmpty
    }
}
