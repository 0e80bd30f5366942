// The key `kafka.token`, which names the file or the command that supplies the token for SASL/OAUTHBEARER.
import Model

package enum TokenSettings: Sendable, Equatable {
    case file(String)
    case command([String])

    /// Reads the token's file. Kubernetes gives a projected token the mode 640.
    package static func read(file path: String) throws(TextFailure) -> String {
        try SecretFile.read(path, for: .operatorFile, isGroupTrusted: true)
    }
}

extension SettingsLoader {
    /// Loading neither reads the file nor runs the command.
    static func token(_ kafka: inout Section) -> Located<TokenSettings>? {
        guard let node = kafka.node("token") else { return nil }
        func refuse(_ location: FileLocation, _ message: String) -> Located<TokenSettings>? {
            kafka.problems.add(location, "kafka.token", message)
            return nil
        }
        let expected = "expected either { file: PATH } or { command: [PROGRAM, ARGUMENT, …] }"
        guard case .mapping = node.content else { return refuse(node.location, expected) }
        guard node.origin == .operatorFile else {
            return refuse(node.location, "only the operator's file can set this")
        }
        var section = Section(node, path: "kafka.token", problems: kafka.problems)
        let (file, command) = (section.nonEmpty("file"), section.node("command"))
        section.finish()
        // Services and commands have different working directories, so a relative path starts at the configuration.
        if let file, command == nil {
            return Located(.file(absolute(file, kafka.problems).value), location: node.location, key: section.path)
        }
        guard let command, file == nil else { return refuse(node.location, expected) }
        let items = if case .sequence(let items) = command.content { items } else { [command] }
        var words = items.compactMap { section.text(of: $0, key: "kafka.token.command") }
        guard let program = words.first, !program.value.isEmpty else { return refuse(command.location, expected) }
        if case .scalar = command.content, program.value.contains(" ") {
            return refuse(
                command.location, "the command runs without a shell, so list its words: [PROGRAM, ARGUMENT, …]")
        }
        if program.value.contains("/") { words[0] = absolute(program, kafka.problems) }
        return Located(.command(words.map(\.value)), location: node.location, key: section.path)
    }
}
