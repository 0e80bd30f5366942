// The only source of randomness in a simulated run, so that the seed determines everything.
import Model

/// A seeded random generator. Each purpose has its own stream, so that an extra draw in one component does not affect
/// the others.
final class SeededRandom {
    private var generator: SplitMix64

    init(_ seed: UInt64, _ stream: UInt64 = 0) {
        generator = SplitMix64(
            seed: seed &* 0x2545_F491_4F6C_DD1D &+ stream &* 0x9E37_79B9_7F4A_7C15 &+ 0x5851_F42D_4C95_7F2D)
        _ = next()
    }

    func next() -> UInt64 { generator.next() }

    /// Returns a uniformly distributed number from `range`.
    func int(_ range: ClosedRange<Int>) -> Int {
        range.lowerBound + Int(next() % UInt64(range.upperBound - range.lowerBound + 1))
    }

    func int64(_ range: ClosedRange<Int64>) -> Int64 { Int64(int(Int(range.lowerBound)...Int(range.upperBound))) }

    /// Returns true with a probability of 1 in `n`.
    func one(in n: Int) -> Bool { n <= 1 || next() % UInt64(n) == 0 }

    /// Returns true `percent` percent of the time.
    func chance(_ percent: Int) -> Bool { next() % 100 < UInt64(max(0, percent)) }

    func pick<Element>(_ elements: [Element]) -> Element { elements[int(0...elements.count - 1)] }

    /// Returns a delay of up to `maximum` ms. Most delays are short, and a few are long.
    func delay(_ maximum: Int64) -> Int64 {
        switch next() % 8 {
        case 0..<5: int64(0...max(1, maximum / 20))
        case 5, 6: int64(0...max(1, maximum / 4))
        default: int64(0...max(1, maximum))
        }
    }

    func shuffle<Element>(_ elements: inout [Element]) {
        if elements.count < 2 { return }
        for last in stride(from: elements.count - 1, to: 0, by: -1) { elements.swapAt(last, int(0...last)) }
    }
}
