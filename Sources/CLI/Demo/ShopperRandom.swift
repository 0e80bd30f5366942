// The seeded random generator for the demo's shoppers. The same seed produces the same sequence.
import Model

struct ShopperRandom: Sendable {
    private var source: SplitMix64

    init(seed: UInt64) { source = SplitMix64(seed: seed) }

    /// Returns a number in `range`. The modulo bias is below one in 10^11 for the ranges that the demo uses.
    mutating func number(_ range: ClosedRange<Int64>) -> Int64 {
        range.lowerBound + Int64(source.next() % UInt64(range.upperBound - range.lowerBound + 1))
    }

    /// Returns true once in `times` calls, on average.
    mutating func once(in times: Int64) -> Bool { number(1...times) == 1 }

    /// Returns true `percent` per cent of the time.
    mutating func chance(percent: Int64) -> Bool { number(1...100) <= percent }

    mutating func one<Element>(of elements: [Element]) -> Element {
        elements[Int(number(0...Int64(elements.count - 1)))]
    }
}
