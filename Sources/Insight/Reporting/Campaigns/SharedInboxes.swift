// Finds the accounts that share an inbox, and counts those of a holdout that can therefore read the campaign's message.
// It compares the customers' present contacts, so no address is stored with a campaign.
import Engine
import History
import Intake
import Model
import Rules

/// Returns a customer's email address or, if they have none, their phone number.
package struct InboxReader {
    private let fields: [Int]
    private let identity: IdentityPolicy?

    package init(_ schema: PortraitSchema, _ identity: IdentityPolicy?) {
        let contacts = schema.fields(of: .contact)
        let phone =
            contacts.first { schema.attributes[$0].name == "phone" }
            ?? contacts.first { schema.attributes[$0].name.hasSuffix("phone") }
        fields = [schema.addressField, phone].compactMap(\.self)
        self.identity = identity
    }

    var hasContacts: Bool { !fields.isEmpty }

    package func inbox(of portrait: Portrait) -> Inbox? {
        for field in fields {
            if let text = portrait.text(field), let inbox = Inbox(Array(text), identity) { return inbox }
        }
        return nil
    }
}

struct SharedInboxes {
    let store: CampaignStore
    let shards: AllShards
    let identity: IdentityPolicy?

    /// Returns the number of held-out accounts that share a recipient's inbox, for each campaign with a holdout. The key
    /// is the campaign's name and phase. The result is empty if no contact is an inbox, or a shard is unavailable.
    func countsInHoldouts() throws(DatabaseFailure) -> [[String]: Int] {
        guard let schema = try? shards.activeRules().rules.schema, InboxReader(schema, identity).hasContacts else {
            return [:]
        }
        let campaigns = try store.campaigns(withArm: Assignment.holdoutName)
        guard !campaigns.isEmpty, let groups = try? accountsThatShare() else { return [:] }
        var counts = Dictionary(uniqueKeysWithValues: campaigns.map { ($0, 0) })
        for accounts in groups {
            var members: [(campaign: [String], arm: String)] = []
            for id in accounts { members += try store.memberships(of: id) }
            for (campaign, own) in Dictionary(grouping: members, by: \.campaign) {
                let heldOut = own.count { $0.arm == Assignment.holdoutName }
                if heldOut < own.count { counts[campaign]? += heldOut }
            }
        }
        return counts
    }

    /// Returns the ids of each inbox that has several. The first scan reads only digests, because most ids are not needed.
    private func accountsThatShare() throws(Problem) -> [[[UInt8]]] {
        let digests = try scan { inbox, _, _ in inbox.digest }.sorted()
        let shared = Set(zip(digests, digests.dropFirst()).lazy.filter { $0 == $1 }.map(\.0))
        if shared.isEmpty { return [] }
        let accounts = try scan { inbox, reader, ordinal in
            shared.contains(inbox.digest) ? (inbox: inbox, id: reader.id(of: ordinal)) : nil
        }
        return Dictionary(grouping: accounts, by: \.inbox).values.map { $0.map(\.id) }
    }

    /// Calls `read` for each customer who has an inbox.
    private func scan<Value: Sendable>(_ read: @escaping @Sendable (Inbox, CustomerReader, _ ordinal: Int) -> Value?)
        throws(Problem) -> [Value]
    {
        let parts = try shards.scan { [identity] engine, _ -> [Value] in
            let (reader, inboxes) = (CustomerReader(engine), InboxReader(engine.rules.schema, identity))
            return (0..<reader.customerCount).compactMap { ordinal in
                inboxes.inbox(of: reader.portrait(of: ordinal)).flatMap { read($0, reader, ordinal) }
            }
        }
        return parts.flatMap(\.self)
    }
}
