// Finds unreachable rungs. A rung is hidden if a higher rung matches every customer that it would match.
import Model

extension Ladder {
    /// The index of each hidden rung, with the index of the rung that hides it.
    ///
    /// Only top-level comparisons of an integer feature with a constant are analysed. Some hidden rungs are therefore
    /// missed, but every rung that is reported really is hidden.
    package var hiddenRungs: [(rung: Int, by: Int)] {
        compiled.indices.compactMap { rung in
            let required = compiled[rung].bounds(joinedBy: .and)
            let above = compiled[..<rung].firstIndex { higher in
                let enough = higher.bounds(joinedBy: .or)
                return required.contains { bound in enough.contains { $0.includes(bound) } }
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
    /// Returns the bounds of the comparisons that `connective` joins at the top level of the rule. A rule that is a
    /// single comparison yields the bound of that comparison.
    fileprivate func bounds(joinedBy joint: Node.Kind) -> [Bound] {
        var bounds: [Bound] = []
        var left = [code.root]
        while let number = left.popLast() {
            let node = nodes[number]
            if node.kind == joint {
                left += [Int(node.left), Int(node.right)]
            } else if node.isWhole, let values = CompiledRule.values(node.comparison, node.limit) {
                bounds.append(Bound(feature: node.feature, index: node.index, values: values))
            }
        }
        return bounds
    }

    private static func values(_ comparison: Comparison, _ limit: Int64) -> ClosedRange<Int64>? {
        switch comparison {
        case .less: limit == .min ? nil : .min...(limit - 1)
        case .lessOrEqual: .min...limit
        case .greater: limit == .max ? nil : (limit + 1)...(.max)
        case .greaterOrEqual: limit...(.max)
        case .equal: limit...limit
        case .notEqual: nil
        }
    }
}
