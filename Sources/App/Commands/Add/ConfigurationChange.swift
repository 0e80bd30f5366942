// A change that `rfmd add` is preparing: the edited text of the configuration file, and the secrets that go with it.
// The file stays as it is until `commit`.
import Config
import Daemon
import Disk
import Glibc
import Model
import Options
import Settings
import TextIO

struct ConfigurationChange {
    /// A key of the configuration whose value is kept in a file of its own.
    struct SecretKey {
        var path: YAMLEditor.Path
        /// The file's name after the configuration's stem and a dash.
        var fileName: String
        /// What to ask for, such as "the API key".
        var title: String
        /// The option that names a file to read it from.
        var option = "secret-file"
        /// Set if the shop may choose the secret.
        var generate: (() -> String)?
    }

    let invocation: Invocation
    let before: Configuration
    var editor: YAMLEditor
    /// Sentences for the user, which are printed once the change is made.
    var notes: [String] = []
    /// The file's absolute path, without symbolic links.
    private let path: String
    private let original: [UInt8]
    private var newSecrets: [(key: SecretKey, value: String)] = []

    var settings: Settings { before.settings }
    var changesText: Bool { editor.bytes != original }
    var statePaths: StatePaths? { StatePaths(folder: location.folder, name: location.name) }
    private var location: (folder: String, name: String) { NewConfigurationFile.split(path) }
    private var isForSource: Bool { invocation.operands[0] == "source" }

    init(_ invocation: Invocation) throws {
        try invocation.requireConfigurationFile()
        (self.invocation, path) = (invocation, resolvedPath(invocation.configPath) ?? invocation.configPath)
        // Two commands must not start from the same text. The lock ends with the process.
        flock(open(NewConfigurationFile.split(path).folder, O_RDONLY | O_CLOEXEC), LOCK_EX)
        original = try SettingsLoader.contents(of: invocation.configPath)
        before = try Configuration.load(
            text: original, file: invocation.configPath, origin: .operatorFile, isForKafka: false)
        editor = YAMLEditor(original)
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG, [0, status.st_uid].contains(geteuid())
        else { throw invocation.failure("\(path) must be a regular file, and only its owner or root may change it") }
    }

    // MARK: Editing

    /// Sets a key that the file does not have yet. Returns whether it did.
    @discardableResult mutating func setDefault(_ path: YAMLEditor.Path, to value: String) -> Bool {
        if editor.count(at: path) > 0 { return false }
        editor.set(path, to: value)
        return true
    }

    /// Declares the attributes and dimensions that the file lacks.
    mutating func declare(_ wanted: PortraitSchema) {
        let attributes = wanted.attributes.filter {
            settings.schema.field(ofAttribute: $0.name) == nil
                && setDefault(["attributes", $0.name], to: $0.type.rawValue)
        }
        let dimensions = wanted.dimensions.filter { !settings.schema.dimensions.contains($0) }
        for name in dimensions { editor.append(name, to: ["dimensions"]) }
        let names = attributes.map(\.name) + dimensions
        if names.isEmpty { return }
        notes.append(
            "rfmd now collects \(names.joined(separator: ", ")). If you have already imported your history, import it "
                + "again to fill this in.")
    }

