// Derives the rules in force from the configuration file and the published edits. The result depends on no shard and
// on no earlier result, so all processes agree. A revision that a shard would have to refuse is left out.
import Codec
import Model
import Rules
import Synchronization

package final class EditableRules: Sendable {
    package struct Outcome: Sendable {
        /// The edited rules, without a fit.
        package var compiled: VersionCompatibility.CompiledVersion
        /// The edits from which they were made.
        package var edits: [Edit]
        /// The reason for each revision that is left out, by number.
        package var skipped: [Int: Objection] = [:]
        /// The latest edit that has not been undone, and the rules without it.
        var lastEdit: (revision: Int, without: VersionCompatibility.CompiledVersion)?
    }

    private let file: VersionCompatibility.CompiledVersion
    private let apply: @Sendable ([Edit]) -> Version
    private let cache = Mutex<(log: EditLog, fits: [FitRecord], outcome: Outcome)?>(nil)

    /// `apply` returns the file's version with the edits. It must be pure, and use only topics that exist.
    package init(file: VersionCompatibility.CompiledVersion, apply: @escaping @Sendable ([Edit]) -> Version) {
        (self.file, self.apply) = (file, apply)
    }

    package func inForce(_ published: PublishedState) -> Outcome {
        cache.withLock { cache in
            if let cache, cache.log == published.edits, cache.fits == published.fits.records { return cache.outcome }
            var outcome = resolve(published)
            if published.edits.unreadable.last == published.edits.head {
                outcome.skipped[published.edits.head] = Objection("it is damaged, or was written by a later release")
            }
            cache = (published.edits, published.fits.records, outcome)
            return outcome
        }
    }

    /// Goes back to the last revision with usable rules, and adds each later one that keeps them usable.
    private func resolve(_ published: PublishedState) -> Outcome {
        let revisions = published.edits.revisions
        var (kept, skipped) = (revisions, [Int: Objection]())
        var usable = try? compile(kept, published.fits)
        while usable == nil, kept.popLast() != nil { usable = try? compile(kept, published.fits) }
        // If nothing is usable, the file itself lacks its fit, which is no reason to drop edits.
        let fits = usable == nil ? nil : published.fits
        var compiled = usable ?? file
        for revision in revisions.dropFirst(kept.count) {
            do {
                compiled = try compile(kept + [revision], fits)
                kept.append(revision)
            } catch { skipped[revision.number] = error }
        }
        var outcome = Outcome(compiled: compiled, edits: kept.latestEdits, skipped: skipped)
        let standing = kept.withoutUndoneEdits
        if let last = standing.lastEdit?.number, let without = try? compile(standing.filter { $0.number != last }, fits)
        {
            outcome.lastEdit = (last, without)
        }
        return outcome
    }

    private func compile(_ revisions: [Revision], _ fits: PublishedFits?) throws(Objection)
        -> VersionCompatibility.CompiledVersion
    {
        var next = file
        if case let edits = revisions.latestEdits, !edits.isEmpty {
            next.version = apply(edits)
            do throws(RulesetProblem) {
                next.rules = try next.version.ruleset()
                // Without the orders that the file's rules read, the edit could not be undone.
                if next.rules.retentionDays < file.rules.retentionDays {
                    next.version.keptWindow = UInt16(file.rules.retentionDays)
                    next.rules = try next.version.ruleset()
                }
            } catch { throw Objection("\(error)") }
        }
        if let objection = VersionCompatibility.objection(to: next, after: file) { throw objection }
        guard let fits, next.rules.needsFit, fits.inForce(for: next) == nil else { return next }
        // Before its first fit, a shop runs the file's rules without one too.
        if file.rules.needsFit && fits.records.isEmpty { return next }
        throw Objection("no published fit has the statistics that it needs: run 'rfmd fit --apply'")
    }
}
