// Converts the configuration's `destinations` section into the types that the sender (`rfmd deliver`) uses. A
// destination is a webhook, chat or marketing system that receives events. Only this step reads the destinations'
// secrets. A ladder is a segmentation of customers, and its rungs are the segments.
import Codec
import Delivery
import Glibc
import HTTPClient
import Model
import Rules
import SQLClient
import Settings
import TextIO
import Webhooks
import Worker

package struct ConfiguredDestination: Equatable {
    package var destination: Destination
    package var topics: DestinationTopics
    /// If this is set, the destination must not be used.
    package var missingSecret: MissingSecret?
}

extension Configuration {
    /// Whether a destination keeps profiles, which `rfmd deliver sync` fills without events.
    package var hasMarketingDestination: Bool { settings.destinations.contains(where: \.kind.isMarketing) }

    /// A problem with a secret or a file. `isUnavailable` means that this process cannot read the secret or file,
    /// though another process might be able to.
    package typealias DestinationProblem = (problem: SettingsProblem, isUnavailable: Bool)

    /// Returns the destinations with their secrets, which only `rfmd deliver` needs. If `name` is given, only that
    /// destination is read. With `mayWait`, a secret that cannot be read is no error.
    package func destinations(named name: String? = nil, mayWait: Bool = false) throws(SettingsProblems)
        -> [ConfiguredDestination]
    {
        var problems: [DestinationProblem] = []
        let destinations = settings.destinations.filter { name == nil || $0.name.value == name }.map { written in
            var own: [DestinationProblem] = []
            let destination = applyingRules(to: destination(written, &own))
            let missing = mayWait ? MissingSecret(of: written, taking: &own) : nil
            problems += own
            return ConfiguredDestination(destination: destination, topics: topics(of: written), missingSecret: missing)
        }
        guard problems.isEmpty else { throw SettingsProblems(problems: problems.map(\.problem)) }
        return destinations
    }

    /// Reads every destination's secrets, and returns only the problems.
    package func destinationProblems() -> [DestinationProblem] {
        var problems: [DestinationProblem] = []
        for written in settings.destinations { _ = destination(written, &problems) }
        return problems
    }

    /// Returns a destination's topics without reading its secrets, or nil if there is no such destination.
    package func topics(ofDestination name: String) -> DestinationTopics? {
        settings.destinations.first { $0.name.value == name }.map(topics(of:))
    }

    package func topics(of written: DestinationSettings) -> DestinationTopics {
        let (chosen, outputs) = (ChosenEvents(written, settings), outputs)
        if written.kind == .postgres { return DestinationTopics(events: [outputs.profiles], ladders: []) }
        let others = [
            (chosen.hasWarnings, outputs.warnings), (chosen.hasDowngrades, outputs.downgrades),
            (chosen.hasTags, outputs.tags), (chosen.hasAlerts, outputs.alerts), (chosen.hasIdentity, outputs.identity),
        ]
        return DestinationTopics(
            events: chosen.ladders.map(outputs.topic(ofLadder:)) + others.filter(\.0).map(\.1),
            ladders: possibleLadders.map { outputs.topic(ofLadder: $0.name) }
                + (settings.tags.isEmpty && !settings.cockpit.allowsEditing ? [] : [outputs.tags]),
            actions: takesActions(written) ? outputs.actions : nil, alerts: chosen.hasAlerts ? outputs.alerts : nil)
    }

    /// An edit can route a playbook to any destination but a table.
    private func takesActions(_ written: DestinationSettings) -> Bool {
        settings.cockpit.allowsEditing && written.kind != .postgres || !ChosenEvents(written, settings).routes.isEmpty
    }

    /// Sets the tags and labels of a destination, which are all that an edit can change about it.
    package func applyingRules(to destination: Destination) -> Destination {
        var destination = destination
        destination.tags = destination.kind.isMarketing ? settings.tags.map(\.name.value) : []
        // A removed ladder keeps its entry, because its messages may still be queued.
        for ladder in settings.ladders where destination.kind.isChat {
            let labels = ladder.rungs.map { ($0.name, $0.labels[destination.language.rawValue] ?? $0.name) }
            destination.rungLabels[ladder.name.value] = Dictionary(labels) { first, _ in first }
        }
        return destination
    }

    /// Warns about each destination that subscribes to alerts when no cockpit (rfmd's web UI) is configured to publish
    /// them.
    var unpublishedAlertWarnings: [(location: FileLocation, key: String, message: String)] {
        if settings.cockpit.publishesAlerts { return [] }
        let message = "no cockpit publishes alerts with this configuration: set 'cockpit.alerts: true' for one cockpit"
        return settings.destinations.compactMap { $0.events.first { $0.value == "alerts" } }.map {
            ($0.location, $0.key, message)
        }
    }

    package var cockpitLink: String {
        if let url = settings.deliver.cockpitURL { return url.value }
        // A browser cannot open a wildcard address.
        let listen = settings.cockpit.listen.value
        guard let port = listen.wholeMatch(of: /(?:0\.0\.0\.0|\[::\]):(\d+)/)?.1 else { return "http://\(listen)" }
        return "http://\(settings.cockpit.hostNames.first?.value ?? Configuration.hostName()):\(port)"
    }

    /// Where the relative path of a secret starts.
    package var secretsFolder: String {
        settings.hasMovableFolder ? ConfigurationFiles.folder(of: settings.files.location ?? "") : ""
    }

