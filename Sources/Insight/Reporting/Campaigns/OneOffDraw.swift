// Randomly splits a selection of customers into the recipients and the holdout (control group) of a one-off campaign.
// For a campaign that the daemons will send, it foresees their draw, and whom the cap and the sender will skip.
import Codec
import Engine
import History
import Intake
import Model
import Rules
import Worker

package struct OneOffDraw {
    package struct Outcome {
        package var members: [CampaignMember] = []
        /// For each member of a campaign that is sent, the digest of their inbox, if their destination knows it.
        var inboxes: [Int64?] = []
        /// The number of selected customers who must not be contacted. They are in neither group.
        package var leftOut = 0
        /// The numbers of customers who have reached the frequency cap, and of those among them who were drawn for the
        /// holdout. They count in `recipients` or `heldOut`, but do not become members.
        fileprivate var (capped, cappedHeldOut) = (0, 0)
        /// The recipients who lack the contact that their destination needs. They become members all the same.
        fileprivate var withoutAddress: Set<[UInt8]> = []
        /// The latest time at which a shard was read.
        package var time: Int64?
        fileprivate var sending: Sending?
        fileprivate var arms: [String] = []

        package var heldOut: Int { members.count { $0.arm == Assignment.holdoutName } + cappedHeldOut }
        package var recipients: Int { members.count + capped - heldOut }

        package func write(to json: JSONWriter) {
            json.number("recipients", Int64(recipients))
            json.number("held_out", Int64(heldOut))
            json.number("left_out", Int64(leftOut))
            guard let sending else { return }
            var (seen, reached, skipped) = (Set<Int64>(), [String: Int](), 0)
            for (member, inbox) in zip(members, inboxes)
            where member.arm != Assignment.holdoutName && !withoutAddress.contains(member.customer) {
                let own = [Inbox(account: member.customer).digest, inbox].compactMap(\.self)
                if sending.cappedInboxes?.isDisjoint(with: own) == false {
                    skipped += 1
                } else if inbox.map({ seen.insert($0).inserted }) != false {
                    reached[member.arm, default: 0] += 1
                }
            }
            let total = reached.values.reduce(0, +)
            json.number("capped", Int64(capped))
            json.number("capped_held_out", Int64(cappedHeldOut))
            json.number("capped_by_sender", sending.cappedInboxes == nil ? nil : Int64(skipped))
            json.number("without_address", Int64(withoutAddress.count))
            let uncapped = recipients - (capped - cappedHeldOut) - skipped
            json.number("sharing_inbox", Int64(uncapped - withoutAddress.count - total))
            json.number("reached", Int64(total))
            json.objects("arms", arms) { arm in
                json.string("name", arm)
                json.number("reached", Int64(reached[arm] ?? 0))
            }
            if let end = sending.postponedUntil { json.timestamp("postponed_until", end) }
        }
    }

    package struct Sending {
        /// The end of the quiet hours, if the campaign's time lies in them.
        let postponedUntil: Int64?
        /// The contact attribute that each arm's destination gets.
        let contacts: [String: String]
        let identity: IdentityPolicy?
        /// The inboxes and accounts that the sender would skip for the cap, or nil if it has not said.
        let cappedInboxes: Set<Int64>?

        package init(
            postponedUntil: Int64?, contacts: [String: String], identity: IdentityPolicy?, cappedInboxes: Set<Int64>?
        ) {
            self.cappedInboxes = cappedInboxes
            (self.postponedUntil, self.contacts, self.identity) = (postponedUntil, contacts, identity)
        }
    }

    private let playbook: PlaybookSource
    private let criteria: CustomerQuery
    private let candidates: Candidates
    private let display: DisplayFit
    private let sending: Sending?

    /// Without `sending`, the draw is for an export, which neither the cap nor the playbook's consent applies to.
    package init(
        _ playbook: PlaybookSource, _ criteria: CustomerQuery, _ candidates: Candidates, _ display: DisplayFit,
        sending: Sending? = nil
    ) {
        (self.playbook, self.criteria, self.candidates) = (playbook, criteria, candidates)
        (self.display, self.sending) = (display, sending)
    }

    package func run(_ shards: FollowedShards) throws(Problem) -> Outcome {
        let (parts, metadata) = try shards.map(draw)
        try metadata.requireCurrentConsents()
        return Outcome(
            members: parts.flatMap(\.members), inboxes: parts.flatMap(\.inboxes),
            leftOut: parts.reduce(0) { $0 + $1.leftOut }, capped: parts.reduce(0) { $0 + $1.capped },
            cappedHeldOut: parts.reduce(0) { $0 + $1.cappedHeldOut },
            withoutAddress: Set(parts.flatMap(\.withoutAddress)), time: metadata.latestTime, sending: sending,
            arms: playbook.arms.map(\.name))
    }

    private func draw(_ shard: ShardView) throws(Problem) -> Outcome {
        let selection = try Selection(criteria, shard, display)
        let (reader, state) = (selection.reader, CustomerReader(shard.engine))
        let mayContact = sending == nil ? state.mayContact : state.consentCheck(named: playbook.consent)
        let attributes = shard.engine.rules.schema.attributes.map(\.name)
        let contactFields = sending?.contacts.compactMapValues(attributes.firstIndex) ?? [:]
        // Members enter 1 ms after the shard's current time, so that an order placed at the current time counts as a
        // pre-campaign order.
        let enteredAt = (shard.asOf ?? 0) + 1
        let sentAt = max(enteredAt, sending?.postponedUntil ?? playbook.onceTime ?? enteredAt)
        var drawn = Outcome()
        let neverCancelled = { false }
        try selection.forEach(of: candidates, neverCancelled) { ordinal, _ in
            guard mayContact(ordinal) else {
                drawn.leftOut += 1
                return
            }
            if sending != nil && state.isCapped(ordinal, for: playbook, at: sentAt) {
                drawn.capped += 1
                if reader.withID(ordinal, playbook.arm) == nil { drawn.cappedHeldOut += 1 }
                return
            }
            let rung = reader.query.rules.ladders.isEmpty ? nil : reader.rung(of: ordinal, on: 0)
            let member = reader.withID(ordinal) { id in
                CampaignMember(
                    customer: [UInt8](id), arm: playbook.arm(of: id)?.name ?? Assignment.holdoutName, rung: rung ?? "",
                    enteredAt: enteredAt)
            }
            drawn.members.append(member)
            guard let sending else { return }
            let contact = contactFields[member.arm].flatMap { state.portrait(of: ordinal).text($0) }
            if contactFields[member.arm] != nil && contact == nil { drawn.withoutAddress.insert(member.customer) }
            drawn.inboxes.append(contact.flatMap { Inbox(Array($0), sending.identity)?.digest })
        }
        return drawn
    }
}

extension CustomerReader {
    /// Returns `mayContact` for this consent, or for all consents if it is nil or no longer declared.
    package func consentCheck(named name: String?) -> (_ ordinal: Int) -> Bool {
        let rules = query.rules
        let fields = name.flatMap { rules.contact.consentFields(named: $0, in: rules.schema) } ?? rules.consentFields
        return { rules.contact.mayContact(respecting: fields, answer: self.portrait(of: $0).flag) }
    }
}

extension QueryMetadata {
    /// Whether every shard has responded, and none is lagging.
    var isCurrent: Bool { respondingShards == shardCount && staleShards.isEmpty }

    /// Throws if a shard is unavailable or lagging, because that shard may not have applied the latest opt-outs.
    package func requireCurrentConsents() throws(Problem) {
        if isCurrent { return }
        throw Problem(503, "the customers are not up to date", "some are unavailable or catching up: try again")
    }
}
