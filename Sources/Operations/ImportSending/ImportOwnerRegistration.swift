// Registers each imported order's owner with the intake. The owner is the customer who placed the order, and the intake
// is the stage that maps source records and repartitions them by customer. Later updates, and refunds that carry only
// an order id, then go to the same customer. It also enters the orders in the intake's ledger of sales, so that a later
// record with another name for one of them does not count it again.
import Config
import Import
import Intake
import Model
import Topics
import Worker

struct ImportOwnerRegistration {
    private let configuration: Configuration
    private let shopName: String?
    private let stored: StoredIntake
    private let client: any Brokers
    /// The shop that the orders belong to. Nil if there are several shops and none was specified. Also nil if no input
    /// looks up or changes an order's owner, because there is then nothing to register.
    let shop: String?

    /// Whether an order update can move an order to another customer. If it can, each order is registered with its
    /// update time, so that an older update cannot move it.
    private let movesOrders: Bool

    init(_ configuration: Configuration, shop shopName: String?, _ stored: StoredIntake, _ client: any Brokers) {
        (self.configuration, self.shopName, self.stored, self.client) = (configuration, shopName, stored, client)
        let sources = configuration.sources(ofShop: shopName)
        movesOrders = sources.contains(where: \.movesOrders)
        shop = configuration.ownerShop(among: sources)
    }

    /// Returns true if another source may report any of these sales.
    func expectsOtherSources(_ importer: Importer) -> Bool {
        configuration.settings.beginsWithImport || importer.expectsOtherSources
            || hasSeveralSources
    }

    private var hasSeveralSources: Bool { configuration.inputSources.contains { $0.sales?.hasOtherSources == true } }

    /// Returns true if the intake's ledger concerns the files. It costs the intake memory, so a large installation with
    /// a single source and a single name for each order has none.
    func keepsSales(of importer: Importer) -> Bool {
        guard !configuration.sources.isEmpty, shopName != Configuration.noShop, importer.latestOrderTime != nil
        else { return false }
        return expectsOtherSources(importer) || importer.hasOtherNames
            || configuration.inputSources.flatMap(\.events).contains { !$0.orderNumbers.isEmpty }
    }

    func knownSales(for importer: Importer) throws(TransportFailure) -> KnownSales {
        try stored.catchUp()
        var known = configuration.knownSales(SaleLedger(), ofShop: shopName)
        (known.owners, known.needsAllSales) = (stored.owners, expectsOtherSources(importer))
        var records = stored.saleRecords
        if !hasSeveralSources { known.repeated = importer.takeRepeatedSales(from: &records, known) }
        for key in records.keys.sorted() { known.sales.load(records[key], as: key) }
        return known
    }

    /// Writes the orders' owners to the intake's topic. Returns false if the user lacks the ACLs, in which case
    /// the intake does not learn about the orders.
    func register(_ importer: Importer, now: Int64) throws(TransportFailure) -> Bool {
        let (keepsSales, shops) = (keepsSales(of: importer), configuration.registeredShops(shopName))
        guard shop != nil || keepsSales else { return true }
        do throws(TransportFailure) {
            let producer = try client.producer(name: "import-owners")
            defer { producer.close() }
            // Normally, only orders within the retention period are registered. If orders can move to another customer,
            // all of them are, because the daemon keeps even an old order for a while after it was imported, and the
            // order can be moved during that time.
            let retention = Int64(Limits.orderRetentionDays) * CivilTime.millisecondsPerDay
            let since = movesOrders || keepsSales ? .min : now - retention
            let partition = TopicPartition(topic: configuration.outputs.intake, partition: 0)
            let value = ByteBuffer()
            var count = 0
            // Minutes may have passed since the import first read the topic.
            if movesOrders { try stored.catchUp() }
            func write(_ key: [UInt8], _ bytes: [UInt8]) throws(TransportFailure) {
                count += 1
                value.removeAll()
                value.append(contentsOf: bytes)
                try producer.send(
                    to: partition, key: key, value: value.bytes, headers: [], timestamp: nil)
            }
            if keepsSales {
                // The intake runs until `restartIntake`, so a report that it adds to one of these sales from now on
                // can be overwritten.
                let known = try knownSales(for: importer)
                importer.enterSales(in: known)
                for index in known.repeated.keys.sorted() {
                    guard let sale = known.repeated[index] else { continue }
                    try write(IntakeStateRecord.sale(key: sale.key, value: sale.value).key, sale.value)
                }
                for (key, sale) in known.sales.takeChanges() {
                    // An empty value deletes a sale, and the intake replaces it with a tombstone when it expires.
                    try write(IntakeStateRecord.sale(key: key, value: sale).key, sale ?? [])
                }
            }
            try importer.forEachOrder(since: since) {
                (order, customer, updatedAt, isPayment) throws(TransportFailure) in
                // The time of a newer update must not be set back.
                let times = [shops.shop, shops.provider].compactMap { stored.owners[$0]?[order]?.updatedAt }
                if movesOrders && times.contains(where: { $0 > updatedAt }) { return }
                let record = OrderOwnerEncoder.record(
                    shop: isPayment ? shops.provider : shops.shop, order: order, customer: customer,
                    updatedAt: movesOrders ? updatedAt : nil)
                try write(record.key, record.value)
            }
            let unpaid = RecordMapper.pendingShop(of: shops.shop)
            for (order, customer) in importer.failedOrdersWithPayments where stored.owners[unpaid]?[order] == nil {
                let record = OrderOwnerEncoder.record(shop: unpaid, order: order, customer: customer)
                try write(record.key, record.value)
            }
            if count == 0 { return true }
            try producer.flush()
            try IntakeTopic(name: partition.topic, client: client).restartIntake()
            return true
        } catch {
            if case .denied = error { return false }
            throw error
        }
    }

    /// Returns the shop's orders that the intake knows, oldest first.
    func storedOwners() throws(TransportFailure) -> [(key: String, value: KnownSales.Owner)] {
        guard let shop else { return [] }
        try stored.catchUp()
        return stored.owners[shop, default: [:]].sorted { ($0.value.writtenAt, $0.key) < ($1.value.writtenAt, $1.key) }
    }
}
