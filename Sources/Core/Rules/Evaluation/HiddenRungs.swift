// Rungs that nobody reaches, because a rung above takes everybody whom they would take.
import Model

extension Ladder {
    /// Each such rung with the one that hides it, as places in the ladder. Only comparisons of a feature with a number are looked at, and only at the
    /// top of a rule. So some hidden rungs are not found, but every one that is told is hidden.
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

/// The values of a feature for which a comparison holds.
private struct Bound {
    var feature: Feature
    /// Of its window.
    var index: Int32
    var values: ClosedRange<Int64>

    func includes(_ other: Bound) -> Bool {
        feature == other.feature && index == other.index && values.lowerBound <= other.values.lowerBound
            && values.upperBound >= other.values.upperBound
    }
}

extension CompiledRule {
    /// The values that each comparison allows, of those that the rule joins by `joint` at its top; a rule that is a single comparison has that one.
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
