// `rfmd add source`: an input, its topic, its route or its pull, and the settings that its records need.
import Codec
import Config
import Import
import LocalLog
import Model
import Offline
import Settings
import TextIO
import Topics
import Webhooks
import Worker

struct SourceAddition {
    private let change: ConfigurationChange
    /// Nil for the kinds of route that belong to no vendor.
    private let format: String?
    /// The topic identifies the input, and the path identifies its route. The file may have either already.
    private let topic: String
    private let path: String
    let pull: PullAddition?

    private var request: Addition { change.request }
    private var routes: [ReceiveSettings.Route] { change.settings.receive.routes }
    private var name: String { path.split(separator: "/").joined(separator: "-") }
    private var existingInput: Int? { change.inputs.firstIndex { $0.topic.value == topic } }
    private var entry: YAMLEditor.Path { change.entry(ofInput: topic) }
    private var conflict: Addition.Refusal {
        Addition.Refusal(text: "'\(name)' or its topic belongs to another source: choose a new one with --name")
    }

    /// Without --name, the command means the first source of its kind, whatever that is called.
    init(_ change: ConfigurationChange) {
        let (kind, name, routes) = (change.kind, change.name, change.settings.receive.routes)
        let isNamed = change.request.name != nil
        let hasWebhooks =
            !change.request.asksForPull && ReceiveRoute.Kind(rawValue: change.request.routeKind ?? kind) != nil
        let candidates: [Located<String>?] = [
            isNamed ? nil : change.request.url.flatMap(change.settings.pull(ofShop:))?.topic,
            routes.first { $0.path.value == "/\(name)" }?.topic,
            change.inputs.first { ["webhooks.\(name)", "shop.\(name)"].contains($0.topic.value) }?.topic,
            change.inputs.first { !isNamed && $0.formatName == kind }?.topic,
            change.settings.pulls.first { !isNamed && $0.kind.value == kind }?.topic,
        ]
        let known = candidates.compactMap { $0?.value }.first
        let topic = change.request.topic ?? known ?? "\(hasWebhooks ? "webhooks" : "shop").\(name)"
        let paths = routes.filter { $0.topic.value == topic }.map(\.path.value)
        path = isNamed || paths.isEmpty || paths.contains("/\(name)") ? "/\(name)" : paths[0]
        pull = PullAddition(change, topic: topic)
        format = change.request.isSQL ? "sql" : BuiltInFormats.names.contains(kind) || kind == "mapped" ? kind : nil
        (self.change, self.topic) = (change, topic)
    }

    /// Edits the configuration, obtains the secrets, and creates the topic.
    func prepare() throws -> ConfigurationChange.Result {
        if let existingInput, let format, change.inputs[existingInput].formatName != format { throw conflict }
        try checkOptions()
        if existingInput == nil { addInput() }
        try pull?.addEntry()
        try checkChoiceOfIDs()
        let route = pull == nil ? try addRoute() : nil
        try change.applySettings(to: entry, route: route?.entry, pull: pull?.entry)
        for answer in request.statuses { try change.setStatus(answer, ofInput: topic) }
        try pull?.secrets.forEach(change.refer)
        if let route { try change.refer(to: route.secret) }
        if route == nil && pull == nil && request.givenSecrets.contains(.key) {
            throw Addition.Refusal(text: "--secret-file needs --signed")
        }
        if existingInput == nil { declareFields(of: try change.load().settings.inputs[change.inputs.count]) }
        // A mistake shows before the user is asked for anything, but the answers and a query's columns add to the text.
        let (draft, draftText) = (try change.validate(), change.editor.bytes)
        let columns = try pull?.connect() ?? []
        let instructions = try route.map { try connect($0, draft.settings.receive) } ?? instructionsWithoutRoute
        if request.isWooCommerce { chooseAnonymised() }
        let configuration = change.editor.bytes == draftText ? draft : try change.validate()
        addAdvice(configuration.settings, columns: columns)
        // Webhooks and pulled orders all go to one partition.
        try createTopic(partitions: route == nil && pull == nil ? TopicPreparation.defaultPartitions : 1, configuration)
        return (configuration, pull?.name ?? (route == nil ? topic : name), instructions)
    }

    private func checkOptions() throws {
        if pull != nil && request.routeKind != nil {
            throw Addition.Refusal(
                text: "--url and --signed each need their own secret, so run the command once for each")
        }
        if pull == nil && request.givenSecrets.contains(.consumerKey) {
            throw Addition.Refusal(text: "--key-file needs --url")
        }
    }

    private var instructionsWithoutRoute: String {
        pull == nil ? change.caller.instructions(forTopic: topic) : "'rfmd status' shows the progress.\n"
    }

