// Checks each destination's events, filters and contact against the names that the configuration declares. A
// destination is a webhook, chat or marketing system to which the sender (`rfmd deliver`) passes events. A ladder is a
// segmentation of customers, and its rungs are the segments.
import Delivery
import HTTPServer
import Model
import Settings

/// A destination's `events`, with the default applied.
struct ChosenEvents {
    var ladders: [String]
    var hasWarnings = true
    var hasDowngrades = false
    var hasTags = false
    var hasAlerts = false
    var hasIdentity = false
    /// The playbook arms that send their actions to this destination. A playbook is an automated campaign, and its arms
    /// are its variants.
    var routes: Set<ActionPolicy.Route>

    init(_ destination: DestinationSettings, _ settings: Settings) {
        let (names, words) = (settings.ladders.map(\.name.value), destination.events.map(\.value))
        let routed = settings.actionRoutes.filter { $0.destination == destination.name.value }
        routes = Set(routed.map { ActionPolicy.Route(playbook: $0.playbook, arm: $0.arm) })
        // A destination that receives a playbook's actions gets no events by default, because those events would
        // include the customers in the playbook's control group. Nor does a webhook with a body, which would send
        // a message for each.
        let usesDefault = words.isEmpty && !settings.defaultsToActions(destination)
        ladders = usesDefault ? Array(names.prefix(1)) : names.filter(words.contains)
        if usesDefault { return }
        hasWarnings = words.contains("warnings")
        // If no ladder has a grace period, a ladder may itself be named `downgrades`, and the word then selects that
        // ladder.
        hasDowngrades = words.contains("downgrades") && !names.contains("downgrades")
        hasTags = words.contains("tags") && !names.contains("tags")
        hasAlerts = words.contains("alerts")
        hasIdentity = words.contains("identity") && !names.contains("identity")
    }
}

extension Settings {
    /// Whether the destination gets only actions unless it lists `events`.
    fileprivate func defaultsToActions(_ destination: DestinationSettings) -> Bool {
        destination.hasBody || playbookDestinations.contains(destination.name.value)
    }

    /// Returns a destination that gets the ladder's events without naming it.
    func defaultReceiver(ofLadder name: String) -> String? {
        destinations.first { $0.kind != .postgres && $0.events.isEmpty && ChosenEvents($0, self).ladders == [name] }?
            .name.value
    }

    /// Whether anything reads or writes the alerts topic.
    var usesAlerts: Bool {
        cockpit.publishesAlerts || destinations.contains(where: \.asksForAlerts)
    }
}

struct DestinationCheck {
    let settings: Settings
    let problems: Problems

    private static let warningTypes = [EventType.warningRaised, .warningResolved].map(\.rawValue)
    private static let downgradeTypes = [EventType.downgradePending, .downgradeWithdrawn].map(\.rawValue)
    private static let tagTypes = [EventType.tagEntered, .tagLeft].map(\.rawValue)
    private static let alertTypes = [EventType.alertRaised, .alertResolved].map(\.rawValue)
    private static let identityTypes = [EventType.merged, .erased].map(\.rawValue)

    private var ladderNames: [String] { settings.ladders.map(\.name.value) }
    private var tagNames: [String] { settings.tags.map(\.name.value) }

    func run() {
        let listen = settings.deliver.listen
        if let address = ListenAddress(listen.value) {
            for other in [settings.listen, settings.cockpit.listen].compactMap(\.self)
            where other.value == listen.value && address.port != 0 && !settings.destinations.isEmpty {
                add(other, "the sender also listens on \(listen.value): set deliver.listen to another port")
            }
        } else {
            add(listen, "'\(listen.value)' is not an address and port such as 127.0.0.1:9471")
        }
        for destination in settings.destinations {
            DestinationKindCheck.run(destination, problems)
            BodyCheck(settings: settings, problems: problems).run(destination)
            if destination.kind == .postgres, !settings.outputs.writesProfiles, let kind = destination.kindName {
                add(kind, "a table is filled from the profiles topic: set 'outputs.profiles: true'")
            }
            let contacts = settings.schema.attributes.filter { $0.type == .contact }.map(\.name)
            _ = check(destination.contact.map { [$0] }, are: "contact", among: contacts)
            // A mistake in `events` would make correct filters look as if they could never match.
            let hasValidEvents = checkEvents(destination)
            if checkNames(destination) && hasValidEvents { checkMatches(destination) }
        }
        if settings.destinations.contains(where: \.kind.isMarketing) { checkLadderNames() }
    }

