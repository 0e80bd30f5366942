// Registers each imported order's owner with the intake. The owner is the customer who placed the order, and the intake
// is the stage that maps source records and repartitions them by customer. Later updates, and refunds that carry only
// an order id, then go to the same customer. It also enters the orders in the intake's ledger of sales, so that a later
// record with another name for one of them does not count it again.
import Config
import Import
import Intake
import Model
import Worker

struct ImportOwnerRegistration {
    private let configuration: Configuration
    private let shopName: String?
    private let topic: String
    private let client: any Brokers
    /// The shop that the orders belong to. Nil if there are several shops and none was specified. Also nil if no input
    /// looks up or changes an order's owner, because there is then nothing to register.
    private let shop: String?

    /// Whether an order update can move an order to another customer. If it can, each order is registered with its
    /// update time, so that an older update cannot move it.
    private let movesOrders: Bool

    init(_ configuration: Configuration, shop shopName: String?, _ client: any Brokers) {
        (self.configuration, self.shopName, self.client) = (configuration, shopName, client)
        topic = configuration.outputs.intake
        let sources = configuration.sources(ofShop: shopName)
        movesOrders = sources.contains(where: \.movesOrders)
        shop = configuration.ownerShop(among: sources)
    }

    /// Returns true if another source may report these sales. The ledger costs the intake memory, so a large installation
    /// with a single kind of source has none. A shop under `rfmd serve` usually adds its sources after the import.
    func keepsSales(of importer: Importer) -> Bool {
        guard !configuration.sources.isEmpty, shopName != Configuration.noShop, importer.latestOrderTime != nil
        else { return false }
        return client.isEmbedded || importer.hasOtherNames
            || configuration.inputSources.contains { source in
                source.sales?.hasOtherSources == true || source.events.contains { !$0.orderNumbers.isEmpty }
            }
    }

    func knownSales() throws(TransportFailure) -> KnownSales {
        configuration.knownSales(try IntakeStateSearch.owners(in: topic, client.reader()), ofShop: shopName)
    }

    /// Writes the orders' owners to the intake's topic. Returns false if the user lacks the ACLs, in which case
    /// the intake does not learn about the orders.
    func register(_ importer: Importer) throws(TransportFailure) -> Bool {
        let (keepsSales, shops) = (keepsSales(of: importer), configuration.registeredShops(shopName))
        guard shop != nil || keepsSales else { return true }
        do throws(TransportFailure) {
            let producer = try client.producer(name: "import-owners")
            defer { producer.close() }
            // Normally, only orders within the retention period are registered. If orders can move to another customer,
            // all of them are, because the daemon keeps even an old order for a while after it was imported, and the
            // order can be moved during that time.
            let retention = Int64(Limits.orderRetentionDays) * CivilTime.millisecondsPerDay
            let since = movesOrders || keepsSales ? .min : TrustedClock().now() - retention
            let partition = TopicPartition(topic: topic, partition: 0)
            let value = ByteBuffer()
            var count = 0
            let outdated = movesOrders ? try outdatedOrders(importer) : []
            func write(_ key: [UInt8], _ bytes: [UInt8]) throws(TransportFailure) {
                count += 1
                value.removeAll()
                value.append(contentsOf: bytes)
                try producer.send(
                    to: partition, key: key, value: value.bytes, headers: [], timestamp: nil)
            }
            if keepsSales {
                // The ledger is read afresh too. The intake runs until `restartIntake`, so a report that it adds to
                // one of these sales in the meantime can still be overwritten.
                let known = try knownSales()
                importer.enterSales(in: known)
                for (key, sale) in known.sales.takeChanges() {
                    // An empty value deletes a sale, and the intake replaces it with a tombstone when it expires.
                    try write(IntakeStateRecord.sale(key: key, value: sale).key, sale ?? [])
                }
            }
            try importer.forEachOrder(since: since) {
                (order, customer, updatedAt, isPayment) throws(TransportFailure) in
                if outdated.contains(order) { return }
                let record = OrderOwnerEncoder.record(
                    shop: isPayment ? shops.provider : shops.shop, order: order, customer: customer,
                    updatedAt: movesOrders ? updatedAt : nil)
                try write(record.key, record.value)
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
        importer.forEachOrder(since: .min) { order, _, updatedAt, _ in exported[order] = updatedAt }
        var outdated: Set<String> = []
        let shops = configuration.registeredShops(shopName)
        for shop in Set([shops.shop, shops.provider]) {
            try IntakeStateSearch.forEachOwner(ofShop: shop, in: topic, client.reader()) { order, _, time in
                if let time, time > exported[order] ?? .max { outdated.insert(order) }
            }
        }
        return outdated
    }
}
