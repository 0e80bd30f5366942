// HTTP handlers that list, create, export, change and delete campaigns. There are three kinds of campaign. A playbook
// is automated by rules, a one-off campaign is drawn once from a selection of customers, and an external campaign has
// an uploaded recipient list.
import Analysis
import Codec
import HTTPServer
import History
import Model
import Reporting
import Rules

extension Cockpit {
    /// Updates the campaign results in the background. It totals the orders of the members whose measurement window has
    /// ended, and stores the delivery counts that `rfmd deliver` reports. Call it once a second.
    package func updateCampaignsIfDue() { campaignRecorder?.updateInBackgroundIfDue(shards, campaignContext) }

    private var campaignContext: CampaignRecorder.Context {
        CampaignRecorder.Context(
            identity: options.identity, isOnDemand: options.fitsOnDemand, now: options.now,
            senderStatus: options.senderStatus)
    }

    /// Returns all campaigns, newest first, including configured playbooks that nobody has entered. A playbook has one
    /// element for each phase, which is a period with unchanged experiment settings.
    func campaigns() throws(Problem) -> [Campaign] { try campaignSummaries().map(\.campaign) }

    func campaignSummaries() throws(Problem) -> [CampaignSummary] {
        guard let recorder = campaignRecorder else { return [] }
        let playbooks = try AllShards(shards).activeRules().version.playbooks
        var summaries: [CampaignSummary]
        do throws(DatabaseFailure) {
            if options.fitsOnDemand { try recorder.update(shards, campaignContext) }
            summaries = try recorder.summaries()
            for playbook in playbooks {
                let phases = summaries.compactMap { $0.campaign.name == playbook.name ? $0.campaign.phase : nil }
                if phases.contains(playbook.phase) { continue }
                var defaults = CampaignEconomics()
                defaults.margin = recorder.settings.margin
                var summary = CampaignSummary(playbook, recorder.settings.playbooks[playbook.name] ?? defaults)
                if phases.isEmpty {
                    summary.campaign.skipped = try recorder.store.skips(of: playbook.name, in: .min ..< .max)
                }
                summaries.append(summary)
            }
        } catch { throw .campaignStore(error) }
        let byPlaybook = Dictionary(sentCampaigns.map { ($0.playbook, $0) }) { first, _ in first }
        let labels = playbookLabels
        for index in summaries.indices where summaries[index].campaign.kind == .playbook {
            let name = summaries[index].campaign.name
            guard let label = labels[name] else { continue }
            (summaries[index].sent, summaries[index].playbook) = (byPlaybook[name], name)
            summaries[index].campaign.name = label
        }
        return summaries.sorted {
            ($1.campaign.lastEntryAt ?? .max, $0.campaign.name) < ($0.campaign.lastEntryAt ?? .max, $1.campaign.name)
        }
    }

    func listCampaigns(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let version = try AllShards(shards).activeRules().version
        let name = request.parameters["name"] ?? ""
        let summaries = try campaignSummaries().filter {
            name.isEmpty || [$0.campaign.name, $0.playbook].contains(name)
        }
        let ((waiting, metadata), matching) = (shards.waitingCustomers(), try matchingMembers(request))
        let defaults = campaignRecorder?.settings ?? CampaignSettings()
        func endOfQuiet(_ time: Int64) -> Int64? { version.contact.quiet?.end(after: time, in: version.zone) }
        return json { json in
            metadata.write(to: json)
            json.timestamp("quiet_until", endOfQuiet(options.now()))
            json.object("defaults") {
                json.measurement("window_days", PlaybookSource.days(defaults.window))
                json.ratio("margin", defaults.margin)
            }
            json.array("campaigns") {
                for summary in summaries {
                    let result = JSONWriter()
                    CampaignResult(summary.campaign).write(to: result, exponent: version.money.exponent)
                    let storedName = summary.storedName
                    let playbook = version.playbooks.first {
                        $0.name == storedName && $0.phase == summary.campaign.phase
                    }
                    json.object {
                        json.members(result.out.array.dropFirst().dropLast())
                        json.number("unmeasurable", Int64(summary.unmeasurable))
                        writeProgress(of: summary, to: json)
                        if let count = campaignRecorder?.heldOutSharingInbox(storedName, phase: summary.campaign.phase)
                        {
                            json.number("held_out_sharing_inbox", Int64(count))
                        }
                        if let matching { json.number("matching", Int64(matching[storedName] ?? 0)) }
                        if let end = playbook?.onceTime.flatMap(endOfQuiet) { json.timestamp("postponed_until", end) }
                        if playbook != nil { json.number("waiting", Int64(waiting[storedName] ?? 0)) }
                        if let name = summary.playbook { json.string("playbook", name) }
                        writeSelection(of: summary, playbook, to: json)
                    }
                }
            }
        }
    }

