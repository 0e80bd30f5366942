// Turns a request to send a one-off campaign into a playbook with the trigger `once`, which the daemons then run.
import Codec
import HTTPServer
import Intake
import Model
import Reporting
import Rules
import Synchronization
import Worker

struct OneOffSending {
    private let parameters: [String: String]
    let destination: String
    let consent: String?

    /// Returns nil unless `to` is a destination. Together with `moved`, it usually names rungs instead.
    init?(_ request: HTTPRequest, _ principal: Principal, _ cockpit: Cockpit, _ version: Version) throws(Problem) {
        let parameters = request.parameters.compactMapValues(CustomerQuery.trimmed)
        guard let destination = parameters["to"] else { return nil }
        let known = cockpit.options.editor?.file.destinations.map(\.name) ?? []
        let isRung = version.ladders.flatMap(\.rungs).contains { $0.name == destination }
        if parameters["moved"] != nil && (isRung || !known.contains(destination)) { return nil }
        guard principal.canManage else { throw Problem(403, "only a manager may send a campaign") }
        let state = try cockpit.editState()
        guard known.contains(destination) else {
            let advice = known.isEmpty ? "add one to the configuration" : "use \(known.joined(separator: " or "))"
            throw Problem(
                422, "no destination named '\(destination)' takes actions", advice, parameter: "to",
                cause: .unknownDestination(destination))
        }
        let accepted = Parameters.campaignSettings + ["name", "holdout", "to", "where", "contactable", "preview"]
        if let other = Parameters.oneOffCampaign.first(where: { parameters[$0] != nil && !accepted.contains($0) }) {
            throw Problem(
                422, "only a selection by a rule can be sent",
                "'\(other)' is not a rule: select with 'where' alone, or export the recipients", parameter: other)
        }
        try cockpit.requireFit(toSendTo: parameters["where"] ?? "", state)
        (self.parameters, self.destination, consent) = (parameters, destination, state.file.consent(for: destination))
    }

    func change(_ playbook: PlaybookSource, label: String, at time: Int64, window: Int64) -> EditDraft.Change {
        let json = JSONWriter()
        func copy(_ key: String, digits: Int) {
            guard let value = parameters[key].flatMap(Double.init) else { return }
            json.decimal(key, Int128((0..<digits).reduce(value) { value, _ in value * 10 }.rounded()), digits: digits)
        }
        json.object {
            json.object("trigger") { json.timestamp("once", time) }
            if let rule = parameters["where"] { json.string("when", rule) }
            json.string("to", destination)
            if let consent { json.string("consent", consent) }
            json.object("with") { json.string("label", label) }
            json.decimal("holdout", Int128(playbook.holdout), digits: 4)
            for key in ["cost", "cost_per_order"] { copy(key, digits: 6) }
            json.object("measure") {
                let (days, rest) = window.quotientAndRemainder(dividingBy: CivilTime.millisecondsPerDay)
                json.string("for", rest == 0 ? "\(days)d" : "\(window / 1_000)s")
                copy("margin", digits: 4)
            }
        }
        let definition = String(decoding: json.out.array, as: UTF8.self)
        return .init(object: .init(kind: .playbook, name: playbook.name), definition: definition)
    }
}

extension EditState {
    /// Turns the pause of a one-off campaign into its end. Resuming it would select its customers a second time.
    func endingOneOff(_ edit: Edit) -> Edit {
        let playbook = Edit.Object(kind: .playbook, name: edit.object.name)
        guard edit.object.kind == .pause, edit.change != .revert, end(ofOneOff: playbook) != nil else { return edit }
        return Edit(object: playbook, change: .revert, base: nil)
    }

    /// Returns when a one-off campaign that the cockpit has sent is over, or nil for any other object.
    func end(ofOneOff object: Edit.Object) -> Int64? {
        guard object.kind == .playbook, file.base(of: object) == nil else { return nil }
        if let running = inForce.compiled.version.playbooks.first(where: { $0.name == object.name }) {
            return running.onceEnd
        }
        // A campaign that the file has made unusable may still run in a daemon that has not reloaded.
        let sent = inForce.edits.first { $0.object == object }.flatMap { SentCampaign($0, Document()) }
        return sent.flatMap { CivilTime.parse($0.time) }.map { $0 + 4 * CivilTime.millisecondsPerDay }
    }
}

extension Cockpit {
    /// Throws if an audience's rule reads a fit that the daemons are still waiting for. The cockpit would count the
    /// customers with a fit of its own, and the daemons would select others. An invalid rule is reported later.
    func requireFit(toSendTo rule: String, _ state: EditState) throws(Problem) {
        let (rules, fit) = (state.inForce.compiled.rules, try AllShards(shards).activeRules().version.fit)
        guard let query = try? CustomerQuery(["where": rule]).compiled(for: rules) else { return }
        if query.readsFit && rules.needsFit && fit == nil || query.readsModel && rules.needsModel && fit?.model == nil {
            throw Problem(
                422, "the rule needs a fit that the daemons lack", "run 'rfmd fit' first", parameter: "where",
                cause: .needsFit)
        }
    }

    func draw(sending playbook: PlaybookSource, _ criteria: CustomerQuery) throws(Problem) -> OneOffDraw {
        let state = try editState()
        let version = state.inForce.compiled.version
        let contacts = zip(playbook.arms, playbook.destinations).reduce(into: [String: String]()) { contacts, arm in
            contacts[arm.0.name] = arm.1.flatMap(state.file.contact)
        }
        let time = playbook.onceTime ?? options.now()
        let postponed = version.contact.quiet?.end(after: time, in: version.zone)
        let sending = OneOffDraw.Sending(
            postponedUntil: postponed, contacts: contacts, identity: options.identity,
            cappedInboxes: version.contact.cap == nil ? [] : options.cappedInboxes(postponed ?? time))
        return OneOffDraw(playbook, criteria, try candidates(nil), try displayFit(), sending: sending)
    }

    private var campaignsInLog: SentCampaigns {
        sentCampaignCache.withLock { cache in
            cache.update(from: options.editor?.published?.edits.revisions ?? [])
            return cache
        }
    }

    var sentCampaigns: [SentCampaign] { campaignsInLog.all }

    /// The names that people see, by playbook. A playbook that is in force has its present label, or none.
    var playbookLabels: [String: String] {
        guard let state = try? editState() else { return options.playbookLabels }
        let running = state.unpausedPlaybooks().filter { $0.onceTime == nil }.map(\.name)
        return campaignsInLog.labels.filter { !running.contains($0.key) }
            .merging(state.file.applying(state.inForce.edits).playbookLabels) { $1 }
    }

    func sentCampaign(_ name: String) -> SentCampaign? {
        sentCampaigns.first { $0.name == name || $0.playbook == name }
    }
}
