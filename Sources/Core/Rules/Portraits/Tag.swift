// A tag is a named rule that labels customers. The engine emits an event when the rule becomes true or false for a
// customer.

package struct TagSource: Sendable, Equatable {
    package var name: String
    package var rule: String

    package init(name: String, rule: String) { (self.name, self.rule) = (name, rule) }
}

package struct Tag: Sendable {
    package let source: TagSource
    package let compiled: CompiledRule
    /// Bit n is set if the rule refers to the nth ladder, directly or through a warning or a tag.
    let namedLadders: UInt8
    /// True if a customer can enter the tag by not ordering.
    package let readsSilence: Bool

    init(_ source: TagSource, _ compiled: CompiledRule, after warnings: [Warning], _ tags: [Tag]) {
        let reads = compiled.reads
        var ladders = reads.ladders
        for index in warnings.indices where reads.warnings >> index & 1 == 1 {
            ladders |= warnings[index].compiled.reads.ladders
        }
        for index in tags.indices where reads.tags >> index & 1 == 1 { ladders |= tags[index].namedLadders }
        (self.source, self.compiled, namedLadders) = (source, compiled, ladders)
        let features = compiled.nodes.filter { $0.kind == .feature && $0.feature != .sinceAction }.map(\.feature)
        readsSilence =
            features.contains { [.growing, .windowed, .daily].contains($0.descriptor.timeBehaviour) }
            || compiled.windows != 0 || reads.orderedSince || ladders != 0 || reads.warnings != 0
            || tags.indices.contains { reads.tags >> $0 & 1 == 1 && tags[$0].readsSilence }
    }
}

/// A tag's compiled rule in raw memory, for fast evaluation. It is valid for the lifetime of the `CompiledRule`.
package struct TagCode: BitwiseCopyable, @unchecked Sendable {
    package let rule: RuleCode
    /// Bit n is set if the rule refers to the nth ladder (segmentation).
    package let namedLadders: UInt8
}

extension Tag {
    /// The actions whose `since(…)` the rule compares with `since_order`, as a rule for abandoned carts may.
    package var actionsComparedWithOrders: [Int] {
        compiled.nodes.filter { $0.kind == .compareExact }.compactMap { node in
            let sides = [node.left, node.right].map { compiled.nodes[Int($0)] }.filter { $0.kind == .feature }
            guard sides.contains(where: { $0.feature == .sinceOrder }) else { return nil }
            return sides.first { $0.feature == .sinceAction }.map { Int($0.index) }
        }
    }
}