    private func writeProgress(of summary: CampaignSummary, to json: JSONWriter) {
        let campaign = summary.campaign
        if let last = campaign.lastEntryAt {
            json.timestamp("last_result_at", last + campaign.window + Campaign.measuringDelay)
        }
        guard let orders = campaignRecorder?.ordersSoFar(summary.storedName, phase: campaign.phase) else { return }
        json.object("orders_so_far") {
            for (arm, count) in orders.sorted(by: { $0.key < $1.key }) { json.number(arm, Int64(count)) }
        }
    }

    /// Counts each campaign's members who match `where`. The results are never filtered, because a campaign changes who
    /// matches, and the holdout would no longer be comparable.
    private func matchingMembers(_ request: HTTPRequest) throws(Problem) -> [String: Int]? {
        guard let condition = CustomerQuery(request.parameters).source.condition else { return nil }
        let ids = try ids(matching: condition)
        do throws(DatabaseFailure) {
            return try campaignRecorder?.store.memberCounts { ids.contains(Digest(of: $0)) }
        } catch { throw .campaignStore(error) }
    }

    /// Writes whom a campaign selects. Of a playbook, only the configured phase is known.
    private func writeSelection(of summary: CampaignSummary, _ playbook: PlaybookSource?, to json: JSONWriter) {
        if let sent = summary.sent {
            return json.object("selection") {
                json.object("trigger") { json.string("once", sent.time) }
                json.string("where", sent.rule)
            }
        }
        if playbook == nil && summary.selection.isEmpty { return json.string("selection", nil) }
        json.object("selection") {
            if let playbook {
                playbook.writeTrigger(to: json)
                json.string("where", playbook.condition ?? "")
            }
            for (name, value) in summary.selection.sorted(by: { $0.key < $1.key }) { json.string(name, value) }
        }
    }

    func createOneOffCampaign(_ request: HTTPRequest, _ principal: Principal) throws(Problem) -> HTTPResponse {
        let (recorder, name) = (try requireCampaignRecorder(), request.parameters["name"] ?? "")
        try CampaignRequest.check(name: name)
        let (rules, parameters) = (try AllShards(shards).activeRules(), CampaignRequest(request: request))
        try parameters.requireEmptyBody()
        let sending = try OneOffSending(request, principal, self, rules.version)
        // A campaign whose file cannot be downloaded would only use up its name.
        if sending == nil { try requireAllOptOuts(shards.query { _ in }) }
        let holdout = try parameters.holdout()
        let changes = try parameters.changes(currencyExponent: rules.rules.currencyExponent)
        let identifier = sending == nil ? name : SentCampaign.playbook(for: name)
        for each in [name, identifier] {
            if try kind(ofCampaign: each, recorder, rules.version) != nil { throw .campaignNameTaken(name) }
        }
        var playbook = PlaybookSource(name: identifier, trigger: .once(shardTime()))
        (playbook.holdout, playbook.consent) = (holdout, sending?.consent)
        playbook.destinations = [sending?.destination]
        let criteria = try CustomerQuery(request.parameters, showsContacts: principal.canEdit)
            .searching(options.linkedIDs())
        let draw =
            try sending == nil
            ? OneOffDraw(playbook, criteria, campaignCandidates(request, principal), displayFit())
            : self.draw(sending: playbook, criteria)
        let drawn = try draw.run(shards)
        var revision: Int?
        if let preview = request.parameters["preview"] {
            guard preview == "1" else { throw .invalidParameter("preview", preview, "expected 1") }
        } else if drawn.recipients == 0 {
            throw Problem(
                422, "the campaign would have no recipients",
                "of the selected customers, \(drawn.leftOut) may not be contacted and \(drawn.heldOut) would be in the holdout",
                cause: .noRecipients
            )
        } else if let sending {
            let change = sending.change(
                playbook, label: name, at: drawn.time ?? options.now(),
                window: changes.window ?? recorder.settings.window)
            do throws(Problem) { revision = try applyEdits([change], comment: "", by: principal) } catch {
                throw error.status == 409 ? .campaignNameTaken(name) : error
            }
        } else {
            let shares = Assignment.shares(
                holdout: Double(holdout) / Double(Assignment.buckets), weights: [(PlaybookSource.Arm.defaultName, 1)])
            var campaign = CampaignRecord(name: name, kind: .oneOff, window: recorder.settings.window, shares: shares)
            campaign.selection = parameters.selection
            _ = try add(drawn.members, to: campaign, changes, recorder)
        }
        return json { json in
            json.string("name", name)
            drawn.write(to: json)
            if let revision { json.number("revision", Int64(revision)) }
        }
    }

