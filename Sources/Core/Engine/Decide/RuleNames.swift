// The names of the configured warnings, tags, ladders and rungs. A ladder is a customer segmentation, and its rungs are
// the segments. The names are stored as bytes at fixed addresses, and the engine copies them from there into output
// events.
import Rules

/// Owns the names in manually managed memory, which avoids reference counting. The buffers are valid for the lifetime
/// of this object.
final class RuleNames {
    typealias Names = UnsafeBufferPointer<UnsafeRawBufferPointer>

    let ladders: Names
    /// The rung names of each ladder.
    private let rungs: UnsafeMutableBufferPointer<Names>
    let warnings: Names
    let severities: Names
    let tags: Names

    init(_ rules: Ruleset) {
        ladders = RuleNames.copyNames(rules.ladders.map(\.source.name))
        rungs = .allocate(capacity: rules.ladders.count)
        _ = rungs.initialize(from: rules.ladders.map { RuleNames.copyNames($0.source.rungs.map(\.name)) })
        warnings = RuleNames.copyNames(rules.warnings.map(\.source.name))
        severities = RuleNames.copyNames(rules.warnings.map(\.source.severity.rawValue))
        tags = RuleNames.copyNames(rules.tags.map(\.source.name))
    }

    private static func copyNames(_ strings: [String]) -> Names {
        let names = UnsafeMutableBufferPointer<UnsafeRawBufferPointer>.allocate(capacity: strings.count)
        _ = names.initialize(
            from: strings.map { string in
                let copy = UnsafeMutableRawBufferPointer.allocate(byteCount: string.utf8.count, alignment: 1)
                copy.copyBytes(from: string.utf8)
                return UnsafeRawBufferPointer(copy)
            })
        return Names(names)
    }

    func rung(_ rung: Int, of ladder: Int) -> UnsafeRawBufferPointer {
        let names = rungs[ladder]
        precondition(rung < names.count, "the rung index is out of range for its ladder")
        return names[rung]
    }

    deinit {
        for names in [ladders, warnings, severities, tags] + rungs {
            for name in names { name.deallocate() }
            names.deallocate()
        }
        rungs.deallocate()
    }
}
