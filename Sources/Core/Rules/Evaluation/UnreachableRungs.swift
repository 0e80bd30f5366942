// Finds the rungs (segments) of a ladder (segmentation) that no customer can reach. A customer is on the first rung
// whose rule holds, so a rung is unreachable if an earlier rung captures all of its customers.
import Model

extension Ladder {
    /// The index of each unreachable rung, paired with the index of the earlier rung that shadows it.
    ///
    /// Only top-level comparisons of an integer feature with a constant are analysed. Some unreachable rungs are
    /// therefore missed, but every rung that is reported really is unreachable.
    package var unreachableRungs: [(rung: Int, by: Int)] {
        compiled.indices.compactMap { rung in
            let required = compiled[rung].bounds(joinedBy: .and)
            let above = compiled[..<rung].firstIndex { higher in
                let sufficient = higher.bounds(joinedBy: .or)
                return required.contains { bound in sufficient.contains { $0.includes(bound) } }
            }
            return above.map { (rung, $0) }
        }
    }
}

/// The range of a feature's values for which a comparison holds.
private struct Bound {
    var feature: Feature
    /// The index of the feature's window.
    var index: Int32
    var values: ClosedRange<Int64>

    func includes(_ other: Bound) -> Bool {
        feature == other.feature && index == other.index && values.lowerBound <= other.values.lowerBound
            && values.upperBound >= other.values.upperBound
    }
}

extension CompiledRule {
    /// Returns the bounds of the rule's top-level comparisons that are joined by `connective`. If the rule is a single
    /// comparison, returns that comparison's bound.
    fileprivate func bounds(joinedBy connective: Node.Kind) -> [Bound] {
        var bounds: [Bound] = []
        var pending = [code.root]
        while let nodeIndex = pending.popLast() {
            let node = nodes[nodeIndex]
            if node.kind == connective {
                pending += [Int(node.left), Int(node.right)]
            } else if node.isIntegerComparison, let values = CompiledRule.values(node.comparison, node.threshold) {
                bounds.append(Bound(feature: node.feature, index: node.index, values: values))
            }
        }
        return bounds
    }

    private static func values(_ comparison: Comparison, _ threshold: Int64) -> ClosedRange<Int64>? {
        switch comparison {
        case .less: threshold == .min ? nil : .min...(threshold - 1)
        case .lessOrEqual: .min...threshold
        case .greater: threshold == .max ? nil : (threshold + 1)...(.max)
        case .greaterOrEqual: threshold...(.max)
        case .equal: threshold...threshold
        case .notEqual: nil
        }
    }
}