    /// Returns the customers that a one-off campaign is drawn from. With `list=follow-up`, these are the at-risk
    /// customers on the follow-up list. That list needs its own parameter, because no rule can select its customers.
    private func campaignCandidates(_ request: HTTPRequest, _ principal: Principal) throws(Problem) -> Candidates {
        let (parameters, movement) = (request.parameters, try MovementQuery(request.parameters))
        guard let list = parameters["list"] else {
            for name in ["reason", "due"] {
                if let value = parameters[name] {
                    throw .invalidParameter(name, value, "this parameter requires list=follow-up")
                }
            }
            return try candidates(movement)
        }
        guard !list.isEmpty, movement == nil else {
            throw .invalidParameter(
                "list", list, "it must name a follow-up list, and cannot be combined with 'moved'")
        }
        let search = try followUpSearch(try FollowUpQuery(parameters, showsContacts: principal.canEdit), .json) {
            false
        }
        let followUps = try search.run(shards, keeping: .first(max(1, AllShards(shards).customerCount)))
        try requireAllShards(followUps.metadata)
        return .listed(followUps.rows.map(\.id))
    }

    func exportRecipients(of name: String, _ request: HTTPRequest, _ principal: Principal) throws(Problem)
        -> HTTPResponse
    {
        let (recorder, format) = (try requireCampaignRecorder(), try RowFormat(csv: request.parameters))
        let wanted = request.parameters["columns"] ?? "all"
        guard let columns = RecipientStream.Columns(rawValue: wanted) else {
            throw .invalidParameter("columns", wanted, "expected all or mail")
        }
        let sent = sentCampaign(name)
        if sent != nil && recorder.isCatchingUp {
            throw Problem(503, "the campaign's events are still being read", "try again, or see the cockpit's log")
        }
        let name = sent?.playbook ?? name
        let count: Int?
        do throws(DatabaseFailure) {
            try recorder.applyMerges(shards, now: options.now())
            let isOneOff = try recorder.store.kind(of: name) == .oneOff || sent != nil
            count = isOneOff ? try recorder.store.recipientCount(of: name, holdout: Assignment.holdoutName) : nil
        } catch { throw .campaignStore(error) }
        guard let count else { throw Problem(404, "there is no one-off campaign named '\(name)'") }
        try requireAllOptOuts(shards.query { _ in })
        let recipients = try RecipientStream(
            name, recorder.store, shards, try displayFit(), format, columns, options.identity, sentAs: sent)
        reportExport(request, principal, rows: count)
        return HTTPResponse(
            200, stream(recipients.nextPart), type: format.contentType, headers: Cockpit.headers(format, "recipients"))
    }

