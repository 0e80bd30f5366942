// Keeps a loaded configuration file together with its latest edited form.
import Codec
import Config
import Synchronization
import Worker

final class LiveConfiguration: Sendable {
    struct Edited: Sendable {
        var configuration: Configuration
        /// The rules that the workers run, without their fit.
        var compiled: VersionCompatibility.CompiledVersion
        /// Why edits are left out. An edit that the file has overridden is no problem.
        var problems: [String] = []
    }

    let file: Configuration
    /// Nil if editing is off.
    let editing: EditableRules?
    private let cache = Mutex<(edits: [Edit], result: EditedConfiguration)?>(nil)

    init(_ file: Configuration) { (self.file, editing) = (file, file.editableRules) }

    func edited(by published: PublishedFits?) -> Edited {
        guard let published, let outcome = editing?.inForce(published) else {
            return Edited(configuration: file, compiled: file.compiled)
        }
        let cached = cache.withLock { $0?.edits == outcome.edits ? $0?.result : nil }
        let result = cached ?? file.applying(outcome.edits)
        cache.withLock { $0 = (outcome.edits, result) }
        var problems = outcome.skipped.map { "revision \($0): \($1)" }
        for case (let object, .unusable(let problem)) in result.states {
            problems.append("\(object.kind) '\(object.name)': \(problem)")
        }
        return Edited(configuration: result.configuration, compiled: outcome.compiled, problems: problems.sorted())
    }
}
