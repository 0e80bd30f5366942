// Randomly splits a selection of customers into the recipients and the holdout (control group) of a one-off campaign.
import Engine
import History
import Model
import Rules
import Worker

package struct OneOffDraw {
    package struct Outcome {
        package var members: [CampaignMember] = []
        /// The number of selected customers who must not be contacted. They are in neither group.
        package var leftOut = 0
        /// The latest time at which a shard was read.
        package var time: Int64?
    }

    package let name: String
    /// The size of the control group as a number of hash buckets, out of a total of `Assignment.buckets`.
    package let holdout: Int
    let criteria: CustomerQuery
    let candidates: Candidates
    let display: DisplayFit
    /// Whether a playbook sends the campaign. It then respects `consent`, or all consents if that is nil.
    let isSent: Bool
    let consent: String?

    package init(
        name: String, holdout: Int, criteria: CustomerQuery, candidates: Candidates, display: DisplayFit, isSent: Bool,
        consent: String?
    ) {
        (self.name, self.holdout, self.criteria) = (name, holdout, criteria)
        (self.candidates, self.display, self.isSent, self.consent) = (candidates, display, isSent, consent)
    }

    package func run(_ shards: FollowedShards) throws(Problem) -> Outcome {
        let (parts, metadata) = try shards.map(draw)
        try metadata.requireCurrentConsents()
        return Outcome(
            members: parts.flatMap(\.members), leftOut: parts.reduce(0) { $0 + $1.leftOut }, time: metadata.latestTime)
    }

    private func draw(_ shard: ShardView) throws(Problem) -> Outcome {
        let selection = try Selection(criteria, shard, display)
        let (reader, consents) = (selection.reader, CustomerReader(shard.engine))
        let mayContact = isSent ? consents.consentCheck(named: consent) : consents.mayContact
        // Members enter 1 ms after the shard's current time, so that an order placed at the current time counts as a
        // pre-campaign order.
        let enteredAt = (shard.asOf ?? 0) + 1
        var drawn = Outcome()
        let neverCancelled = { false }
        try selection.forEach(of: candidates, neverCancelled) { ordinal, _ in
            guard mayContact(ordinal) else {
                drawn.leftOut += 1
                return
            }
            let rung = reader.query.rules.ladders.isEmpty ? nil : reader.rung(of: ordinal, on: 0)
            let member = reader.withID(ordinal) { id in
                let isHeldOut = Assignment.arm(of: id, salt: name, holdout: holdout, weights: [1]) == nil
                return CampaignMember(
                    customer: [UInt8](id), arm: isHeldOut ? Assignment.holdoutName : PlaybookSource.Arm.defaultName,
                    rung: rung ?? "", enteredAt: enteredAt)
            }
            drawn.members.append(member)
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
    /// Throws if a shard is unavailable or lagging, because that shard may not have applied the latest opt-outs.
    package func requireCurrentConsents() throws(Problem) {
        if respondingShards == shardCount && staleShards.isEmpty { return }
        throw Problem(503, "the customers are not up to date", "some are unavailable or catching up: try again")
    }
}