    /// Reports ladder names that clash with the names used for tags or consents in marketing systems. Those names are
    /// sent as profile properties or by `rfmd deliver sync`.
    private func checkLadderNames() {
        var reservedNames = tagNames.map { "tag_\($0)" }
        if !settings.schema.fields(of: .consent).isEmpty { reservedNames.append("consents") }
        for name in settings.ladders.map(\.name) where reservedNames.contains(name.value) {
            add(
                name,
                "the name '\(name.value)' is reserved for tags or consents in marketing systems: rename the ladder")
        }
    }

    private func add(_ text: Located<String>, _ message: String) { problems.add(at: text, message) }

    /// Reports each value that is not in `known`. Returns true if all values are known. `areDefined` says that
    /// the rules define these names, so that an edit can take one away.
    private func check(_ values: [Located<String>]?, are what: String, among known: [String], areDefined: Bool = false)
        -> Bool
    {
        let unknown = (values ?? []).filter { !known.contains($0.value) }
        var seen: Set<String> = []
        let list = known.isEmpty ? "none" : known.filter { seen.insert($0).inserted }.joined(separator: ", ")
        for text in unknown {
            problems.add(
                at: text, "unknown \(what) '\(text.value)'\(Spelling.hint(text.value, among: known)); known: \(list)",
                cause: areDefined ? .unknownName(text.value) : nil)
        }
        return unknown.isEmpty
    }

    private func checkEvents(_ destination: DestinationSettings) -> Bool {
        let count = problems.list.count
        _ = check(
            destination.events, are: "event category",
            among: ladderNames + ["warnings", "downgrades", "tags", "alerts", "identity"])
        for text in destination.events where !ladderNames.contains(text.value) {
            if ["alerts", "identity"].contains(text.value) && destination.kind.traits.messagesCustomers {
                add(
                    text,
                    "a webhook with a body accepts only events for which it can check consent: use one without a body")
            } else if text.value == "alerts" && destination.kind.isMarketing {
                add(
                    text,
                    "\(destination.kind.rawValue) accepts only events about individual customers: send alerts to a chat or a webhook"
                )
            } else if text.value == "downgrades" && !settings.ladders.contains(where: { $0.grace ?? 0 > 0 }) {
                add(text, "there are no pending downgrades, because no ladder has a grace period")
            } else if text.value == "tags" && tagNames.isEmpty && !settings.cockpit.allowsEditing {
                add(text, "there are no tag events, because the configuration has no tags")
            } else if text.value == "identity" && destination.kind != .webhook {
                add(
                    text,
                    "\(destination.kind.rawValue) cannot merge or erase a customer: send these events to a webhook")
            } else if text.value == "identity" && settings.identity == nil && settings.erasure == nil {
                add(
                    text, "there are no identity events, because the configuration has neither 'identity' nor 'erasure'"
                )
            }
        }
        return problems.list.count == count
    }

    private func checkNames(_ destination: DestinationSettings) -> Bool {
        let types =
            ladderNames.map(EventType.name(ofLadder:)) + Self.warningTypes + Self.downgradeTypes + Self.tagTypes
            + Self.alertTypes + Self.identityTypes
        let rungs = settings.ladders.flatMap { $0.rungs.map(\.name) }
        let results = DestinationSettings.Filter.allCases.map { filter in
            let values = destination.filters[filter]
            return switch filter {
            case .types: check(values, are: "event type", among: types)
            case .ladders: check(values, are: "ladder", among: ladderNames, areDefined: true)
            case .rungs, .from, .to: check(values, are: "rung", among: rungs, areDefined: true)
            case .warnings: check(values, are: "warning", among: settings.warnings.map(\.name.value), areDefined: true)
            case .tags: check(values, are: "tag", among: tagNames, areDefined: true)
            case .causes: check(values, are: "cause", among: ["event", "deadline", "version", "merge"])
            }
        }
        return !results.contains(false)
    }

