// Runs the operation of `rfmd add` with what an owner has entered. A value from the form only ever becomes the contents
// of a secret's file or a shop's address, so it cannot name a path or a variable, or set any other key.
import Cockpit
import Config
import Delivery
import Folders
import HTTPClient
import Model
import Processes
import Pull
import Reporting
import Settings
import Setup
import TextIO

final class ConnectionForm {
    private var request: Addition
    /// The values of each kind, in the order in which the addition asks for them.
    private var secrets: [Addition.SecretKind: [String]] = [:]
    private var failedTest: Problem?

    /// The form of a new connection, which gets the first name that is free.
    convenience init(new kind: String, _ values: [String: String], _ configuration: Configuration) throws(Problem) {
        guard let fields = Connection.fields(ofNew: kind) else {
            throw Problem(code: .invalid, "only 'rfmd add' can add this kind", field: "kind")
        }
        if let missing = fields.required.first(where: { values[$0.name] == nil }) {
            throw Problem(code: .missing, "'\(missing.name)' is required", field: missing.name)
        }
        let (settings, isSource) = (configuration.settings, kind == Connection.wooCommerce)
        var request = Addition(kind: kind, isSource: isSource, configPath: settings.file)
        if isSource {
            // The pull then joins the input of the shop's webhooks or former pull. Among several, a guess could count
            // orders twice.
            guard !settings.pulls.contains(where: { $0.kind.value == kind }),
                settings.inputs.count(where: { $0.formatName == kind }) < 2
            else { throw Problem(code: .secondShop, "only 'rfmd add source' can connect a further shop") }
        } else {
            // Under a former destination's name, this one would get the events that were meant for the other account.
            let former = QueueFolder.names(in: settings.deliver.folder.value)
            let taken = (settings.destinations.map(\.name.value) + former).map { $0.lowercased() }
            request.name = (1...).lazy.map { $0 == 1 ? kind : "\(kind)-\($0)" }.first { !taken.contains($0) }
        }
        // With warnings too, the system could contact those whom a win-back holds out.
        if request.destination?.isMarketing == true, let ladder = settings.ladders.first {
            request.assignments.append("events=\(YAMLText.word(ladder.name.value))")
        }
        var values = values
        if values.removeValue(forKey: "language") == "zh" && request.destination?.isChat == true {
            request.assignments.append("language=zh")
        }
        try self.init(request, fields.required + fields.optional, values, settings)
    }

    /// The form that replaces some secrets of a connection.
    convenience init(replacing connection: Connection, _ values: [String: String], _ configuration: Configuration)
        throws(Problem)
    {
        if values.isEmpty {
            throw Problem(code: .missing, "no secret was entered", field: connection.fields.last?.name)
        }
        if values[ConnectionField.url.name] != nil,
            let missing = connection.fields.first(where: { values[$0.name] == nil })
        {
            throw Problem(code: .secretNeeded, "a stored secret is never sent to a new address", field: missing.name)
        }
        // WooCommerce issues them as a pair, and 'rfmd add' would take a lone secret for that of the webhooks.
        if connection.fields.contains(.consumerKey),
            let missing = [ConnectionField.consumerKey, .consumerSecret].first(where: { values[$0.name] == nil })
        {
            throw Problem(code: .missing, "'\(missing.name)' is required", field: missing.name)
        }
        if case .destination(let destination) = connection.entry, destination.proxy != nil,
            values[ConnectionField.url.name] != nil, !configuration.settings.cockpit.allowsPrivateAddresses
        {
            throw Problem(code: .failed, "behind a proxy, rfmd cannot check that an address is public", field: "url")
        }
        var values = values
        if let database = connection.database, let password = values[ConnectionField.databasePassword.name] {
            values[ConnectionField.databasePassword.name] = try Self.url(database, with: password, configuration)
        }
        let settings = configuration.settings
        try self.init(connection.addition(configPath: settings.file), connection.fields, values, settings)
    }

    private init(_ request: Addition, _ fields: [ConnectionField], _ values: [String: String], _ settings: Settings)
        throws(Problem)
    {
        self.request = request
        if let unknown = Set(values.keys).subtracting(fields.map(\.name)).min() {
            throw Problem(code: .invalid, "this connection has no such field", field: unknown)
        }
        for field in fields {
            guard let value = values[field.name]?.withoutPadding else { continue }
            try add(value, as: field, allowsPrivateAddresses: settings.cockpit.allowsPrivateAddresses)
        }
    }

    private func add(_ value: String, as field: ConnectionField, allowsPrivateAddresses: Bool) throws(Problem) {
        switch field {
        case .url:
            // Each connection checks this too, and also the address that the name has by then.
            guard allowsPrivateAddresses || value.lowercased().hasPrefix("https://") else {
                throw Problem(code: .privateAddress, AddressCheck.notPublic, field: field.name)
            }
            let isShop = request.destination == nil
            request.assignments.append("\(isShop ? "pull." : "")from_browser=true")
            if isShop {
                request.url = value
                return
            }
        // The check of a key looks whether it is the path of a file, and would give the answer away.
        case .key where value.hasPrefix("/"):
            throw Problem(code: .invalid, "expected the key itself", field: field.name)
        case .header(let name): request.headers.append(name)
        default: break
        }
        request.givenSecrets.append(field.secretKind)
        secrets[field.secretKind, default: []].append(value)
    }

    /// Returns a database's stored URL with another password, so that the address stays the operator's.
    private static func url(_ stored: DeferredSecret, with password: String, _ configuration: Configuration)
        throws(Problem) -> String
    {
        guard let url = try? stored.read(in: configuration.secretsFolder), !url.contains("password="),
            let match = url.wholeMatch(of: /(\w+:\/\/[^:\/@]+)(?::[^\/]*)?(@[^@\/]*(?:\/.*)?)/)
        else { throw Problem(code: .failed, "only 'rfmd add' can enter the whole URL of this database") }
        return "\(match.1):\(password.percentEncoded)\(match.2)"
    }

    /// Tests the connection, and saves it.
    func perform() throws(Problem) -> Addition.Outcome {
        do {
            return try request.perform(for: self, .silent)
        } catch let refusal as Addition.Refusal {
            throw refusal.cause.map(ConnectionTest.problem) ?? Problem(code: .invalid, refusal.text)
        } catch { return try Problem.ifFailing { throw failedTest ?? error } }
    }
}

extension ConnectionForm: AdditionCaller {
    var isInteractive: Bool { false }
    func chooseAnonymised() -> String? { nil }
    func chooseMeaning(ofStatus status: String, suggestion: String?) -> String? { nil }
    func confirms(_ question: String, suggestion: Bool) -> Bool { suggestion }
    func installation(_ settings: Settings?) -> Installation { .serve }
    func isInstalled(_ configuration: Configuration) -> Bool { true }
    /// The reload that follows finds that out.
    func startProblem(of configuration: Configuration) -> String? { nil }
    func checkTestAddress(for kind: KindName) {}
    func instructions(forTopic topic: String) -> String { "" }

    func readSecret(_ kind: Addition.SecretKind, title: String) throws -> String {
        guard let value = secrets[kind]?.first else { throw Problem(code: .missing, "\(title) is missing too") }
        secrets[kind]?.removeFirst()
        return value
    }

    func passesTest(_ name: String, of kind: KindName, in configuration: Configuration) -> Bool {
        do { try ConnectionTest.run(destination: name, configuration) } catch { failedTest = error }
        return failedTest == nil
    }
}