    func checkCertificates(_ file: Located<String>?, _ problems: inout [DestinationProblem]) {
        guard let file, access(file.value, R_OK) != 0 else { return }
        let reason = String(cString: strerror(errno))
        problems.append((problem(file.location, file.key, "cannot read '\(file.value)': \(reason)"), true))
    }

    /// Reads a secret. It adds a problem if that fails, or if `check` returns a message.
    func readSecret(_ deferred: DeferredSecret, _ problems: inout [DestinationProblem], check: (Secret) -> String?)
        -> Secret?
    {
        do throws(DeferredSecret.Failure) {
            let secret = Secret(try deferred.read(in: secretsFolder))
            if let message = check(secret) {
                problems.append((problem(deferred.location, deferred.key, message), false))
            }
            return secret
        } catch {
            problems.append((problem(deferred.location, deferred.key, error.message), error.isUnavailable))
            return nil
        }
    }

    func problem(_ location: FileLocation, _ key: String, _ message: String) -> SettingsProblem {
        SettingsProblem(file: settings.file, location: location, key: key, message: message)
    }

    private func destination(_ written: DestinationSettings, _ problems: inout [DestinationProblem]) -> Destination {
        func read(_ deferred: DeferredSecret?, _ problem: (Secret) -> String? = { _ in nil }) -> Secret? {
            deferred.flatMap { readSecret($0, &problems, check: problem) }
        }
        var destination = Destination(name: written.name.value, kind: written.kind)
        destination.sharesKind = written.kind == .segment && settings.destinations.count { $0.kind == .segment } > 1
        destination.identifier = written.identifier?.value ?? (written.kind.isMarketing ? written.contact?.value : nil)
        destination.contact = written.contact(socket: settings.cockpit.socket.value)
        destination.expectsMerges = identity != nil
        destination.policy.consent = version.contact.consent
        destination.policy.requiresConsent = version.contact.requiresConsent
        let getsActions = takesActions(written)
        let contactsCustomers = getsActions || written.kind.traits.messagesCustomers
        if contactsCustomers {
            (destination.actions.quiet, destination.actions.zone) = (version.contact.quiet, version.zone)
        }
        destination.actions.routes = ChosenEvents(written, settings).routes
        if settings.cockpit.allowsEditing && getsActions {
            destination.actions.knownDestinations = Set(settings.destinations.map(\.name.value))
        }
        for playbook in settings.playbooks where getsActions {
            destination.actions.consents[playbook.name.value] = playbook.consent?.value
        }
        // A marketing system with `contact` gets the current consents with each contact.
        if written.kind.isMarketing ? written.contact == nil : written.kind.isChat || contactsCustomers {
            destination.watchedConsents = rules.consentFields.map { rules.schema.attributes[$0].name }
        }
        destination.digestInterval = written.digestInterval ?? destination.digestInterval
        destination.language = written.language.flatMap { .init(rawValue: $0.rawValue) } ?? destination.language
        destination.keyword = written.keyword
        destination.rate = written.rate.flatMap { Double($0.value) }
        destination.concurrency = written.concurrency
        destination.timeout = written.timeout ?? destination.timeout
        destination.certificates = written.certificates?.value
        destination.requiresPublicAddress = written.isFromBrowser && !settings.cockpit.allowsPrivateAddresses
        destination.queueLimit = written.queueLimit ?? destination.queueLimit
        destination.startsAtEarliest = written.startsAtEarliest
        if written.kind == .postgres {
            destination.url = read(written.url) { PostgresText.problem(withURL: $0.revealed()) }
            destination.table = written.table ?? destination.table
            destination.ladders = ProfileField.names(ofLadders: version.ladders.map(\.name))
            return destination
        }
        destination.url = read(written.url) { WebPool.problem(withURL: $0.revealed()) }
        destination.secrets = written.secrets.compactMap { deferred in
            read(deferred) { written.kind.isWebhook ? ReceiveRoute.Kind.standard.problem(with: $0) : nil }
        }
        for (name, value) in written.headers { destination.headers[name] = read(value) }
        destination.method = written.method?.rawValue ?? destination.method
        destination.body = written.body?.template()
        destination.testAddress = written.testAddress?.value
        destination.key = read(written.key) { key in
            let text = key.revealed()
            return text.hasPrefix("/") && access(text, F_OK) == 0
                ? "expected the key itself, but this is the path of a file; write { file: PATH } to read the key from it"
                : nil
        }
        destination.siteID = read(written.siteID)
        destination.proxy = read(written.proxy) { proxy in
            proxy.revealed().wholeMatch(of: /((https?|socks4a?|socks5h?):\/\/)?[^\s\/]+\/?/.ignoresCase()) == nil
                ? "expected the address of a proxy, such as http://proxy.example:3128" : nil
        }
        checkCertificates(written.certificates, &problems)

        destination.filter = written.eventFilter
        destination.currency = settings.money.currency.value
        destination.cockpitLink = cockpitLink
        return destination
    }
}

extension DestinationSettings {
    package var eventFilter: EventFilter {
        var result = EventFilter()
        func values(_ filter: Filter) -> [String] { filters[filter]?.map(\.value) ?? [] }
        result.types = values(.types)
        result.ladders = values(.ladders)
        result.rungs = values(.rungs)
        result.from = values(.from)
        result.to = values(.to)
        result.warnings = values(.warnings)
        result.tags = values(.tags)
        result.causes = values(.causes)
        // As with a playbook, a new fit must not write to everybody, nor a merge repeat what the other id has had.
        if hasBody && result.causes.isEmpty { result.causes = ["event", "deadline"] }
        return result
    }
}
