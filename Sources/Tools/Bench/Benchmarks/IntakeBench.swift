// Measures the resident memory of the intake's tables. They double as they grow, so each result is the highest cost
// per entry between half of `count` entries and all of them.
import Intake
import Worker

struct IntakeBench {
    let count: Int

    func measure() -> [BenchMeasurement] {
        let router = CustomerRouter(identity: IdentityPolicy(), erasure: nil)
        let orders = OrderOwnerIndex(isStored: false)
        defer { withExtendedLifetime((router, orders)) {} }
        func order(_ number: Int, of customer: Int, updatedAt: Int64? = nil) {
            Workload.id(UInt8(ascii: "c"), customer).withUnsafeBytes { owner in
                withUnsafeBytes(of: number) {
                    guard let updatedAt else { return orders.remember(owner: owner, of: $0, source: "shop") }
                    orders.update(owner: owner, of: $0, source: "shop", at: updatedAt)
                }
            }
        }
        return [
            growth("order") { order($0, of: 0) }, growth("update") { order($0, of: 0, updatedAt: 1) },
            growth("buyer") { order($0, of: $0, updatedAt: 1) },
            growth("alias") {
                _ = router.link(Workload.id(Workload.cookieLetter, $0), to: Workload.id(UInt8(ascii: "c"), $0), at: 0)
            },
        ]
    }

    private func growth(_ name: String, add: (Int) -> Void) -> BenchMeasurement {
        Machine.releaseFreeMemory()
        let before = Machine.residentBytes()
        var highest = 0.0
        for number in 1...count {
            add(number)
            guard 2 * number >= count, number % max(1, count / 100) == 0 else { continue }
            Machine.releaseFreeMemory()
            highest = max(highest, Double(Machine.residentBytes() - before) / Double(number))
        }
        return BenchMeasurement("intake_\(name)_memory", highest, "bytes")
    }
}
