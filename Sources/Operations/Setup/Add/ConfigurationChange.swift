// A change that `rfmd add` is preparing: the edited text of the configuration file, and the secrets that go with it.
// The file stays as it is until `commit`.
import Config
import Disk
import Folders
import Glibc
import LocalLog
import Model
import Processes
import Settings
import TextIO
import Worker

final class ConfigurationChange {
    /// A key of the configuration whose value is kept in a file of its own.
    struct Secret {
        var path: YAMLEditor.Path
        /// The file's name after the configuration's stem and a dash.
        var fileName: String
        /// What to ask for, such as "the API key".
        var title: String
        var kind = Addition.SecretKind.key
        /// The value to use if the secret is neither stored nor given. Without one, the user is asked.
        var generated: String?
        /// Whether to ask for the secret even if one is stored.
        var isRenewed = false
    }

    /// The edited configuration, the name of the source or the destination, and what the user must do at the vendor.
    typealias Result = (configuration: Configuration, name: String, instructions: String)

    let request: Addition
    let caller: any AdditionCaller
    let reporter: Reporter
    private let locked: LockedConfiguration
    /// The inputs that the file lists. Unlike those in `settings`, they do not include a default.
    let inputs: [InputSettings]
    /// Sentences for the user, which are printed once the change is made.
    var notes: [String] = []
    private var newSecrets: [(secret: Secret, value: String)] = []
    private(set) var secretFiles = SecretFiles()
    /// The keys that named a missing file before this change.
    private(set) var lostSecrets: [YAMLEditor.Path] = []

    var editor: YAMLEditor {
        get { locked.editor }
        set { locked.editor = newValue }
    }

    var before: Configuration { locked.before }
    private var path: String { locked.path }
    var isForSource: Bool { request.destination == nil }
    var kind: String { request.kind }
    var name: String { request.name ?? kind }
    var settings: Settings { before.settings }
    var changesText: Bool { locked.isChanged }
    var hasRun: Bool { before.localLog()?.exists == true || caller.isInstalled(before) }
    var statePaths: StatePaths? { isForUnits ? nil : StatePaths(folder: location.folder, name: location.name) }
    private var isForUnits: Bool { caller.installation(settings) == .units }
    private var location: (folder: String, name: String) { NewConfigurationFile.split(path) }

    init(_ request: Addition, _ caller: any AdditionCaller, _ reporter: Reporter) throws {
        (self.request, self.caller, self.reporter) = (request, caller, reporter)
        locked = try LockedConfiguration(request.configPath)
        inputs = locked.editor.count(at: ["inputs"]) == 0 ? [] : locked.before.settings.inputs
    }

    // MARK: Editing

    /// The path of the input with this topic. A new one is the last.
    func entry(ofInput topic: String) -> YAMLEditor.Path {
        ["inputs", String(inputs.firstIndex { $0.topic.value == topic } ?? inputs.count)]
    }

    func hasPrefix(_ topic: String) -> Bool { editor.scalar(at: entry(ofInput: topic) + ["prefix"])?.isEmpty == false }

    /// Sets a key that the file does not have yet. Returns whether it did.
    @discardableResult func setDefault(_ path: YAMLEditor.Path, to value: String) -> Bool {
        if editor.count(at: path) > 0 { return false }
        editor.set(path, to: value)
        return true
    }

    /// Declares the attributes and dimensions that the file lacks, as far as it has room for them.
    func declare(_ wanted: PortraitSchema) {
        let attributes = wanted.attributes.filter {
            settings.schema.field(ofAttribute: $0.name) == nil
                && setDefault(["attributes", $0.name], to: $0.type.rawValue)
        }
        let dimensions = wanted.dimensions.filter { !settings.schema.dimensions.contains($0) }
            .prefix(Limits.dimensions - settings.schema.dimensions.count)
        for name in dimensions { editor.append(name, to: ["dimensions"]) }
        let names = attributes.map(\.name) + dimensions
        if names.isEmpty { return }
        let advice = " If you have already imported your history, import it again to fill this in."
        notes.append("rfmd now collects \(names.joined(separator: ", ")).\(request.asksForPull ? "" : advice)")
    }

