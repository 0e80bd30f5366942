// A compiled playbook. A playbook is an automated campaign that is triggered by a warning, a tag, or a move between the
// rungs (segments) of a ladder (segmentation). Compiling resolves the names in its definition to indexes.
import Model

package final class Playbook: Sendable {
    package enum Trigger: Sendable, Equatable {
        case warning(Int)
        case tag(Int)
        /// Bit n of a mask stands for rung n. An empty mask matches any rung.
        case ladder(Int, from: UInt64, to: UInt64)
        case once(Int64)
    }

    package let source: PlaybookSource
    package let trigger: Trigger
    package let condition: CompiledRule?
    /// The schema index of the `source.favourite` dimension.
    package let favourite: Int?
    /// The schema indexes of the consents that this playbook checks.
    private let consents: [Int]
    private let policy: ContactPolicy

    init(
        _ source: PlaybookSource, condition: CompiledRule?, _ policy: ContactPolicy, _ ladders: [LadderSource],
        _ warnings: [WarningSource], _ tags: [TagSource], _ schema: PortraitSchema
    ) throws(RulesetProblem) {
        func index(of name: String, in names: [String], _ noun: String) throws(RulesetProblem) -> Int {
            if let index = names.firstIndex(of: name) { return index }
            throw .shape("the campaign '\(source.name)' refers to the \(noun) '\(name)', which does not exist")
        }
        guard source.isValid else { throw .shape("the campaign '\(source.name)' has a value that is out of range") }
        switch source.trigger {
        case .warning(let name): trigger = .warning(try index(of: name, in: warnings.map(\.name), "warning"))
        case .tag(let name): trigger = .tag(try index(of: name, in: tags.map(\.name), "tag"))
        case .once(let time): trigger = .once(time)
        case .ladder(let name, let from, let to):
            let ladder = try index(of: name, in: ladders.map(\.name), "ladder")
            func mask(_ rungs: [String]) throws(RulesetProblem) -> UInt64 {
                var mask: UInt64 = 0
                for rung in rungs { mask |= 1 << (try index(of: rung, in: ladders[ladder].rungs.map(\.name), "rung")) }
                return mask
            }
            if from.isEmpty && to.isEmpty {
                throw .shape("the trigger of the campaign '\(source.name)' does not specify a rung")
            }
            trigger = .ladder(ladder, from: try mask(from), to: try mask(to))
        }
        guard let fields = policy.consentFields(named: source.consent, in: schema) else {
            throw .shape("the campaign '\(source.name)' refers to a consent that is not declared")
        }
        consents = fields
        favourite = try source.favourite.map { name throws(RulesetProblem) in
            try index(of: name, in: schema.dimensions, "dimension")
        }
        (self.source, self.condition, self.policy) = (source, condition, policy)
    }

    /// Returns true if a move from the rung `before` to `rung` fires the trigger. `before` need not be a valid rung.
    package func isTriggered(on ladder: Int, from before: UInt8, to rung: Int) -> Bool {
        guard case .ladder(ladder, let from, let to) = trigger else { return false }
        func leaves(_ mask: UInt64, _ old: Int, _ new: Int) -> Bool { mask >> old & 1 == 1 && mask >> new & 1 == 0 }
        return (from == 0 || leaves(from, Int(before), rung)) && (to == 0 || leaves(to, rung, Int(before)))
    }

    package func mayContact(_ customer: EffectConsents) -> Bool {
        policy.mayContact(respecting: consents) { customer[$0] }
    }

    /// Returns the first time at which the customer can enter the playbook, at or after `earliest` and outside the
    /// quiet hours. A customer enters only at a fixed offset into the hour, which is derived from their id. A rebuild
    /// of the state therefore computes the same entry time, even though its clock differs slightly.
    package func entryTime(of customer: UnsafeRawBufferPointer, from earliest: Int64, in zone: ZoneTable) -> Int64 {
        let hour: Int64 = 3_600_000
        let offset =
            Int64(Assignment.bucket(.spread, salt: source.salt, customer: customer)) * hour / Int64(Assignment.buckets)
        var time = CivilTime.floorDivide(earliest - offset + hour - 1, hour) * hour + offset
        while policy.quiet?.contain(time, in: zone) == true { time += hour }
        return time
    }
}
