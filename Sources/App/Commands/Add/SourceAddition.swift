// `rfmd add source`: an input, its topic, its route with a secret, and the settings that its records need.
import Config
import Daemon
import Delivery
import Glibc
import Import
import LocalLog
import Model
import Offline
import Options
import Settings
import TextIO
import Worker

struct SourceAddition {
    static let kinds = Set(BuiltInFormats.names + ReceiveRoute.Kind.allCases.map(\.rawValue) + ["mapped"]).sorted()
    static let options: Set<String> = ["topic", "signed"]

    /// A second input of these formats is usually another table or feed of the same shop.
    private static let generalFormats =
        ["native", "cloudevents", "debezium", "debezium-mongodb", "jdbc", "mapped"] + BuiltInFormats.trackers

    private let invocation: Invocation
    private let name: String
    /// Nil for the kinds of route that belong to no vendor.
    private let format: String?
    private let topic: String
    private let inputs: [InputSettings]
    private let inputIndex: Int
    /// Nil if the input gets no webhooks.
    private let route: (index: Int, kind: ReceiveRoute.Kind)?

    /// Finds the entries that the command repeats. An index past the end of its list stands for a new entry.
    init(_ kind: String, name: String, _ change: ConfigurationChange) throws {
        let (invocation, routes) = (change.invocation, change.settings.receive.routes)
        let inputs = change.editor.count(at: ["inputs"]) == 0 ? [] : change.settings.inputs
        let format = BuiltInFormats.names.contains(kind) || kind == "mapped" ? kind : nil
        let signed = ReceiveRoute.Kind(rawValue: invocation.value("signed") ?? kind)
        if signed == nil && invocation.value("signed") != nil {
            let kinds = ReceiveRoute.Kind.allCases.map(\.rawValue).joined(separator: ", ")
            throw invocation.usageError("--signed expects one of \(kinds)")
        }
        let (isNamed, namedRoute) = (invocation.value("name") != nil, routes.firstIndex { $0.path.value == "/\(name)" })
        let known =
            inputs.first { ["webhooks.\(name)", "shop.\(name)"].contains($0.topic.value) }
            ?? inputs.first { !isNamed && $0.formatName == format }
        let topic =
            invocation.value("topic") ?? namedRoute.map { routes[$0].topic.value } ?? known?.topic.value
            ?? "\(signed == nil ? "shop" : "webhooks").\(name)"
        let existing = inputs.firstIndex { $0.topic.value == topic }
        let routeIndex =
            isNamed && signed != nil
            ? namedRoute : routes.firstIndex { $0.topic.value == topic && ($0.path.value == "/\(name)" || !isNamed) }
        let hasOtherFormat = existing.map { format != nil && inputs[$0].formatName != format } == true
        let hasOtherRoute = (routeIndex ?? namedRoute).map { routes[$0].topic.value != topic } == true
        if hasOtherFormat || hasOtherRoute && signed != nil {
            throw invocation.usageError(
                "'\(name)' or its topic belongs to another source: choose a new one with --name")
        }
        // Changing a setting gives no route to an input that something else fills.
        let wantsRoute =
            existing == nil || isNamed || invocation.all("set").isEmpty || invocation.value("signed") != nil
        if let routeIndex, let written = ReceiveRoute.Kind(rawValue: routes[routeIndex].kind.value) {
            route = (routeIndex, invocation.value("signed") == nil ? written : signed ?? written)
        } else {
            route = wantsRoute ? signed.map { (routes.count, $0) } : nil
        }
        (self.invocation, self.name, self.format, self.topic) = (invocation, name, format, topic)
        (self.inputs, inputIndex) = (inputs, existing ?? inputs.count)
    }

