// Tells the intake who placed the orders of an import: what the shop says of them later, or gives back by their number alone, is the same customer's.
import Codec
import Import
import Intake
import KafkaTransport
import Model
import Worker

struct ImportedOwners {
    private let topic: String
    private let client: ClientOptions
    /// Whose orders they are; nil if no input asks who placed one, or there are several shops and none was named.
    private let shop: String?
    private static let patience: Int64 = 30_000
    private static let messageBytes = 1 << 20

    init(_ configuration: Configuration, shop named: String?, _ client: ClientOptions) {
        self.client = client
        topic = configuration.outputs.intake
        let sources = configuration.sources.filter { named == nil || $0.shop == named }
        let shops = Set(sources.map(\.shop))
        shop = shops.count == 1 && sources.contains(where: \.asksForOwners) ? shops.first : nil
    }

    /// False if this user may not: then all is as if nobody had told it.
    func tell(_ importer: Importer) throws(TransportFailure) -> Bool {
        guard let shop else { return true }
        do throws(TransportFailure) {
            let producer = try PlainProducer(client, name: "import-owners")
            defer { producer.close() }
            let since = TrustedClock().now() - Int64(Limits.ordersKnown) * CivilTime.millisecondsPerDay
            let partition = TopicPartition(topic: topic, partition: 0)
            let value = ByteBuffer()
            var count = 0
            try importer.forEachOrder(since: since) { (order, customer) throws(TransportFailure) in
                let note = IntakeOwner.note(shop: shop, order: order, customer: customer)
                count += 1
                value.removeAll()
                value.append(contentsOf: note.value)
                try producer.send(to: partition, key: note.key, value: value.bytes, header: nil, timestamp: nil)
            }
            if count == 0 { return true }
            try producer.flush()
            try beginAnew()
            return true
        } catch {
            if case .denied = error { return false }
            throw error
        }
    }

    /// A producer of the intake's name ends its turn. The next one, which begins at once, reads everything that is written down.
    private func beginAnew() throws(TransportFailure) {
        let producer = try TransactionalProducer(client, name: "intake", messageBytes: ImportedOwners.messageBytes)
        defer { producer.close() }
        let until = TrustedClock.monotonic() + ImportedOwners.patience
        try producer.initialize { TrustedClock.monotonic() > until }
    }
}
