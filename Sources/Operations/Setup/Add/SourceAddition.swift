// `rfmd add source`: an input, its topic, its route with a secret, and the settings that its records need.
import Config
import Delivery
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

    private var request: Addition { change.request }
    private var routes: [ReceiveSettings.Route] { change.settings.receive.routes }
    private var name: String { path.split(separator: "/").joined(separator: "-") }
    private var existingInput: Int? { change.inputs.firstIndex { $0.topic.value == topic } }
    private var conflict: Addition.Refusal {
        Addition.Refusal(text: "'\(name)' or its topic belongs to another source: choose a new one with --name")
    }

    /// Without --name, the command means the first source of its kind, whatever that is called.
    init(_ change: ConfigurationChange) {
        let (kind, name, routes) = (change.kind, change.name, change.settings.receive.routes)
        let isNamed = change.request.name != nil
        let hasWebhooks = ReceiveRoute.Kind(rawValue: change.request.routeKind ?? kind) != nil
        let known =
            routes.first { $0.path.value == "/\(name)" }?.topic
            ?? change.inputs.first { ["webhooks.\(name)", "shop.\(name)"].contains($0.topic.value) }?.topic
            ?? change.inputs.first { !isNamed && $0.formatName == kind }?.topic
        let topic = change.request.topic ?? known?.value ?? "\(hasWebhooks ? "webhooks" : "shop").\(name)"
        let paths = routes.filter { $0.topic.value == topic }.map(\.path.value)
        path = isNamed || paths.isEmpty || paths.contains("/\(name)") ? "/\(name)" : paths[0]
        format = BuiltInFormats.names.contains(kind) || kind == "mapped" ? kind : nil
        (self.change, self.topic) = (change, topic)
    }

    /// Edits the configuration, obtains the route's secret, and creates the topic.
    func prepare() throws -> ConfigurationChange.Result {
        if let existingInput, let format, change.inputs[existingInput].formatName != format { throw conflict }
        let input = existingInput ?? addInput()
        let route = try addRoute()
        try change.applySettings(to: ["inputs", String(input)], route: route?.entry)
        if let route { try change.refer(to: route.secret) }
        if route == nil && request.givenSecrets.contains(.key) {
            throw Addition.Refusal(text: "--secret-file needs --signed")
        }
        if existingInput == nil { declareFields(of: try change.load().settings.inputs[input]) }
        let configuration = try change.validate()
        if !configuration.settings.hasSourceOfOptOuts {
            change.notes.append(
                "No source reports opt-outs, so rfmd cannot tell who has unsubscribed. Before you start a campaign, "
                    + "import that list with 'rfmd import --opt-outs FILE', or send opt-outs as events (docs/consent.md)."
            )
        }
        let instructions =
            try route.map { try connect($0, configuration.settings.receive) }
            ?? change.caller.instructions(forTopic: topic)
        // Webhooks all go to one partition.
        try createTopic(partitions: route == nil ? TopicPreparation.defaultPartitions : 1, configuration)
        return (configuration, route == nil ? topic : name, instructions)
    }

    // MARK: The input

    /// Returns the index of the new input.
    private func addInput() -> Int {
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
        if role?.isSeller == true && change.inputs.contains(where: { $0.formatName == format }) {
            // A payment provider's ids are unique across all of its accounts.
            let hasPrefix = role != .payments
            keys += ["shop: \(name)"] + (hasPrefix ? ["prefix: \(name)-"] : [])
            change.notes.append(
                "This is a shop of its own, so import its exports with --shop \(name)."
                    + (hasPrefix ? " Its ids get a prefix, because two shops may use the same numbers." : ""))
        }
        change.editor.append("{ \(keys.joined(separator: ", ")) }", to: ["inputs"])
        if role == .tracker { prepareForAnonymousIDs() }
        return change.inputs.count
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
        let wantsRoute = existingInput == nil || request.name != nil || request.assignments.isEmpty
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
