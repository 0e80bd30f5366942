// Changes the configuration of a running `rfmd serve` for an owner. Each change edits the file, and then takes the same
// way as `rfmd reload`, so the services never run with anything but the one accepted configuration.
import Cockpit
import Config
import Daemon
import Delivery
import Folders
import Glibc
import Hosting
import Model
import Processes
import Reporting
import Settings
import Setup
import Synchronization
import TextIO
import Threads
import Topics

final class ServedSettings: ShopSettings {
    private let accepted: @Sendable () -> Configuration
    private let jobs: NightlyJobs
    private let changing = Mutex(())
    private let lastBackup = SlowLookup<Int64?>("last-backup", patience: 1_000)

    /// How long a command may stay silent, in seconds. Each step of `rfmd resume` waits for two minutes.
    private static let patience = 300

    init(accepted: @escaping @Sendable () -> Configuration, _ jobs: NightlyJobs) {
        (self.accepted, self.jobs) = (accepted, jobs)
    }

    func write(to json: JSONWriter) {
        let settings = accepted().settings
        json.objects("connections", Connection.all(in: settings)) { $0.write(to: json) }
        json.objects("kinds", [Connection.wooCommerce] + Connection.ownersKinds.map(\.name)) { kind in
            json.string("kind", kind)
            json.strings("required", Connection.fields(ofNew: kind)?.required.map(\.name) ?? [])
            json.strings("optional", Connection.fields(ofNew: kind)?.optional.map(\.name) ?? [])
        }
        json.number("cap_times", settings.contact.cap.map { Int64($0.times) })
        json.number("cap_seconds", settings.contact.cap.map { $0.period / 1_000 })
        json.number("quiet_from_minutes", settings.contact.quiet.map { Int64($0.start) })
        json.number("quiet_to_minutes", settings.contact.quiet.map { Int64($0.end) })
        json.bool("is_mounted", MountedFile(settings.file) != nil)
        json.bool("makes_backups", settings.backup.folder != nil)
        json.timestamp("last_backup", lastBackup.latest { BackupFolder(settings).newestTime }.value ?? nil)
    }

    func backUp() throws(Problem) -> (path: String, isNew: Bool) {
        let settings = accepted().settings
        let (folder, watch) = (BackupFolder(settings), jobs.backupWatch(settings))
        guard folder.path != nil else { throw Problem(code: .turnedOff, "backup.folder is not set") }
        func requireResponse() throws(Problem) {
            guard let silence = watch.status().problems.first(where: { $0.kind == .backupUnreachable }) else { return }
            throw Problem(code: .failed, silence.text)
        }
        try requireResponse()
        // A call on a hanging share never returns, so only a thread that can be abandoned touches the folder.
        let made = Mailbox<(earlier: String?, newest: String?)>()
        SystemThread.detached("download") { [jobs] in
            let earlier = folder.newest
            _ = jobs.runNow(.backup, settings, options: ["--download"])
            made.put((earlier, folder.newest))
        }
        while true {
            usleep(200_000)
            if let (earlier, newest) = made.take() {
                if let newest { return (newest, newest != earlier) }
                throw Problem(code: .failed, folder.failure.text ?? "the first backup is still being made")
            }
            try requireResponse()
        }
    }

    // MARK: Connections

    func connect(_ kind: String, _ fields: [String: String]) throws(Problem) -> String {
        let outcome = try submit { try ConnectionForm(new: kind, fields, $0) }
        return outcome.newPull.map { "pull:\($0)" } ?? "destination:\(outcome.name)"
    }

    func replaceSecrets(of id: String, _ fields: [String: String]) throws(Problem) {
        _ = try submit { try ConnectionForm(replacing: connection(id, in: $0), fields, $0) }
    }

    private func submit(_ form: (Configuration) throws -> ConnectionForm) throws(Problem) -> Addition.Outcome {
        try change {
            try form($0).perform()
        } revert: {
            try $0.revertSecrets()
        }
    }

    func test(_ id: String) throws(Problem) {
        let configuration = accepted()
        try ConnectionTest.run(ownersConnection(id, in: configuration), configuration)
    }

    func setTestAddress(of id: String, to address: String?) throws(Problem) {
        try change { configuration in
            let connection = try connection(id, in: configuration)
            guard let destination = connection.testedByAddress else {
                throw Problem(code: .invalid, "this connection sends nothing to customers", field: "id")
            }
            if (destination.identifier ?? destination.contact)?.value == "email", address?.contains(/\S@\S/) == false {
                throw Problem(code: .invalid, "expected an email address", field: "test_to")
            }
            try set(connection.path + ["test_to"], to: address.map(YAMLText.quoted), in: configuration)
        }
    }

    /// A shop's input stays, so its orders go on counting.
    func remove(_ id: String) throws(Problem) {
        let (removed, before) = try change { configuration in
            let connection = try ownersConnection(id, in: configuration)
            if case .destination(let destination) = connection.entry {
                try requireUnused(destination.name.value, configuration)
            }
            try edit(configuration) { $0.remove(connection.path) }
            return (connection, configuration)
        }
        deleteSecrets(of: removed, in: before)
        guard case .destination(let destination) = removed.entry else { return }
        // The sender lets go of the queue a moment after the reload. If it does not, the health names the messages.
        for _ in 0..<10 {
            if (try? run(["deliver", "discard", "--orphaned", "--", destination.name.value])) != nil { return }
            usleep(500_000)
        }
    }