    /// Creates or extends an external campaign. Without recipients, it changes the settings of an existing campaign.
    func addRecipients(to name: String, _ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let recorder = try requireCampaignRecorder()
        try CampaignRequest.check(name: name)
        let (rules, parameters) = (try AllShards(shards).activeRules(), CampaignRequest(request: request))
        let changes = try parameters.changes(currencyExponent: rules.rules.currencyExponent)
        let members = try parameters.recipients()
        let check = try RecipientCheck(members, shards)
        let keptFrom: Int64? = try AllShards(shards).scan(CampaignMeasurer.keptFrom).filter { $0 > Int64.min }.max()
        if let window = changes.window { try requireOrders(toMeasure: name, for: window, recorder) }
        var added = 0
        switch try kind(ofCampaign: name, recorder, rules.version) {
        case .playbook: throw Problem(409, "'\(name)' is a campaign that rfmd runs", "change it in the configuration")
        case nil where members.isEmpty: throw .unknownCampaign(name)
        case _ where members.isEmpty:
            do throws(DatabaseFailure) { try recorder.store.change(name, changes) } catch {
                throw .campaignStore(error)
            }
            recorder.invalidateSummaries()
        default:
            let campaign = CampaignRecord(name: name, kind: .external, window: recorder.settings.window)
            added = try add(members, to: campaign, changes, recorder)
        }
        return json { json in
            json.string("name", name)
            json.number("added", Int64(added))
            json.number("known", Int64(check.known))
            json.timestamp("first_order_at", check.firstOrderAt)
            json.timestamp("orders_kept_from", keptFrom)
        }
    }

    /// Throws if a new measurement window needs orders that are no longer retained. Changing the window discards the
    /// campaign's results, so its members must be measured again.
    private func requireOrders(toMeasure name: String, for window: Int64, _ recorder: CampaignRecorder) throws(Problem)
    {
        let neededFrom: Int64?
        do throws(DatabaseFailure) { neededFrom = try recorder.store.startOfOrders(toMeasure: name, for: window) } catch
        {
            throw .campaignStore(error)
        }
        guard let neededFrom, try AllShards(shards).scan(CampaignMeasurer.keptFrom).contains(where: { $0 > neededFrom })
        else { return }
        throw Problem(
            409, "the window of '\(name)' can no longer be changed",
            "the orders that it needs are no longer stored: run 'rfmd campaigns measure' on an order export instead",
            parameter: "days")
    }

    func deleteCampaign(_ name: String) throws(Problem) -> HTTPResponse {
        let recorder = try requireCampaignRecorder()
        let labelled = playbookLabels.values.contains(name) ? try campaignSummaries() : []
        let storedName = labelled.first { $0.campaign.name == name }?.storedName ?? name
        let hasDeleted: Bool
        do throws(DatabaseFailure) { hasDeleted = try recorder.store.delete(storedName) } catch {
            throw .campaignStore(error)
        }
        guard hasDeleted else { throw .unknownCampaign(name) }
        recorder.invalidateSummaries()
        return HTTPResponse(204, "")
    }

    private func requireCampaignRecorder() throws(Problem) -> CampaignRecorder {
        if let campaignRecorder { return campaignRecorder }
        throw Problem(404, "this cockpit does not store campaigns", "the cockpit's folder is not writable")
    }

    private func kind(ofCampaign name: String, _ recorder: CampaignRecorder, _ version: Version) throws(Problem)
        -> CampaignRecord.Kind?
    {
        if version.playbooks.contains(where: { $0.name == name }) || sentCampaign(name) != nil { return .playbook }
        if playbookLabels.values.contains(name) { return .playbook }
        do throws(DatabaseFailure) { return try recorder.store.kind(of: name) } catch { throw .campaignStore(error) }
    }

    /// Returns the number of new members.
    private func add(
        _ members: [CampaignMember], to campaign: CampaignRecord, _ changes: CampaignChanges,
        _ recorder: CampaignRecorder
    ) throws(Problem) -> Int {
        let added: Int?
        do throws(DatabaseFailure) { added = try recorder.store.add(members, to: campaign, changes) } catch {
            throw .campaignStore(error)
        }
        guard let added else { throw .campaignNameTaken(campaign.name) }
        recorder.invalidateSummaries()
        return added
    }
}

extension Problem {
    static func campaignStore(_ failure: DatabaseFailure) -> Problem {
        Problem(500, "the campaigns cannot be read or saved", failure.text)
    }

    static func campaignNameTaken(_ name: String) -> Problem {
        Problem(409, "a campaign named '\(name)' already exists", "choose another name", parameter: "name")
    }

    fileprivate static func unknownCampaign(_ name: String) -> Problem {
        Problem(404, "there is no stored campaign named '\(name)'")
    }
}