    /// Edits the configuration and creates the topic. Returns what remains to be printed about the vendor.
    func prepare(_ change: inout ConfigurationChange) throws -> String {
        if inputIndex == inputs.count { addInput(to: &change) }
        let routePath = route.map { ["receive", "routes", String($0.index)] }
        if let route { add(route, to: &change) }
        try change.applySettings(to: ["inputs", String(inputIndex)], route: routePath)
        guard let route, let routePath else {
            if invocation.value("secret-file") != nil { throw invocation.usageError("--secret-file needs --signed") }
            let configuration = try complete(&change)
            try createTopic(configuration)
            return instructionsWithoutRoute(configuration)
        }
        var setup = WebhookSetup(format: format, kind: route.kind)
        // A route that was found by its topic may have another name, and this name's secret may be another route's.
        let routes = change.settings.receive.routes
        let routeName =
            route.index < routes.count
            ? routes[route.index].path.value.split(separator: "/").joined(separator: "-") : name
        var key = ConfigurationChange.SecretKey(
            path: routePath + ["secrets"], fileName: "\(routeName).secret", title: setup.secretTitle)
        if !setup.isSecretIssued { key.generate = { route.kind.newSecret() } }
        change.refer(to: key, isGiven: invocation.value(key.option) != nil)
        let configuration = try complete(&change)
        let receive = configuration.settings.receive
        (setup.path, setup.listen) = (receive.routes[route.index].path.value, receive.listen.value)
        // The vendor shows its secret only once the address has been entered there.
        let asksVendor = setup.isSecretIssued && change.lacks(key)
        if asksVendor { printOut(setup.instructions(secret: setup.secretTitle) + "\n") }
        let generated = try change.obtain(key)
        try change.require(noneOf: change.withNewSecrets().receiveProblems(), below: "receive.routes[\(route.index)]")
        try createTopic(configuration)
        let place = change.usesOwnFile(key) ? "the one in \(change.file(of: key))" : "the one that the route names"
        return asksVendor ? "" : setup.instructions(secret: AddCommand.maySeeSecrets ? generated ?? place : place)
    }

    // MARK: The configuration

    private func addInput(to change: inout ConfigurationChange) {
        let format = format ?? "native"
        var keys = ["topic: \(YAMLText.word(topic))", "format: \(format)"]
        // The intake accepts any key and any number of partitions.
        if InputSettings.Format(rawValue: format) != nil && !change.settings.routesCustomers {
            keys.append("intake: true")
        }
        if change.settings.routesCustomers, let time = change.editor.scalar(at: ["inputs", "0", "click_dedup"]) {
            keys.append("click_dedup: \(time.quotedJSON)")
        }
        if !Self.generalFormats.contains(format) && inputs.contains(where: { $0.formatName == format }) {
            // A payment provider's ids are unique across all of its accounts.
            let hasPrefix = !BuiltInFormats.paymentProviders.contains(format)
            keys += ["shop: \(name)"] + (hasPrefix ? ["prefix: \(name)-"] : [])
            change.notes.append(
                "This is a shop of its own, so import its exports with --shop \(name)."
                    + (hasPrefix ? " Its ids get a prefix, because two shops may use the same numbers." : ""))
        }
        change.editor.append("{ \(keys.joined(separator: ", ")) }", to: ["inputs"])
        guard BuiltInFormats.trackers.contains(format) else { return }
        if change.settings.visitors == nil {
            change.editor.set(["visitors"], to: "{ keep: 30d }")
            change.notes.append("Anonymous ids are now visitors, and no customers, until they log in or buy.")
        }
        if change.settings.identity != nil && change.setDefault(["identity", "link_accounts"], to: "false") {
            change.notes.append("identity.link_accounts is now false, so that a shared browser joins no accounts.")
        }
    }

    private func add(_ route: (index: Int, kind: ReceiveRoute.Kind), to change: inout ConfigurationChange) {
        guard route.index == change.settings.receive.routes.count else {
            return change.editor.set(["receive", "routes", String(route.index), "kind"], to: route.kind.rawValue)
        }
        // A running receiver would need a restart for this, so only the first route brings it.
        if route.index == 0 && change.settings.data == nil {
            let isForUnits = invocation.installation(change.settings) == .units
            change.setDefault(["receive", "spool"], to: WebhookSetup.spool(isForUnits ? nil : change.statePaths))
        }
        change.editor.append(
            "{ path: /\(name), topic: \(YAMLText.word(topic)), kind: \(route.kind.rawValue) }",
            to: ["receive", "routes"])
    }

