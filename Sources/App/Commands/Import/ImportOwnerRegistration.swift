// Registers each imported order's owner with the intake. The owner is the customer who placed the order, and the intake
// is the stage that maps source records and repartitions them by customer. Later updates, and refunds that carry only
// an order id, then go to the same customer.
import Config
import Import
import Intake
import Model
import Worker

struct ImportOwnerRegistration {
    private let topic: String
    private let client: any Brokers
    /// The shop that the orders belong to. Nil if there are several shops and none was specified. Also nil if no input
    /// looks up or changes an order's owner, because there is then nothing to register.
    private let shop: String?

    /// Whether an order update can move an order to another customer. If it can, each order is registered with its
    /// update time, so that an older update cannot move it.
    private let movesOrders: Bool

    init(_ configuration: Configuration, shop shopName: String?, _ client: any Brokers) {
        self.client = client
        topic = configuration.outputs.intake
        let sources = configuration.sources(ofShop: shopName)
        movesOrders = sources.contains(where: \.movesOrders)
        shop = sources.first { $0.tracksOwners || $0.movesOrders }?.shop
    }

    /// Writes the orders' owners to the intake's topic. Returns false if the user lacks the ACLs, in which case
    /// the intake does not learn about the orders.
    func register(_ importer: Importer) throws(TransportFailure) -> Bool {
        guard let shop else { return true }
        do throws(TransportFailure) {
            let producer = try client.producer(name: "import-owners")
            defer { producer.close() }
            // Normally, only orders within the retention period are registered. If orders can move to another customer,
            // all of them are, because the daemon keeps even an old order for a while after it was imported, and the
            // order can be moved during that time.
            let retention = Int64(Limits.orderRetentionDays) * CivilTime.millisecondsPerDay
            let since = movesOrders ? .min : TrustedClock().now() - retention
            let partition = TopicPartition(topic: topic, partition: 0)
            let value = ByteBuffer()
            var count = 0
            let outdated = movesOrders ? try outdatedOrders(importer) : []
            try importer.forEachOrder(since: since) { (order, customer, updatedAt) throws(TransportFailure) in
                if outdated.contains(order) { return }
                let ownerRecord = OrderOwnerEncoder.record(
                    shop: shop, order: order, customer: customer, updatedAt: movesOrders ? updatedAt : nil)
                count += 1
                value.removeAll()
                value.append(contentsOf: ownerRecord.value)
                try producer.send(to: partition, key: ownerRecord.key, value: value.bytes, headers: [], timestamp: nil)
            }
            if count == 0 { return true }
            try producer.flush()
            try IntakeTopic(name: topic, client: client).restartIntake()
            return true
        } catch {
            if case .denied = error { return false }
            throw error
        }
    }

    /// Calls `body` with each order that the intake knows, its customer and its update time.
    func forEachStoredOwner(_ body: (String, String, Int64?) -> Void) throws(TransportFailure) {
        guard let shop else { return }
        try IntakeStateSearch.forEachOwner(ofShop: shop, in: topic, client.reader(), body)
    }

    /// Returns the orders of which the intake has a newer update than the files. Its time must not be set back.
    /// The topic is read afresh, because minutes may have passed since the import first read it.
    private func outdatedOrders(_ importer: Importer) throws(TransportFailure) -> Set<String> {
        var exported: [String: Int64] = [:]
        importer.forEachOrder(since: .min) { order, _, updatedAt in exported[order] = updatedAt }
        var outdated: Set<String> = []
        try forEachStoredOwner { order, _, time in
            if let time, time > exported[order] ?? .max { outdated.insert(order) }
        }
        return outdated
    }
}