    /// Applies --set to the new or repeated entry, to its route, or to the top level.
    mutating func applySettings(to entry: YAMLEditor.Path, route: YAMLEditor.Path? = nil) throws {
        for setting in invocation.all("set") {
            guard let match = setting.wholeMatch(of: /([\w\/-]+(?:\.[\w\/-]+)*)=(.*)/.dotMatchesNewlines()),
                YAMLEditor.isValue(String(match.2))
            else {
                throw invocation.usageError(
                    "--set expects KEY=VALUE with one line of YAML, such as prefix=de- or 'events=[tier, warnings]'")
            }
            let (keys, value) = (match.1.split(separator: ".").map(String.init), String(match.2))
            let isSecret = ["url", "secret", "secrets", "key", "site_id"].contains(keys[keys.count - 1])
            if isSecret && !value.contains(/^\[? *\{ *(file|credential):/) || Self.hasPassword(value) {
                throw invocation.usageError("--set \(match.1) would put a secret into the file: see 'rfmd add --help'")
            }
            // The entries that the command works on must stay where they are.
            let replacesEntries = match.1.contains(
                /^(top|route|top\.receive|top\.(inputs|destinations|receive\.routes)\b.*)$/)
            guard let parent = keys[0] == "top" ? [] : keys[0] == "route" ? route : entry, !replacesEntries else {
                throw invocation.usageError(
                    "--set \(match.1): expected a key of this entry, of its route, or outside the lists of entries")
            }
            editor.set(parent + keys.dropFirst(parent == entry ? 0 : 1), to: value)
        }
    }

    static func hasPassword(_ url: String) -> Bool { url.contains(/:\/\/[^\/@]*:[^\/]*@|[?&]\w*password=/) }

    /// Validates the edited text. Only a source needs the brokers, and so their credentials.
    func load() throws -> Configuration {
        do throws(SettingsProblems) {
            return try Configuration.load(
                text: editor.bytes, file: invocation.configPath, origin: .operatorFile,
                secrets: isForSource ? .all : .available)
        } catch {
            throw invocation.failure(
                "nothing was changed, because the file would have these problems:\n\(error.text)",
                code: ExitCode.configuration)
        }
    }

    // MARK: Secrets

    func file(of key: SecretKey) -> String {
        "\(StatePaths.stem(folder: location.folder, name: location.name))-\(key.fileName)"
    }

    /// With a data folder, the path is relative, so that the shop can be moved as a whole.
    private func reference(to key: SecretKey) -> String {
        settings.data == nil ? file(of: key) : NewConfigurationFile.split(file(of: key)).name
    }

    /// Makes the key name its file, unless it has a value and the user has given no new secret.
    mutating func refer(to key: SecretKey, isGiven: Bool) {
        if editor.count(at: key.path) > 0 && (!isGiven || usesOwnFile(key) && editor.count(at: key.path) == 1) {
            return
        }
        let value = "{ file: \(YAMLText.word(reference(to: key))) }"
        editor.set(key.path, to: key.path.last == "secrets" ? "[\(value)]" : value)
    }

    /// False if the user keeps this secret elsewhere, such as in a credential.
    func usesOwnFile(_ key: SecretKey) -> Bool {
        editor.scalar(at: key.path + ["0", "file"])?.replacing("$$", with: "$") == reference(to: key)
    }

    /// Whether the secret is neither stored nor given, so that it must be generated or asked for.
    func lacks(_ key: SecretKey) -> Bool {
        invocation.value(key.option) == nil && usesOwnFile(key) && access(file(of: key), F_OK) != 0
    }

    /// Reads, generates or asks for the secret, if it needs a new value. Returns the secret if it was generated.
    @discardableResult mutating func obtain(_ key: SecretKey) throws -> String? {
        let source = invocation.value(key.option)
        if source == nil && !lacks(key) { return nil }
        if source == nil, let secret = key.generate?() {
            use(secret, for: key)
            return secret
        }
        let text: String?
        if let source, source != "-" {
            // The message omits the path, in case the user has passed the secret itself.
            guard let bytes = try? SettingsLoader.contents(of: source) else {
                throw invocation.failure("--\(key.option): cannot read the file: \(String(cString: strerror(errno)))")
            }
            text = String(decoding: bytes, as: UTF8.self)
        } else if source == "-" && isatty(STDIN_FILENO) != 1 {
            text = readLine()
        } else {
            text = Prompt()?.askInSecret("Enter \(key.title):")
        }
        guard let text, !text.isEmpty else {
            throw invocation.usageError(
                "nothing was added, because \(key.title) is missing. Put it into a file, and repeat the command with "
                    + "--\(key.option) FILE, or with --\(key.option) - to read it from standard input")
        }
        use(text.last?.isNewline == true ? String(text.dropLast()) : text, for: key)
        return nil
    }

    mutating func use(_ secret: String, for key: SecretKey) { newSecrets.append((key, secret)) }

    /// The edited configuration with the new secrets in place of their files, so that they can be tried unsaved.
    func withNewSecrets() throws -> Configuration {
        var trial = editor
        for (key, value) in newSecrets { trial.set(key.path, to: YAMLText.quoted(value)) }
        // The problems of this text are not shown, because they could quote a secret.
        guard newSecrets.allSatisfy({ $0.value.utf8.count < Limits.secretBytes }),
            let configuration = try? Configuration.load(
                text: trial.bytes, file: invocation.configPath, origin: .operatorFile, isForKafka: false)
        else { throw invocation.failure("nothing was changed: a secret must be one short line of plain text") }
        return configuration
    }

    /// Ends the command if a secret or a route has problems.
    func require(noneOf problems: [Configuration.DestinationProblem], below entry: String) throws {
        let own = problems.filter { !$0.isUnavailable && $0.problem.key.hasPrefix(entry) }.map(\.problem)
        if own.isEmpty { return }
        let reasons = own.map { "\($0.key): \($0.message)" }.joined(separator: "\n")
        throw invocation.failure("nothing was changed: \(reasons)", code: ExitCode.configuration)
    }

    // MARK: Saving

    mutating func saveSecrets() throws(TextFailure) {
        for (key, value) in exchange(&newSecrets, with: []) {
            let file = file(of: key)
            let temporary = "\(file).\(UInt64.random(in: 0...UInt64.max)).tmp"
            if let reason = FileReplacement.write(Array("\(value)\n".utf8), to: file, via: temporary, mode: 0o600) {
                throw TextFailure(text: "cannot write '\(file)': \(reason)")
            }
            // Root owns the configuration of the separate units, each of which reads its secrets as its own user.
            if invocation.installation(settings) == .units, let user = getpwnam(isForSource ? "rfmd-receive" : "rfmd") {
                lchown(file, user.pointee.pw_uid, user.pointee.pw_gid)
            } else {
                for owned in [path, settings.data?.value].compactMap(\.self) { FileOwner.handOver(file, in: owned) }
            }
        }
    }

    /// Saves the secrets first, so that the file never names one that is missing.
    mutating func commit() throws {
        guard try SettingsLoader.contents(of: path) == original else {
            throw invocation.failure("\(path) was edited meanwhile, so nothing was added: repeat the command")
        }
        try saveSecrets()
        if changesText { try AtomicFile(path).write { $0.buffer.append(contentsOf: editor.bytes) } }
    }
}
