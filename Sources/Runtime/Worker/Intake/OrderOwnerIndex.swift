// Maps each order to its owner, the customer who placed it. The intake, which repartitions records by customer, needs
// this index for refunds that contain only an order id. It stores the index in its compacted state topic.
// Commands such as `rfmd replay` use the same index, so that they choose the same owners.
import Codec
import Intake
import Model

/// Keys each order by a hash of its source and id, and stores each customer id only once.
/// docs/development/details/limits.md gives its size.
package final class OrderOwnerIndex: OrderOwners {
    /// How long an owner is kept, in ms. It matches the order retention period (docs/development/decisions/0027).
    private static let retentionMilliseconds = Int64(Limits.orderRetentionDays) * CivilTime.millisecondsPerDay

    /// Hashes an id in one step, where an array would hash it byte by byte.
    private struct CustomerKey: Hashable {
        var id: [UInt8]

        func hash(into hasher: inout Hasher) { id.withUnsafeBytes { hasher.combine(bytes: $0) } }
    }

    /// Maps an order's hash to an index into `customers`.
    private var owners: [UInt64: UInt32] = [:]
    /// The time of each order's latest update, in ms. It is stored only for orders that a newer update can move to
    /// another customer.
    private var updateTimes: [UInt64: Int64] = [:]
    private var customerIndexes: [CustomerKey: UInt32] = [:]
    private var customers: [[UInt8]] = []
    /// The new owners and tombstones that have not been written to the state topic yet.
    private var pendingRecords: [IntakeStateRecord] = []
    private let isStored: Bool
    package let sales: SaleLedger?

    /// The owner of an anonymous order.
    package static let nobody = Array("-".utf8)

    /// If `isStored` is false, the index lives only in memory and queues no records for the state topic.
    package init(isStored: Bool = true) { (self.isStored, sales) = (isStored, SaleLedger(isStored: isStored)) }

    var count: Int { owners.count }

    /// Removes and returns the oldest pending records, up to `limit`. When a process takes over the intake and loads
    /// the index, a year of orders may expire at once, which is more than one transaction can hold.
    func takePendingRecords(limit: Int = 150_000) -> [IntakeStateRecord] {
        let taken = pendingRecords.prefix(limit)
        pendingRecords.removeFirst(taken.count)
        let changedSales = sales?.takeChanges(limit: limit) ?? []
        return taken.filter { !isOutdatedTombstone($0) } + changedSales.map { .sale(key: $0.key, value: $0.value) }
    }

    /// Loads a sale that was written at `at`. It expires like an owner.
    func load(sale: [UInt8]?, as key: UInt64, at: Int64, now: Int64) {
        sales?.load(sale, as: key, isExpired: at < now - OrderOwnerIndex.retentionMilliseconds)
    }

    /// Returns true for the tombstone of an order that has an owner again. Until the state topic is compacted, an
    /// order's expired record can be followed by a newer one, which the tombstone would delete.
    private func isOutdatedTombstone(_ record: IntakeStateRecord) -> Bool {
        guard case .owner(let source, let order, let customer, _) = record, customer == nil else { return false }
        let hash = order.withUnsafeBytes { OrderOwnerIndex.hash($0, source) }
        return owners[hash] != nil
    }

    package func owner(of order: UnsafeRawBufferPointer, source: String) -> [UInt8]? {
        owners[OrderOwnerIndex.hash(order, source)].map { customers[Int($0)] }
    }

    package func remember(owner: UnsafeRawBufferPointer, of order: UnsafeRawBufferPointer, source: String) {
        // The first owner wins. Otherwise a guest who registers later would have the order twice. The exception is a
        // placeholder id such as `0` or `-`, which a real id replaces.
        let known = self.owner(of: order, source: source)
        if let known, owner.isPlaceholderCustomer || !known.withUnsafeBytes(\.isPlaceholderCustomer) { return }
        replace(owner: owner, of: order, source: source)
    }

    package func replace(owner: UnsafeRawBufferPointer?, of order: UnsafeRawBufferPointer, source: String) {
        let customer = owner.map { Array($0) }
        let hash = OrderOwnerIndex.hash(order, source)
        if customer == owners[hash].map({ customers[Int($0)] }) { return }
        // Clear the update time. The record written here has none, so the index would not have one after a restart
        // either.
        owners[hash] = customer.map(intern)
        updateTimes.removeValue(forKey: hash)
        enqueue(.owner(source: source, order: Array(order), customer: customer))
    }

    package func update(owner: UnsafeRawBufferPointer, of order: UnsafeRawBufferPointer, source: String, at time: Int64)
    {
        let (hash, customer) = (OrderOwnerIndex.hash(order, source), Array(owner))
        if updateTimes[hash] == time && self.owner(of: order, source: source) == customer { return }
        (owners[hash], updateTimes[hash]) = (intern(customer), time)
        enqueue(.owner(source: source, order: Array(order), customer: customer, updatedAt: time))
    }

    package func updateTime(of order: UnsafeRawBufferPointer, source: String) -> Int64? {
        updateTimes[OrderOwnerIndex.hash(order, source)]
    }

    package func hasOrdered(_ id: [UInt8]) -> Bool { customerIndexes[CustomerKey(id: id)] != nil }

    /// Makes all orders of an erased customer anonymous, in memory and in the pending records. `rewriteIfForgotten`
    /// handles the records that are already in the state topic. Returns false if the customer had no orders.
    package func forget(_ customer: [UInt8]) -> Bool {
        guard let index = customerIndexes.removeValue(forKey: CustomerKey(id: customer)) else { return false }
        customers[Int(index)] = OrderOwnerIndex.nobody
        for case (let position, .owner(let source, let order, customer, _)) in pendingRecords.enumerated() {
            pendingRecords[position] = .owner(source: source, order: order, customer: OrderOwnerIndex.nobody)
        }
        return true
    }

    /// Queues a record that overwrites the order's owner in the state topic, if `forget` has made the order anonymous.
    func rewriteIfForgotten(_ order: [UInt8], source: String) {
        let owner = order.withUnsafeBytes { self.owner(of: $0, source: source) }
        if owner == OrderOwnerIndex.nobody { anonymise(order, source: source) }
    }

    func anonymise(_ order: [UInt8], source: String) {
        owners[order.withUnsafeBytes { OrderOwnerIndex.hash($0, source) }] = intern(OrderOwnerIndex.nobody)
        enqueue(.owner(source: source, order: order, customer: OrderOwnerIndex.nobody))
    }

    /// Loads an owner record. `at` is the time when it was written. If the order has expired, queues a tombstone
    /// instead.
    func load(_ customer: [UInt8]?, of order: [UInt8], source: String, updatedAt: Int64? = nil, at: Int64, now: Int64) {
        let hash = order.withUnsafeBytes { OrderOwnerIndex.hash($0, source) }
        guard let customer else {
            (owners[hash], updateTimes[hash]) = (nil, nil)
            return
        }
        if at < now - OrderOwnerIndex.retentionMilliseconds && !RecordMapper.holdsAnonymisedNotes(source) {
            (owners[hash], updateTimes[hash]) = (nil, nil)
            enqueue(.owner(source: source, order: order, customer: nil))
        } else {
            (owners[hash], updateTimes[hash]) = (intern(customer), updatedAt)
        }
    }

    private func enqueue(_ record: IntakeStateRecord) { if isStored { pendingRecords.append(record) } }

    private func intern(_ customer: [UInt8]) -> UInt32 {
        if let known = customerIndexes[CustomerKey(id: customer)] { return known }
        let new = UInt32(customers.count)
        customers.append(customer)
        customerIndexes[CustomerKey(id: customer)] = new
        return new
    }

    private static func hash(_ order: UnsafeRawBufferPointer, _ source: String) -> UInt64 {
        var source = source
        return Digest(of: order, seed: source.withUTF8 { Digest(of: UnsafeRawBufferPointer($0)).low }).low
    }
}
