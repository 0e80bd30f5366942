// Says who wrote a YAML text, which decides whether it can reach this machine (decision 0064). Every node carries its
// origin, and every function that reads a variable, a file or a credential for a node requires that origin.
import Model

package enum TextOrigin: Sendable {
    /// The operator's own text, which may refer to environment variables, files and credentials.
    case operatorFile
    /// A configuration in the body of a request. It has the syntax of the operator's file, but can refer to nothing.
    case request
    /// A format file, a preset or an edit. It can refer to nothing either, and a dollar sign is an ordinary character.
    /// Format files are meant to be shared, and their author cannot know this machine's variables.
    case verbatim

    /// Throws unless the text may read `subject`. The error does not depend on whether `subject` exists.
    func requireAccess(to subject: String) throws(TextFailure) {
        if self == .operatorFile { return }
        throw TextFailure(
            text: "only the operator's file can read \(subject): write the value itself, "
                + "or give the file to 'rfmd whatif', 'rfmd fit' or 'rfmd backtest'")
    }

    /// Returns whether the loader skips a key such as `playbooks[0].with`.
    ///
    /// People post their whole file to preview its rules. These keys often name variables and files, and no preview
    /// depends on them. The list only spares such a request an error: it is `requireAccess` that protects the machine.
    func ignores(_ key: String) -> Bool {
        self == .request && Self.keysWithoutEffectOnPreviews.contains(key.replacing(/\[\d+\]/, with: ""))
    }

    private static let keysWithoutEffectOnPreviews: Set<String> = [
        "instance", "data", "kafka", "schema_registry", "http", "log", "inputs", "workers", "partitions", "emit_from",
        "deliver", "outputs.prefix", "pull", "heartbeat",
        "receive", "backup", "snapshots.folder", "outputs.topics", "cockpit.listen", "cockpit.names", "cockpit.socket",
        "cockpit.folder", "cockpit.customer_link", "cockpit.history", "cockpit.lists", "cockpit.report",
        "destinations.certificates", "destinations.body", "destinations.test_to", "playbooks.with",
        "playbooks.arms.with",
    ]
}
