// Who placed which order, for refunds that name their order alone.
import Codec
import Intake
import Model

/// Orders by a hash of their source and id, customers once each: 30 to 40 bytes an order.
final class OrderOwnerIndex: OrderOwners {
    /// As long as orders are known (docs/development/decisions/0027), ms.
    private static let knownMilliseconds = Int64(Limits.ordersKnown) * CivilTime.millisecondsPerDay

    /// Numbers of customers.
    private var owners: [UInt64: UInt32] = [:]
    private var numbers: [[UInt8]: UInt32] = [:]
    private var customers: [[UInt8]] = []
    /// What is to be written down: learned or forgotten since it was last taken.
    private var notes: [IntakeNote] = []

    var count: Int { owners.count }

    /// Those that were noted first. A takeover may find a year's orders to forget, more than one transaction can hold.
    func takeNotes(most: Int = 50_000) -> [IntakeNote] {
        let taken = notes.prefix(most)
        notes.removeFirst(taken.count)
        return Array(taken)
    }

    func owner(of order: UnsafeRawBufferPointer, source: String) -> [UInt8]? {
        owners[OrderOwnerIndex.hash(order, source)].map { customers[Int($0)] }
    }

    func remember(owner: UnsafeRawBufferPointer, of order: UnsafeRawBufferPointer, source: String) {
        let hash = OrderOwnerIndex.hash(order, source)
        // The first one stays: a guest who registers later would otherwise have the order twice. Nobody gives way to somebody.
        let known = owners[hash].map { customers[Int($0)] }
        if let known, owner.isNobody || !known.withUnsafeBytes(\.isNobody) { return }
        let customer = Array(owner)
        owners[hash] = number(customer)
        notes.append(.owner(source: source, order: Array(order), customer: customer))
    }

    /// Takes over what was written down at the instant `at`; an order that is no longer known is noted to be forgotten.
    func learn(_ customer: [UInt8]?, of order: [UInt8], source: String, at: Int64, now: Int64) {
        let hash = order.withUnsafeBytes { OrderOwnerIndex.hash($0, source) }
        guard let customer else {
            owners[hash] = nil
            return
        }
        if at < now - OrderOwnerIndex.knownMilliseconds {
            owners[hash] = nil
            notes.append(.owner(source: source, order: order, customer: nil))
        } else {
            owners[hash] = number(customer)
        }
    }

    private func number(_ customer: [UInt8]) -> UInt32 {
        if let known = numbers[customer] { return known }
        let new = UInt32(customers.count)
        customers.append(customer)
        numbers[customer] = new
        return new
    }

    private static func hash(_ order: UnsafeRawBufferPointer, _ source: String) -> UInt64 {
        Digest(of: order, seed: Digest(of: Array(source.utf8)).low).low
    }
}
