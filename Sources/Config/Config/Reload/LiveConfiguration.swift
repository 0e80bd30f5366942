// Keeps a loaded configuration file together with its edited forms.
import Codec
import Model
import Synchronization
import Worker

package final class LiveConfiguration: Sendable {
    package struct Edited: Sendable {
        package var configuration: Configuration
        /// The rules that the workers run, without their fit.
        package var compiled: VersionCompatibility.CompiledVersion
        /// Why edits are left out. An edit that the file has overridden is no problem.
        package var problems: [String] = []
        package var inForce = 0
        package var overridden: [Edit.Object] = []
    }

    package let file: Configuration
    /// Nil if editing is off.
    package let editing: EditableRules?
    /// The same few lists of edits are asked for every second.
    private let cache = Mutex<[[Edit]: EditedConfiguration]>([:])

    package init(_ file: Configuration) { (self.file, editing) = (file, file.editableRules) }

    package func edited(_ edits: [Edit]) -> EditedConfiguration {
        cache.withLock { cache in
            let result = cache[edits] ?? file.applying(edits)
            if cache.count > 32 { cache = [:] }
            cache[edits] = result
            return result
        }
    }

    package func edited(by published: PublishedState?) -> Edited {
        guard let published, let outcome = editing?.inForce(published) else {
            return Edited(configuration: file, compiled: file.compiled)
        }
        let result = edited(outcome.edits)
        var problems = outcome.skipped.map { "revision \($0): \($1.text)" }
        for case (let object, .unusable(let problem)) in result.states {
            problems.append("\(object.kind) '\(object.name)': \(problem)")
        }
        return Edited(
            configuration: result.configuration, compiled: outcome.compiled, problems: problems.sorted(),
            inForce: result.states.values.count { $0 == .inForce },
            overridden: outcome.edits.filter(file.overrides).map(\.object))
    }
}
