// Checks what the rules' compiler cannot know about a drafted playbook or one-off campaign: that its name is free, that
// a one-off campaign is never sent twice, and that the daemons can select its audience.
import Analysis
import Codec
import HTTPServer
import Intake
import Model
import Reporting
import Worker

extension Cockpit {
    func checkedDraft(_ request: HTTPRequest, _ state: EditState) throws(Problem) -> EditDraft {
        let draft = try EditDraft(request.body, state.file, now: shardTime)
        let document = Document()
        for (index, edit) in draft.proposedEdits(state.file).enumerated() where edit.object.kind == .playbook {
            let oneOff = SentCampaign(edit, document)
            let name = edit.object.name
            if draft.newCampaigns.contains(name), edit.base != nil || sentCampaign(name) != nil {
                throw .campaignNameTaken(oneOff?.name ?? name)
            }
            if let oneOff { try check(oneOff, edit, field: "changes[\(index)]", state) }
            guard let label = oneOff?.name ?? edit.label(document), label != playbookLabels[name] else { continue }
            try CampaignRequest.check(name: label)
            let configured = state.file.applying(state.inForce.edits).playbookLabels.map { ($0.key, $0.value) }
            let others =
                try campaignSummaries().map { ($0.storedName, $0.campaign.name) }
                + sentCampaigns.map { ($0.playbook, $0.name) } + configured
            if others.contains(where: { $0 != name && [$0, $1].contains(label) }) { throw .campaignNameTaken(label) }
        }
        return draft
    }

    /// The daemons send a one-off campaign by this time, which is not the machine's with `time.clock: event`.
    func shardTime() -> Int64 { shards.query { _ in }.latestTime ?? options.now() }

    private func check(_ campaign: SentCampaign, _ edit: Edit, field: String, _ state: EditState) throws(Problem) {
        guard edit.base == nil else { throw .invalidEdit(field, "only the configuration file can change it") }
        try shards.query { _ in }.requireCurrentConsents()
        try requireFit(toSendTo: campaign.rule, state)
        let now = shardTime()
        if let earlier = sentCampaigns.first(where: { $0.playbook == campaign.playbook }) {
            guard earlier.isWaiting(at: max(now, options.now())) else { throw .campaignNameTaken(earlier.name) }
        } else {
            // A playbook's entries would keep its customers out of a campaign of the same name.
            let wasPlaybook = state.published.edits.revisions.flatMap(\.edits).contains {
                guard $0.object == edit.object, case .set = $0.change else { return false }
                return !$0.definesOneOff
            }
            let hasResults = try campaignSummaries().contains { $0.storedName == campaign.playbook }
            if wasPlaybook || hasResults {
                throw .campaignNameTaken(campaign.playbook)
            }
        }
        if let time = CivilTime.parse(campaign.time), time < now - SentCampaign.margin {
            throw .invalidEdit(field, "this time has passed: choose a later one, or \"now\"")
        }
    }
}
