// A small seeded random generator for property tests. A failing test reports its seed, which reproduces the failure.
import Model

package struct RandomSource: RandomNumberGenerator {
    private var source: SplitMix64

    package init(seed: UInt64) { source = SplitMix64(seed: seed &* 0x2545_F491_4F6C_DD1D &+ 0x9E37_79B9) }

    package mutating func next() -> UInt64 { source.next() }

    package mutating func int(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &self) }

    package mutating func int64(_ range: ClosedRange<Int64>) -> Int64 { Int64.random(in: range, using: &self) }

    /// Returns true with a probability of 1 in `n`.
    package mutating func one(in n: Int) -> Bool { int(1...n) == 1 }

    package mutating func pick<Element>(_ elements: [Element]) -> Element { elements[int(0...elements.count - 1)] }
}