    /// Reports each filter value that can never match any of the destination's events.
    private func checkMatches(_ destination: DestinationSettings) {
        func values(_ filter: DestinationSettings.Filter) -> [Located<String>] { destination.filters[filter] ?? [] }
        func allows(_ filter: DestinationSettings.Filter, _ candidates: [String]) -> Bool {
            values(filter).isEmpty || values(filter).contains { candidates.contains($0.value) }
        }
        func require(_ filters: DestinationSettings.Filter..., because reason: String, _ holds: (String) -> Bool)
            -> Bool
        {
            let failing = filters.flatMap(values).filter { !holds($0.value) }
            for text in failing { add(text, "'\(text.value)' can never match, because \(reason)") }
            return failing.isEmpty
        }
        let chosen = ChosenEvents(destination, settings)
        if destination.events.isEmpty && settings.defaultsToActions(destination) {
            let subject = destination.hasBody ? "a webhook with a body" : "a campaign's destination"
            let reason =
                "filters do not apply to actions, and \(subject) gets no other events unless 'events' lists them"
            for filter in DestinationSettings.Filter.allCases { _ = require(filter, because: reason) { _ in false } }
            return
        }
        var types = chosen.ladders.map(EventType.name(ofLadder:))
        if chosen.hasWarnings { types += Self.warningTypes }
        if chosen.hasDowngrades { types += Self.downgradeTypes }
        if chosen.hasTags { types += Self.tagTypes }
        if chosen.hasAlerts { types += Self.alertTypes }
        if chosen.hasIdentity { types += Self.identityTypes }
        guard require(.types, because: "'events' does not include events of this type", types.contains) else { return }
        types = types.filter { allows(.types, [$0]) }

        let selection = values(.types).isEmpty ? "'events' selects" : "'events' and 'types' select"
        _ = require(.warnings, because: "\(selection) no warnings") { _ in
            types.contains(where: Self.warningTypes.contains)
        }
        _ = require(.tags, because: "\(selection) no tags") { _ in types.contains(where: Self.tagTypes.contains) }
        _ = require(.causes, because: "alerts have no cause") { _ in !types.allSatisfy(Self.alertTypes.contains) }
        _ = require(.causes, because: "merged and erased events have no cause") { _ in
            !types.allSatisfy(Self.identityTypes.contains)
        }
        let hasDowngrades = types.contains(where: Self.downgradeTypes.contains)
        var ladders = settings.ladders.filter {
            types.contains(EventType.name(ofLadder: $0.name.value)) || hasDowngrades && $0.grace ?? 0 > 0
        }
        let names = ladders.map(\.name.value)
        guard require(.ladders, because: "\(selection) no events for this ladder", names.contains) else { return }
        ladders = ladders.filter { allows(.ladders, [$0.name.value]) }
        let rungs = ladders.map { $0.rungs.map(\.name) }
        let reason = "none of the destination's ladders has this rung"
        guard require(.rungs, .from, .to, because: reason, rungs.joined().contains) else { return }
        // The empty name stands for a new customer, who has no previous rung.
        let hasChange = rungs.contains { names in
            (names + [""]).contains { from in
                names.contains { to in
                    from != to && allows(.from, [from]) && allows(.to, [to]) && allows(.rungs, [from, to])
                }
            }
        }
        if !hasChange, let text = (values(.to) + values(.from) + values(.rungs)).first {
            add(text, "can never match, because no rung change satisfies all of 'from', 'to' and 'rungs'")
        }
    }
}
