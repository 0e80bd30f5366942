// `rfmd add destination`: a destination with its secrets and the settings that it needs, which must first pass a test.
import Config
import Delivery
import Import
import Model
import Options
import Settings
import TextIO
import Worker

struct DestinationAddition {
    static let kinds = KindName.allCases.map(\.rawValue)
    static let options: Set<String> = ["url", "url-file", "site-id-file", "to"]

    private let invocation: Invocation
    private let kind: KindName
    private let name: String
    private let index: Int
    private var entry: YAMLEditor.Path { ["destinations", String(index)] }

    init(_ kind: KindName, name: String, _ change: ConfigurationChange) throws {
        let destinations = change.settings.destinations
        (invocation, self.kind, self.name) = (change.invocation, kind, name)
        index = destinations.firstIndex { $0.name.value == name } ?? destinations.count
        if index < destinations.count && destinations[index].kind != kind {
            throw invocation.usageError("'\(name)' is a destination of another kind: choose a new name with --name")
        }
        guard let url = invocation.value("url") else { return }
        if kind.isChat || ConfigurationChange.hasPassword(url) || invocation.value("url-file") != nil {
            throw invocation.usageError("this URL is a secret, so use only --url-file, or enter it when asked")
        }
    }

    /// Edits the configuration, and tests the destination.
    func prepare(_ change: inout ConfigurationChange) throws {
        let isNew = index == change.settings.destinations.count
        if isNew { change.editor.append("{ name: \(name), kind: \(kind.rawValue) }", to: ["destinations"]) }
        try change.applySettings(to: entry)
        complete(&change, isNew: isNew)
        let keys = try secretKeys()
        for key in keys { change.refer(to: key, isGiven: isGiven(key.option)) }
        let configuration = try change.load()
        for key in keys {
            if key.option == "url-file", let url = invocation.value("url") {
                change.use(url, for: key)
            } else if let generated = try change.obtain(key) {
                // A receiver that checks signatures fails the test until it has this secret, so a repeat must find it.
                try change.saveSecrets()
                let secret = AddCommand.maySeeSecrets ? ":\n  \(generated)" : "."
                printOut("The receiver can check signatures with the secret in \(change.file(of: key))\(secret)\n")
            }
        }
        let trial = try change.withNewSecrets()
        try change.require(noneOf: trial.destinationProblems(), below: "destinations[\(index)]")
        var test = invocation
        test.operands = ["test", name]
        let command = DeliverCommand(invocation: test, configuration: trial)
        do { if kind == .postgres { try command.runForTable("test") } else { try command.test() } } catch {
            if !(error is CommandExit) { printError("\((error as? SettingsProblems)?.text ?? failureText(error))\n") }
            throw invocation.failure("'\(name)' has failed its test, so \(invocation.configPath) was not changed")
        }
        if kind.isMarketing && !configuration.settings.hasSourceOfOptOuts {
            change.notes.append("No source reports opt-outs, so let \(name) hold back those who have unsubscribed.")
        }
    }

    private func complete(_ change: inout ConfigurationChange, isNew: Bool) {
        if kind == .postgres && !change.settings.outputs.writesProfiles {
            change.editor.set(["outputs", "profiles"], to: "true")
        }
        // A chat is where people should hear that a source has stopped.
        if isNew && kind.isChat {
            let events = change.settings.ladders.prefix(1).map(\.name.value) + ["warnings", "alerts"]
            if change.setDefault(entry + ["events"], to: "[\(events.joined(separator: ", "))]") {
                change.setDefault(["cockpit", "alerts"], to: "true")
            }
        }
        // Guests have no id that a marketing system knows, but it can find everybody by address.
        let choosesIdentifier = ["contact", "id_is"].contains { change.editor.scalar(at: entry + [$0]) != nil }
        if isNew && !choosesIdentifier && kind.isMarketing && kind.identifiers.contains("email") {
            change.editor.set(entry + ["contact"], to: "email")
        }
        if let contact = change.editor.scalar(at: entry + ["contact"]),
            PortraitSchema.usual.attributes.contains(where: { $0.name == contact && $0.type == .contact })
        {
            change.declare(PortraitSchema(attributes: [.init(contact, .contact)]))
        }
    }

    private func isGiven(_ option: String) -> Bool {
        invocation.value(option) != nil || option == "url-file" && invocation.value("url") != nil
    }

    /// The secrets that this kind requires, and the optional ones that the user has given.
    private func secretKeys() throws -> [ConfigurationChange.SecretKey] {
        func key(_ key: String, _ title: String, option: String = "secret-file") -> ConfigurationChange.SecretKey {
            let fileName = "\(name).\(option == "secret-file" ? "key" : key)"
            return .init(path: entry + [key], fileName: fileName, title: title, option: option)
        }
        var keys: [ConfigurationChange.SecretKey] = []
        if kind == .webhook {
            keys.append(key("secrets", "the signing secret"))
            keys[0].generate = ReceiveRoute.Kind.standard.newSecret
        }
        if !kind.isMarketing || kind == .braze || isGiven("url-file") {
            let example = kind == .postgres ? ", such as postgresql://USER:PASSWORD@HOST/DATABASE" : ""
            keys.append(key("url", "the URL\(kind == .braze ? " of your REST endpoint" : example)", option: "url-file"))
        }
        if kind == .customerio { keys.append(key("site_id", "the site id", option: "site-id-file")) }
        if kind.isMarketing { keys.append(key("key", "the API key")) }
        if [.dingtalk, .feishu].contains(kind) && isGiven("secret-file") {
            keys.append(key("secret", "the robot's signing secret"))
        }
        for option in ["secret-file", "site-id-file"]
        where isGiven(option) && !keys.contains(where: { $0.option == option }) {
            throw invocation.usageError("--\(option) does not apply to \(kind.rawValue)")
        }
        return keys
    }
}
