// `rfmd add destination`: a destination with its secrets and the settings that it needs, which must first pass a test.
import Config
import Delivery
import Import
import Model
import Settings
import TextIO
import Webhooks
import Worker

struct DestinationAddition {
    private let change: ConfigurationChange
    private let kind: KindName
    private let index: Int

    private var request: Addition { change.request }
    private var entry: YAMLEditor.Path { ["destinations", String(index)] }

    /// Checks the options, so that a mistake shows before the user is asked for anything.
    init(_ writtenKind: KindName, _ change: ConfigurationChange) throws {
        let (destinations, name) = (change.settings.destinations, change.name)
        let hasBody =
            destinations.contains { $0.name.value == name && $0.hasBody }
            || change.request.assignments.contains { $0.hasPrefix("body=") || $0.hasPrefix("body.") }
        let kind = writtenKind == .webhook && hasBody ? .customWebhook : writtenKind
        (self.change, self.kind) = (change, kind)
        index = destinations.firstIndex { $0.name.value == name } ?? destinations.count
        if index < destinations.count && destinations[index].kind != kind {
            throw Addition.Refusal(text: "'\(name)' is a destination of another kind: choose a new name with --name")
        }
        try change.caller.checkTestAddress(for: kind)
        try checkHeaders()
        let unused = Set(request.givenSecrets).subtracting(secrets.map(\.kind))
        if let option = unused.map(\.rawValue).min() {
            throw Addition.Refusal(text: "--\(option) does not apply to \(kind.name)")
        }
        try change.requireURLWithoutSecret(isAlwaysSecret: kind.isChat)
    }

    private func checkHeaders() throws {
        if !request.headers.isEmpty && !kind.isWebhook {
            throw Addition.Refusal(text: "--header does not apply to \(kind.name)")
        }
        guard request.headers.allSatisfy(DestinationSettings.isValid(headerName:)) else {
            throw Addition.Refusal(text: "--header expects only a name, such as Authorization; rfmd asks for its value")
        }
        if kind.isWebhook && request.headers.isEmpty && request.givenSecrets.contains(.header) {
            throw Addition.Refusal(text: "--header-file needs --header NAME")
        }
    }

    /// Edits the configuration, and tests the destination.
    func prepare() throws -> ConfigurationChange.Result {
        let (name, isNew) = (change.name, index == change.settings.destinations.count)
        if isNew { change.editor.append("{ name: \(name), kind: \(kind.name) }", to: ["destinations"]) }
        try change.applySettings(to: entry)
        complete(isNew: isNew)
        try secrets.forEach(change.refer)
        let configuration = try change.validate()
        if configuration.settings.destinations[index].needsTestAddress {
            throw Addition.Refusal(text: Addition.missingTestAddress)
        }
        for secret in secrets {
            guard let generated = try change.obtain(secret) else { continue }
            // A receiver that checks signatures fails the test until it has this secret, so a repeat must find it.
            try change.saveSecrets()
            let shown = request.showsSecrets ? ":\n  \(generated)" : "."
            change.reporter.result(
                "The destination can check signatures with the secret in \(change.file(of: secret))\(shown)\n")
        }
        let trial = try change.tryNewSecrets(of: "destinations[\(index)]") { $0.destinationProblems() }
        guard change.caller.passesTest(name, of: kind, in: trial) else {
            throw TextFailure(text: "'\(name)' has failed its test, so \(request.configPath) was not changed")
        }
        if kind.reachesCustomers && !configuration.settings.hasSourceOfOptOuts {
            let consequence =
                kind.isMarketing
                ? "let \(name) hold back those who have unsubscribed"
                : "rfmd knows only those that you import with --opt-outs"
            change.notes.append("No source reports opt-outs, so \(consequence).")
        }
        return (configuration, name, "")
    }

    private func complete(isNew: Bool) {
        if kind == .postgres && !change.settings.outputs.writesProfiles {
            change.editor.set(["outputs", "profiles"], to: "true")
        }
        // A chat is where people should hear that a source has stopped.
        if isNew && kind.isChat {
            let events = change.settings.ladders.prefix(1).map(\.name.value) + ["warnings", "alerts"]
            change.setDefault(entry + ["events"], to: "[\(events.joined(separator: ", "))]")
        }
        let events = (0..<change.editor.count(at: entry + ["events"])).map {
            change.editor.scalar(at: entry + ["events", "\($0)"])
        }
        if events.contains("alerts") { change.setDefault(["cockpit", "alerts"], to: "true") }
        // Guests have no id that a marketing system knows, but it can find everybody by address.
        if isNew && kind.isMarketing && kind.identifiers.contains("email")
            && change.editor.count(at: entry + ["id_is"]) == 0
        {
            change.setDefault(entry + ["contact"], to: "email")
        }
        if kind.traits.messagesCustomers, let address = request.testAddress {
            change.editor.set(entry + ["test_to"], to: YAMLText.quoted(address))
        }
        let contact = change.editor.scalar(at: entry + ["contact"])
        func isUsed(_ name: String) -> Bool {
            name == contact || request.assignments.contains { $0.contains("contacts.\(name)") }
        }
        change.declare(
            PortraitSchema(
                attributes: PortraitSchema.usual.attributes.filter { isUsed($0.name) && $0.type == .contact }))
    }

    /// The secrets that this kind requires, and the optional ones that the user has given.
    private var secrets: [ConfigurationChange.Secret] {
        func secret(_ key: String, _ title: String, kind: Addition.SecretKind = .key, generated: String? = nil)
            -> ConfigurationChange.Secret
        {
            let fileName = "\(change.name).\(kind == .key ? "key" : key)"
            return .init(path: entry + [key], fileName: fileName, title: title, kind: kind, generated: generated)
        }
        func url(_ title: String = "the URL") -> ConfigurationChange.Secret { secret("url", title, kind: .url) }
        let (key, optionalURL) = (secret("key", "the API key"), [url()].filter(change.isGiven))
        let signing = secret("secrets", "the signing secret", generated: ReceiveRoute.Kind.standard.newSecret())
        let headers = request.headers.map { name in
            ConfigurationChange.Secret(
                path: entry + ["headers", name], fileName: "\(change.name).\(name.lowercased()).header",
                title: "the whole value of the header \(name)", kind: .header)
        }
        return switch kind {
        case .webhook: [signing, url()] + headers
        case .customWebhook: [signing].filter(change.isGiven) + [url()] + headers
        case .postgres: [url("the URL, such as postgresql://USER:PASSWORD@HOST/DATABASE")]
        case .slack, .wecom: [url()]
        case .dingtalk, .feishu: [url()] + [secret("secret", "the robot's signing secret")].filter(change.isGiven)
        case .klaviyo, .segment: optionalURL + [key]
        case .customerio: optionalURL + [secret("site_id", "the site id", kind: .siteID), key]
        case .braze: [url("the URL of your REST endpoint"), key]
        }
    }
}