    /// Applies --set to the new or repeated entry, to its route or its pull, or to the top level.
    func applySettings(to entry: YAMLEditor.Path, route: YAMLEditor.Path? = nil, pull: YAMLEditor.Path? = nil) throws {
        let parents: [String: YAMLEditor.Path?] = ["top": [], "route": route, "pull": pull]
        for setting in request.assignments {
            guard let match = setting.wholeMatch(of: /([\w\/-]+(?:\.[\w\/-]+)*)=(.*)/.dotMatchesNewlines()),
                YAMLEditor.isValue(String(match.2))
            else {
                throw Addition.Refusal(
                    text:
                        "--set expects KEY=VALUE with one line of YAML, such as prefix=de- or 'events=[tier, warnings]'"
                )
            }
            let (keys, value) = (match.1.split(separator: ".").map(String.init), String(match.2))
            let isSecret =
                ["url", "secret", "secrets", "key", "site_id"].contains(keys[keys.count - 1]) || keys[0] == "headers"
            // The keys of a body are the API's, and a link in its text can look like a URL with a password.
            if keys[0] != "body", isSecret && !value.contains(/^\[? *\{ *(file|credential):/) || Self.hasPassword(value)
            {
                throw Addition.Refusal(text: "--set \(match.1) would put a secret into the file: see 'rfmd add --help'")
            }
            // An input has its own `overlap` and `zone`.
            let isPullKey = ["every", "reread", "certificates", "timeout"].contains(keys[0])
            if isPullKey && (request.isSQL || request.isWooCommerce) {
                throw Addition.Refusal(text: "'\(match.1)' is a setting of the pull: write --set pull.\(match.1)=VALUE")
            }
            // The entries that the command works on must stay where they are.
            let replacesEntries = match.1.contains(
                /^(top|route|pull(\.topic|\.kind)?|top\.receive|top\.(inputs|pull|destinations|receive\.routes)\b.*)$/)
            guard let parent = parents[keys[0], default: entry], !replacesEntries else {
                throw Addition.Refusal(
                    text:
                        "--set \(match.1): expected a key of this entry, of its route or pull, or outside the lists of entries"
                )
            }
            editor.set(parent + keys.dropFirst(parent == entry ? 0 : 1), to: value)
        }
    }

    static func hasPassword(_ url: String) -> Bool { url.contains(/:\/\/[^\/@]*:[^\/]*@|[?&]\w*password=/) }

    /// Other users can see a command line. Some URLs are secrets even without a password, such as a chat's.
    func requireURLWithoutSecret(isAlwaysSecret: Bool = false) throws {
        guard let url = request.url, isAlwaysSecret || Self.hasPassword(url) || request.givenSecrets.contains(.url)
        else { return }
        throw Addition.Refusal(text: "this URL is a secret, so use only --url-file, or enter it when asked")
    }

    // MARK: Checking

    /// Loads the edited text. Only a source needs the brokers, and so their credentials.
    func load() throws -> Configuration {
        try locked.checkMount()
        do throws(SettingsProblems) {
            return try Configuration.load(
                text: editor.bytes, file: request.configPath, origin: .operatorFile,
                secrets: isForSource ? .all : .available)
        } catch { throw refusal("the file would have these problems:\n\(error.text)") }
    }

    /// Loads the edited text, and refuses a change that the shop's state rules out, such as another currency.
    func validate() throws -> Configuration {
        let next = try load()
        // Only --set can make such a change.
        guard !request.assignments.isEmpty, hasRun else { return next }
        var problem =
            next.changesBeyondRestart(after: before).first
            ?? VersionCompatibility.problem(of: next.compiled, after: before.compiled)
        if problem == nil, !next.keysRequiringRestart(after: before, canAddInputs: true).isEmpty {
            problem = caller.startProblem(of: next)
        }
        guard let problem else { return next }
        throw refusal("neither a reload nor a restart could apply the result:\n\(problem)")
    }

    private func refusal(_ reason: String) -> Addition.Refusal {
        Addition.Refusal(text: "nothing was changed, because \(reason)", code: ExitCode.configuration)
    }

    // MARK: Secrets

    func file(of secret: Secret) -> String {
        "\(StatePaths.stem(folder: location.folder, name: location.name))-\(secret.fileName)"
    }

    private func reference(to secret: Secret) -> String {
        settings.hasMovableFolder ? NewConfigurationFile.split(file(of: secret)).name : file(of: secret)
    }

    /// Only a URL may be given on the command line itself.
    private func plainValue(of secret: Secret) -> String? {
        secret.kind == .url ? request.url : nil
    }

    func isGiven(_ secret: Secret) -> Bool {
        secret.isRenewed || request.givenSecrets.contains(secret.kind) || plainValue(of: secret) != nil
    }

    /// False if the user keeps this secret elsewhere, such as in a credential.
    func usesOwnFile(_ secret: Secret) -> Bool {
        editor.scalar(at: secret.path + ["0", "file"])?.replacing("$$", with: "$") == reference(to: secret)
    }

    /// Whether the secret is neither stored nor given, so that it must be generated or asked for.
    func lacks(_ secret: Secret) -> Bool {
        !isGiven(secret) && usesOwnFile(secret) && access(file(of: secret), F_OK) != 0
    }

    /// Whether the key names a file beside the configuration that is missing, as after a restore.
    private func isLost(_ secret: Secret) -> Bool {
        guard settings.hasMovableFolder, editor.count(at: secret.path) == 1,
            let name = editor.scalar(at: secret.path + ["0", "file"]), !name.contains(/[\/$]/)
        else { return false }
        return access(location.folder + name, F_OK) != 0 && errno == ENOENT
    }

    /// Makes the key name the secret's file, unless it has a value and the user has given no new one.
    func refer(to secret: Secret) throws {
        let (count, file) = (editor.count(at: secret.path), YAMLText.word(reference(to: secret)))
        if isLost(secret) { lostSecrets.append(secret.path) }
        if count > 0 && !isGiven(secret) && !isLost(secret) || count == 1 && usesOwnFile(secret) { return }
        if count == 0 && locked.original.contains(reference(to: secret).utf8) {
            throw Addition.Refusal(text: "another entry keeps its secret in \(file): choose another --name")
        }
        editor.set(secret.path, to: secret.path.last == "secrets" ? "[{ file: \(file) }]" : "{ file: \(file) }")
    }

    /// Reads, generates or asks for the secret, if it needs a new value. Returns the secret if it was generated.
    func obtain(_ secret: Secret) throws -> String? {
        guard isGiven(secret) || lacks(secret) else { return nil }
        var generated = isGiven(secret) ? nil : secret.generated
        // The other side still has the former secret, and would not accept a new one.
        if generated != nil && lostSecrets.contains(secret.path) {
            let question = "Do you still have \(secret.title)? A new one must also be entered at the other end."
            if caller.confirms(question, suggestion: true) { generated = nil }
        }
        let value = try generated ?? plainValue(of: secret) ?? caller.readSecret(secret.kind, title: secret.title)
        newSecrets.append((secret, value))
        return generated
    }

    /// Returns the edited configuration with the new secrets in place of their files, so that they can be tried unsaved.
    /// Throws if `entry` then has problems.
    @discardableResult func tryNewSecrets(
        of entry: String, problems: (Configuration) -> [Configuration.DestinationProblem]
    ) throws -> Configuration {
        var edited = editor
        for (secret, value) in newSecrets { edited.set(secret.path, to: YAMLText.quoted(value)) }
        // The problems of this text are not shown, because they could quote a secret.
        guard newSecrets.allSatisfy({ $0.value.utf8.count < Limits.secretBytes }),
            let trial = try? Configuration.load(
                text: edited.bytes, file: request.configPath, origin: .operatorFile, usesTopics: false)
        else { throw TextFailure(text: "nothing was changed: a secret must be one short line of plain text") }
        let own = problems(trial).filter { !$0.isUnavailable && $0.problem.key.hasPrefix(entry) }.map(\.problem)
        if own.isEmpty { return trial }
        throw refusal("of \(own.map { "\($0.key): \($0.message)" }.joined(separator: "\n"))")
    }

    // MARK: Saving

    func saveSecrets() throws(TextFailure) {
        for (secret, value) in exchange(&newSecrets, with: []) {
            let file = file(of: secret)
            try secretFiles.write(value, to: file)
            // Root owns the configuration of the separate units, each of which reads its secrets as its own user.
            if isForUnits, let user = getpwnam(secret.path.first == "receive" ? "rfmd-receive" : "rfmd") {
                lchown(file, user.pointee.pw_uid, user.pointee.pw_gid)
            } else {
                for owned in [path, settings.data?.value].compactMap(\.self) { FileOwner.handOver(file, in: owned) }
            }
        }
    }

    /// Saves the secrets first, so that the file never names one that is missing.
    func commit() throws { try locked.save(after: saveSecrets) }
}