    /// Declares what a new input supplies and rfmd would otherwise drop, and returns the result.
    private func complete(_ change: inout ConfigurationChange) throws -> Configuration {
        let (input, declared) = (try change.load().settings.inputs[inputIndex], change.settings.schema)
        if inputIndex == inputs.count {
            // A shop of `rfmd serve` that started without an export gets what an export would have given it.
            let takesAll = change.settings.data != nil && declared.isEmpty
            let needed = ["email"] + (declared.fields(of: .consent).isEmpty ? ["marketing"] : [])
            let attributes = PortraitSchema.usual.attributes.filter {
                (takesAll || needed.contains($0.name)) && input.supplies(attribute: $0.name, $0.type)
            }
            let dimensions = PortraitSchema.usual.dimensions.filter { takesAll && input.supplies(field: $0) }
            change.declare(PortraitSchema(attributes: attributes, dimensions: dimensions))
        }
        let configuration = try change.load()
        if !configuration.settings.hasSourceOfOptOuts {
            change.notes.append(
                "No source reports opt-outs, so rfmd cannot tell who has unsubscribed. Before you start a campaign, "
                    + "import that list, or send opt-outs as events (docs/consent.md).")
        }
        return configuration
    }

    // MARK: The topic

    private func createTopic(_ configuration: Configuration) throws {
        if let log = configuration.localLog() {
            // The first start creates the log, with all of its inputs.
            if access(log.path, F_OK) != 0 { return }
            do { return try configuration.prepareDataFolder() } catch { throw TextFailure(text: error.text) }
        }
        if let reason = BrokerProbe.failure(configuration.settings.kafka.bootstrap) {
            throw invocation.failure(
                "nothing was changed: cannot connect to \(configuration.settings.address): \(reason)")
        }
        let client = configuration.brokers(instance: "add")
        do throws(TransportFailure) {
            let admin = try client.admin()
            defer { admin.close() }
            if try admin.topics()[topic] != nil { return }
            // Webhooks all go to one partition.
            let partitions = route == nil ? TopicPreparation.defaultPartitions : 1
            try TopicSample.create(topic, partitions: partitions, ErasureRetention(configuration), admin)
        } catch {
            throw invocation.failure(
                "nothing was changed, because the topic '\(topic)' could not be created: \(client.failure(error).text)")
        }
    }

    private func instructionsWithoutRoute(_ configuration: Configuration) -> String {
        let format = configuration.settings.inputs[inputIndex].formatName
        let command = ["add", "source", invocation.operands[1], "--signed", "bearer"]
        let summary = BuiltInFormats.names.contains(format) ? BuiltInFormats.summary(format) + " " : ""
        return """

            \(TextTable.wrapped("\(summary)Write the records to the topic '\(topic)', for example with:", indent: 0))
              \(invocation.suggestedCommand(["topic", "append", topic])) < RECORDS
            To post them with a token instead, run:
              \(invocation.suggestedCommand(command, keeping: ["name", "topic", "config"]))

            """
    }
}

extension InputSettings {
    private var mappings: [MappingSettings] { [intake?.inlineMapping, intake?.format].compactMap(\.self) }

    fileprivate func supplies(field name: String) -> Bool {
        mappings.flatMap { [$0.fields] + $0.events.map(\.fields) }.contains { $0[name]?.isEmpty == false }
    }

    /// A feedback event can be an unsubscribe, which refuses every consent.
    fileprivate func supplies(attribute name: String, _ type: PortraitSchema.AttributeType) -> Bool {
        let isGeneral = ["native", "cloudevents"].contains(formatName)
        return supplies(field: MappingSettings.attributePrefix + name)
            || fields[MappingSettings.attributePrefix + name] != nil
            || type == .consent && !isGeneral && mappings.flatMap(\.events).contains { $0.kind == "feedback" }
    }
}

extension Settings {
    /// An input of native events does not count: it could carry opt-outs, but every new shop has one that nobody uses.
    var hasSourceOfOptOuts: Bool {
        schema.attributes.contains { consent in
            consent.type == .consent && inputs.contains { $0.supplies(attribute: consent.name, .consent) }
        }
    }
}
