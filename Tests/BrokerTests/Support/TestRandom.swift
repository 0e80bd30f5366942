// A seeded random generator for tests. It prints its seed, so that a run can be repeated.
import Foundation
import Model

struct TestRandom {
    let seed: UInt64
    private var generator: SplitMix64

    init(_ name: String) {
        let chosen =
            ProcessInfo.processInfo.environment["RFMD_TEST_SEED"].flatMap { UInt64($0) }
            ?? UInt64.random(in: 1...UInt64.max)
        seed = chosen
        generator = .init(seed: chosen)
        print("\(name): set RFMD_TEST_SEED=\(chosen) to repeat its random choices")
    }

    mutating func nextInt(_ limit: Int) -> Int { Int(generator.next() % UInt64(limit)) }
}