    private func addAdvice(_ settings: Settings, columns: [String]) {
        let hasConsentColumn = settings.schema.attributes.contains { $0.type == .consent && columns.contains($0.name) }
        if !settings.hasSourceOfOptOuts && !hasConsentColumn {
            change.notes.append(
                "No source reports opt-outs, so rfmd cannot tell who has unsubscribed. Before you start a campaign, "
                    + "import that list with 'rfmd import --opt-outs FILE --send', or send opt-outs as events (docs/people/consent.md)."
            )
        }
        if settings.pulls.contains(where: { $0.topic.value == topic }) { return }
        if request.isWooCommerce {
            change.notes.append(
                "To fetch the orders instead, which needs no public address, repeat this with --url https://YOUR-SHOP.")
        } else if format == "sql" {
            change.notes.append("To let rfmd run the query, use 'rfmd add source postgres' or 'rfmd add source mysql'.")
        }
    }

    // MARK: The input

    private func addInput() {
        let format = format ?? "native"
        var keys = ["topic: \(YAMLText.word(topic))", "format: \(format)"]
        // The intake accepts any key and any number of partitions.
        if InputSettings.Format(rawValue: format) != nil && !change.settings.routesCustomers {
            keys.append("intake: true")
        }
        if change.settings.routesCustomers, let time = change.editor.scalar(at: ["inputs", "0", "click_dedup"]) {
            keys.append("click_dedup: \(time.quotedJSON)")
        }
        let role = BuiltInFormats.traits(of: format)?.role
        keys += shopKeys(role: role)
        if request.isWooCommerce { keys.append("trashed_orders: remove") }
        change.editor.append("{ \(keys.joined(separator: ", ")) }", to: ["inputs"])
        if role == .tracker { prepareForAnonymousIDs() }
    }

    /// Returns the keys that keep a new input's orders and customers apart from those of the other inputs.
    private func shopKeys(role: SourceTraits.Role?) -> [String] {
        let isSecond = role?.isSeller == true && change.inputs.contains { $0.formatName == format }
        let hasPrefix = needsPrefix(role: role, isSecondOfFormat: isSecond)
        guard isSecond || hasPrefix || request.isSQL else { return [] }
        change.notes.append(
            "This is a shop of its own, so import its exports with --shop \(name)."
                + (hasPrefix ? " Its ids get a prefix, because two shops may use the same numbers." : ""))
        if hasPrefix && request.isSQL {
            change.notes.append("If this database repeats orders of another source, leave those out of the query.")
        }
        return ["shop: \(name)"] + (hasPrefix ? ["prefix: \(name)-"] : [])
    }

    private func needsPrefix(role: SourceTraits.Role?, isSecondOfFormat: Bool) -> Bool {
        // These number their own orders, whereas a payment provider's ids are unique across all of its accounts.
        let numbering: [SourceTraits.Role?] = [.shop, .database]
        if request.isSQL { return request.hasOwnIDs ?? change.inputs.contains { numbering.contains($0.formatRole) } }
        let hasQueryWithoutPrefix = change.inputs.contains {
            $0.formatName == "sql" && !change.hasPrefix($0.topic.value)
        }
        return numbering.contains(role) && (isSecondOfFormat || hasQueryWithoutPrefix)
    }

    /// The file does not say whose orders were imported. A wrong guess would join strangers, or count orders twice.
    private func checkChoiceOfIDs() throws {
        guard request.isSQL, !request.assignments.contains(where: { $0.hasPrefix("prefix=") }) else { return }
        if let hasOwnIDs = request.hasOwnIDs {
            if hasOwnIDs == change.hasPrefix(topic) { return }
            throw Addition.Refusal(text: "--ids cannot change the ids of '\(topic)'. For a second database, add --name")
        }
        guard existingInput == nil, change.hasRun else { return }
        throw Addition.Refusal(
            text: "add --ids same if rfmd already knows this database's orders or customers under the same ids, or "
                + "--ids own to keep them apart")
    }

    private func chooseAnonymised() {
        guard existingInput == nil || pull?.isNew == true || request.anonymised != nil else { return }
        let key = entry + ["anonymised_orders"]
        let stored = change.editor.scalar(at: key)
        let choice = request.anonymised ?? stored ?? change.caller.chooseAnonymised()
        if let choice, choice != stored { change.editor.set(key, to: choice) }
        guard choice == "erase" else {
            return change.notes.append(
                "An anonymised order erases nobody. Run 'rfmd erase' when someone asks to be erased.")
        }
        if change.settings.erasure == nil && !change.hasRun { change.setDefault(["erasure"], to: "{ within: 30d }") }
        change.notes.append(
            "An anonymised order erases its customer. WooCommerce anonymises only if 'Remove personal data from orders on "
                + "request' is ticked. Before you set a retention period there, repeat this with --anonymised keep.")
    }

    private func prepareForAnonymousIDs() {
        if change.settings.visitors == nil {
            change.editor.set(["visitors"], to: "{ keep: 30d }")
            change.notes.append("Anonymous ids are now visitors, and no customers, until they log in or buy.")
        }
        if change.settings.identity != nil && change.setDefault(["identity", "link_accounts"], to: "false") {
            change.notes.append("identity.link_accounts is now false, so that a shared browser joins no accounts.")
        }
    }

