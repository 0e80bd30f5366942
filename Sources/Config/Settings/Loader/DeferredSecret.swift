// A secret of a destination or of a webhook route. Loading the configuration neither reads the secret nor expands its
// environment variables. Only the process that uses it, `rfmd deliver` or `rfmd receive`, therefore needs access.
import Glibc
import Model

package struct DeferredSecret: Sendable {
    package struct Failure: Error {
        package var message: String
        /// Whether this process merely lacks access to the secret. `rfmd deliver` may still be able to read it when it
        /// runs as a service.
        package var isUnavailable = false
    }

    private enum Source: String { case string, file, credential }

    private let source: Source
    /// The secret, file path or credential name as written, before environment variables are expanded.
    private let written: String
    private let origin: TextOrigin
    package let location: FileLocation
    package let key: String

    init?(_ node: YAMLNode, key: String, _ problems: Problems) {
        (location, origin, self.key) = (node.location, node.origin, key)
        problems.loaded.secrets.insert(node.location)
        var found: [(source: Source, node: YAMLNode)] = [(.string, node)]
        if case .mapping = node.content {
            var section = Section(node.withoutStraySecrets(path: key, problems), path: key, problems: problems)
            found = [Source.file, .credential].compactMap { source in section.node(source.rawValue).map { (source, $0) }
            }
            section.finish()
        }
        guard found.count == 1, case .scalar(let text, _) = found[0].node.content, !text.isEmpty else {
            problems.add(node.location, key, "expected either a string, { file: PATH } or { credential: NAME }")
            return nil
        }
        if found[0].source != .string && SecretMask.resemblesSecret(text) {
            problems.add(
                found[0].node.location, key,
                "expected the name of a \(found[0].source.rawValue) that holds the value, not the value itself")
            return nil
        }
        (source, written) = (found[0].source, text)
    }

    /// The name of the credential, if the secret is one.
    package var credential: Located<String>? { source == .credential ? Located(written, location: location) : nil }

    /// Returns the secret, stripped of any byte order mark and surrounding whitespace. A relative path starts at
    /// `folder`, which ends with a slash, or else at the working directory.
    package func read(in folder: String = "") throws(Failure) -> String {
        do throws(TextFailure) { try origin.requireAccess(to: "a secret") } catch { throw Failure(message: error.text) }
        var text = try expanded()
        if source == .file && !text.hasPrefix("/") { text = folder + text }
        if source != .string {
            let path = source == .file ? text : SecretFile.credentialsDirectory.map { "\($0)/\(text)" }
            do throws(TextFailure) {
                text =
                    source == .file
                    ? try SecretFile.read(text, for: origin) : try SecretFile.credential(text, for: origin)
            } catch {
                throw Failure(message: error.text, isUnavailable: path.map { access($0, R_OK) != 0 } ?? true)
            }
        }
        let scalars = text.withoutPadding.unicodeScalars
        if scalars.isEmpty { throw Failure(message: "is empty") }
        if scalars.contains(where: { [.control, .format].contains($0.properties.generalCategory) }) {
            throw Failure(
                message: "contains a line break or another control character: it must be one line of plain text")
        }
        return String(scalars)
    }

    private func expanded() throws(Failure) -> String {
        let text = written
        do throws(TextFailure) { return try Environment.expand(text, from: origin) } catch {
            // The original message quotes the text after a dollar sign, which may be part of the secret. So show that
            // message only for a path, a credential name or a value that is a single variable.
            let isSafe = source != .string || text.wholeMatch(of: /\$[A-Z_]+|\$\{\w+(:?\?[^}]*)?\}/) != nil
            throw Failure(
                message: isSafe
                    ? error.text
                    : "refers to an environment variable that is not set; write '$$' for a literal dollar sign",
                isUnavailable: true)
        }
    }
}
