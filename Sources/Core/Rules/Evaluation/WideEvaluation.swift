// Evaluates rule comparisons whose numbers may overflow Int128, and computes when their results change. These "wide"
// comparisons use arbitrary-precision numbers (WideExact.swift), which are stored as 64-bit limbs in a temporary block
// of memory, the arena. A value is "absent" if it is undefined, as after a division by zero.
//
// The type checker marks such comparisons by setting `Node.wideLimbs`. No other comparison uses wide numbers.

extension RuleCode {
    /// Returns the sign of left minus right, or nil if either side is absent. This function must not be inlined, or
    /// every other comparison would also reserve its large stack buffer.
    @inline(never)
    func wideDifferenceSign(_ comparison: UnsafePointer<Node>, _ features: Features) -> Int? {
        withArena(comparison) { arena in
            let left = wideExact(Int(comparison.pointee.left), features, &arena)
            let right = wideExact(Int(comparison.pointee.right), features, &arena)
            return left.isAbsent || right.isAbsent ? nil : WideExact.compare(left, right, &arena)
        }
    }

    /// Evaluates a subexpression exactly, and converts the result to Double. It is used in comparisons that are
    /// computed in floating point because they read a decaying value, such as `activity`.
    func double(ofExact nodeIndex: Int, _ features: Features) -> Double {
        let node = pointer(nodeIndex)
        if node.pointee.wideLimbs == 0 { return exact(nodeIndex, features).double }
        return withArena(node) { wideExact(nodeIndex, features, &$0).double }
    }

    /// Returns the value of a wide expression times `scale`, rounded as in Rounding.swift.
    func wideRounded(_ nodeIndex: Int, scale: Int64, _ features: Features) -> Int64? {
        withArena(pointer(nodeIndex)) { wideExact(nodeIndex, features, &$0).rounded(scale: scale, &$0) }
    }

    /// The size of an arena on the stack, in limbs. It is enough for about ten values. Only longer rules allocate on
    /// the heap.
    private static let stackLimbs = 512

    private func withArena<Result>(_ node: UnsafePointer<Node>, _ body: (inout WideArena) -> Result) -> Result {
        if Int(node.pointee.wideLimbs) <= RuleCode.stackLimbs {
            return withUnsafeTemporaryAllocation(of: UInt64.self, capacity: RuleCode.stackLimbs) { limbs in
                var arena = WideArena(limbs)
                return body(&arena)
            }
        }
        let limbs = UnsafeMutableBufferPointer<UInt64>.allocate(capacity: Int(node.pointee.wideLimbs))
        defer { limbs.deallocate() }
        var arena = WideArena(limbs)
        return body(&arena)
    }

    private func wideExact(_ nodeIndex: Int, _ features: Features, _ arena: inout WideArena) -> WideExact {
        let node = pointer(nodeIndex)
        if node.pointee.wideLimbs == 0 { return WideExact(exact(nodeIndex, features), &arena) }
        let left = wideExact(Int(node.pointee.left), features, &arena)
        if node.pointee.kind == .negate { return -left }
        let right = wideExact(Int(node.pointee.right), features, &arena)
        switch node.pointee.kind {
        case .add: return .sum(left, right, &arena)
        case .subtract: return .sum(left, -right, &arena)
        case .multiply: return .product(left, right, &arena)
        case .divide: return .quotient(left, right, &arena)
        default: preconditionFailure("expected an arithmetic node")
        }
    }

    /// Returns the time at which the result of a wide comparison next changes. It solves the comparison for the one
    /// value that changes with time, such as `recency`, by undoing each operation, from the outermost inwards.
    func wideCrossing(
        _ comparison: UnsafePointer<Node>, _ features: Features, _ constants: RuleConstants
    ) -> Int64 {
        withArena(comparison) { arena in
            var target = wideExact(Int(comparison.pointee.right), features, &arena)
            var operation = comparison.pointee.comparison
            var node = nodes[Int(comparison.pointee.left)]
            while node.kind != .feature {
                if node.kind == .negate {
                    target = -target
                    operation = operation.mirrored
                    node = nodes[Int(node.left)]
                    continue
                }
                let inLeft = nodes[Int(node.left)].timeVaryingNode >= 0
                let other = wideExact(Int(inLeft ? node.right : node.left), features, &arena)
                // The result never changes if an operand is absent, because the comparison is then always false. Nor
                // does it change if a factor is 0, because time then has no effect.
                if other.isAbsent { return .max }
                switch node.kind {
                case .add: target = .sum(target, -other, &arena)
                case .subtract:
                    target = .sum(inLeft ? target : -target, other, &arena)
                    if !inLeft { operation = operation.mirrored }
                case .multiply, .divide:
                    if other.numerator.isZero { return .max }
                    target = node.kind == .multiply ? .quotient(target, other, &arena) : .product(target, other, &arena)
                    if other.numerator.isNegative { operation = operation.mirrored }
                default: preconditionFailure("expected an arithmetic node")
                }
                node = nodes[Int(inLeft ? node.left : node.right)]
            }
            if target.isAbsent { return .max }
            let (floor, ceiling) = target.floorAndCeiling(arena)
            return crossing(
                node.feature, node.index, reaches: Int64(clamping: ceiling), passes: Int64(clamping: floor + 1),
                operation,
                features,
                constants)
        }
    }
}