    /// Declares a consent, so that opt-outs can be recorded, and the address if the new input supplies it. A shop of
    /// `rfmd serve` also gets the input's other usual fields. One that an earlier input supplies too is left alone, because
    /// it can only be missing if the user has removed it.
    private func declareFields(of input: InputSettings) {
        func isNew(_ field: String) -> Bool {
            change.settings.beginsWithImport && input.supplies(field) && !change.inputs.contains { $0.supplies(field) }
        }
        let attributes = PortraitSchema.usual.attributes.filter { attribute in
            if attribute.type == .consent { return change.settings.schema.fields(of: .consent).isEmpty }
            let field = MappingSettings.attributePrefix + attribute.name
            return attribute.name == "email" ? input.supplies(field) : isNew(field)
        }
        change.declare(
            PortraitSchema(attributes: attributes, dimensions: PortraitSchema.usual.dimensions.filter(isNew)))
    }

    // MARK: The route

    private struct Route {
        let index: Int
        let entry: YAMLEditor.Path
        let setup: WebhookSetup
        let secret: ConfigurationChange.Secret
    }

    /// Finds or adds the route. Returns nil if the input gets no webhooks.
    private func addRoute() throws -> Route? {
        let existing = routes.firstIndex { $0.path.value == path && $0.topic.value == topic }
        // Changing a setting gives no route to an input that something else fills.
        let changesSetting = !request.assignments.isEmpty || request.anonymised != nil || !request.statuses.isEmpty
        let wantsRoute = existingInput == nil || request.name != nil || !changesSetting
        let kindName =
            request.routeKind ?? existing.map { routes[$0].kind.value } ?? (wantsRoute ? change.kind : nil)
        guard let kind = kindName.flatMap(ReceiveRoute.Kind.init) else { return nil }
        let index = existing ?? routes.count
        let entry = ["receive", "routes", String(index)]
        if existing != nil {
            change.editor.set(entry + ["kind"], to: kind.rawValue)
        } else {
            if routes.contains(where: { $0.path.value == path }) { throw conflict }
            // A running receiver would need a restart for this, so only the first route brings it.
            if routes.isEmpty && change.settings.hasRemoteTopics {
                change.setDefault(["receive", "spool"], to: WebhookSetup.spool(change.statePaths))
            }
            change.editor.append(
                "{ path: \(path), topic: \(YAMLText.word(topic)), kind: \(kind.rawValue) }", to: ["receive", "routes"])
        }
        let setup = WebhookSetup(format: format, kind: kind)
        let secret = ConfigurationChange.Secret(
            path: entry + ["secrets"], fileName: "\(name).secret", title: setup.secretTitle,
            generated: setup.isSecretIssued ? nil : kind.newSecret())
        return Route(index: index, entry: entry, setup: setup, secret: secret)
    }

    /// Obtains and checks the route's secret. Returns the instructions for the vendor, unless it has reported them.
    private func connect(_ route: Route, _ receive: ReceiveSettings) throws -> String {
        var setup = route.setup
        (setup.path, setup.listen) = (receive.routes[route.index].path.value, receive.listen.value)
        setup.removesTrash = change.editor.scalar(at: entry + ["trashed_orders"]) == "remove"
        // The vendor shows its secret only once the address has been entered there.
        let asksVendor = setup.isSecretIssued && change.lacks(route.secret)
        if asksVendor { change.reporter.result(setup.instructions(secret: setup.secretTitle) + "\n") }
        let generated = try change.obtain(route.secret)
        try change.tryNewSecrets(of: "receive.routes[\(route.index)]") { $0.receiveProblems() }
        let place =
            change.usesOwnFile(route.secret)
            ? "the one in \(change.file(of: route.secret))" : "the one that the route names"
        return asksVendor ? "" : setup.instructions(secret: request.showsSecrets ? generated ?? place : place)
    }

    // MARK: The topic

    private func createTopic(partitions: Int32, _ configuration: Configuration) throws {
        if let log = configuration.localLog() {
            // The first start creates the log, with all of its inputs.
            if !log.exists { return }
            do { return try configuration.prepareDataFolder() } catch { throw TextFailure(text: error.text) }
        }
        if let reason = BrokerProbe.failure(configuration.settings.kafka.bootstrap) {
            throw TextFailure(
                text: "nothing was changed: cannot connect to \(configuration.settings.address): \(reason)")
        }
        let client = configuration.brokers(instance: "add")
        do throws(TransportFailure) {
            let admin = try client.admin()
            defer { admin.close() }
            if try admin.topics()[topic] != nil { return }
            try TopicSample.create(topic, partitions: partitions, ErasureRetention(configuration), admin)
        } catch {
            throw TextFailure(
                text:
                    "nothing was changed, because the topic '\(topic)' could not be created: \(client.failure(error).text)"
            )
        }
    }
}