    /// Deletes only files that `rfmd add` could have made, and that nothing else names. A later connection of the same
    /// name would otherwise find them.
    private func deleteSecrets(of connection: Connection, in before: Configuration) {
        let (path, now) = (before.settings.file, accepted().settings.files)
        let editor = YAMLEditor(before.settings.files.texts[path] ?? [])
        let stem = StatePaths.stem(folder: "", name: lastComponent(ofPath: path)).dropFirst()
        for key in ["url", "key", "secret", "site_id"] {
            guard let file = editor.scalar(at: connection.path + [key, "file"]),
                lastComponent(ofPath: file).hasPrefix("\(stem)-"), now.texts[path]?.contains(file.utf8) == false
            else { continue }
            unlink(file.hasPrefix("/") ? file : before.secretsFolder + file)
        }
    }

    private func requireUnused(_ destination: String, _ configuration: Configuration) throws {
        let edited = try configuration.withEdits()
        guard let playbook = edited.actionRoutes.first(where: { $0.destination == destination })?.playbook else {
            return
        }
        throw Problem(code: .inUse, edited.playbookLabels[playbook] ?? playbook)
    }

    private func connection(_ id: String, in configuration: Configuration) throws(Problem) -> Connection {
        if let found = Connection.all(in: configuration.settings).first(where: { $0.id == id }) { return found }
        throw Problem(code: .gone, "there is no such connection", field: "id")
    }

    private func ownersConnection(_ id: String, in configuration: Configuration) throws(Problem) -> Connection {
        if case let found = try connection(id, in: configuration), found.isOwners { return found }
        throw Problem(code: .invalid, "only an operator can test or remove this kind", field: "id")
    }

    // MARK: Limits

    func setCap(_ cap: (times: Int, days: Int)?) throws(Problem) {
        try set(["contact", "at_most"], to: cap.map { "{ times: \($0.times), in: \($0.days)d }" })
    }

    func setQuietHours(_ hours: (from: String, to: String)?) throws(Problem) {
        try set(["contact", "quiet"], to: hours.map { YAMLText.quoted("\($0.from)-\($0.to)") })
    }

    private func set(_ path: YAMLEditor.Path, to value: String?) throws(Problem) {
        try change { try set(path, to: value, in: $0) }
    }

    private func set(_ path: YAMLEditor.Path, to value: String?, in configuration: Configuration) throws {
        try edit(configuration) { if let value { $0.set(path, to: value) } else { $0.remove(path) } }
    }

    func resume(acceptsSilence: Bool) throws(Problem) {
        try Problem.ifFailing { try run(["resume", "--yes"] + (acceptsSilence ? ["--silence-is-real"] : [])) }
    }

    // MARK: Applying

    private func edit(_ configuration: Configuration, _ body: (inout YAMLEditor) -> Void) throws {
        let file = try LockedConfiguration(configuration.settings.file)
        body(&file.editor)
        do { _ = try file.load() } catch {
            throw Problem(code: .invalid, error.problems.map(\.message).joined(separator: "; "))
        }
        try file.save()
    }

    /// Runs `save`, which changes the file, and has the services apply it. If they reject it, the file gets its text back,
    /// and `revert` takes back the rest.
    private func change<Value>(_ save: (Configuration) throws -> Value, revert: (Value) throws -> Void = { _ in })
        throws(Problem) -> Value
    {
        var result: Result<Value, any Error>?
        changing.withLock { _ in result = Result { try apply(save, revert) } }
        guard let result else { preconditionFailure("the lock has not run its body") }
        if case .failure(let mounted as MountedFile) = result { throw Problem(code: .fileMounted, mounted.description) }
        return try Problem.ifFailing(result.get)
    }

    private func apply<Value>(_ save: (Configuration) throws -> Value, _ revert: (Value) throws -> Void) throws -> Value
    {
        let configuration = accepted()
        let path = configuration.settings.file
        // A reload would also apply what an operator has only begun.
        guard let text = configuration.settings.files.texts[path], (try? SettingsLoader.contents(of: path)) == text
        else {
            throw Problem(code: .fileChanged, "the configuration file has changes that rfmd has not applied")
        }
        let value = try save(configuration)
        // A reload that does not respond in time may still succeed. If it does not, the health says so.
        if case .rejected(let failure)? = try? ReloadClient.reload(getpid(), name: "daemon", isDaemon: true) {
            try restore(text, at: path)
            try revert(value)
            throw failure
        }
        return value
    }

    private func restore(_ text: [UInt8], at path: String) throws {
        let file = try LockedConfiguration(path)
        file.editor = YAMLEditor(text)
        try file.save()
    }

    private func run(_ words: [String]) throws(TextFailure) {
        let settings = accepted().settings
        let child = try ChildProcess(
            [words[0], "--config=\(settings.file)"] + words.dropFirst(), input: settings.files.encoded)
        let ending = child.waitForExit(patience: Self.patience)
        if !ending.hasSucceeded { throw TextFailure(text: String(ending.output.split(separator: "\n").last ?? "")) }
    }
}
