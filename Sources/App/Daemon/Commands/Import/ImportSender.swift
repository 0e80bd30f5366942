// Produces imported orders to a topic that a running rfmd reads in its native event format. The records are keyed by
// customer id and marked as backfill, so they update state without emitting events. If the configuration has an intake
// (the mapping and repartition stage), they go to the intake's output topic.
import Codec
import Import
import KafkaTransport
import Model
import Settings
import Worker

struct ImportSender {
    private let configuration: Configuration
    private let client: ClientOptions
    private let progress: ImportProgress
    /// The value of --shop.
    private let shop: String?

    private var hasIntake: Bool { !configuration.sources.isEmpty }

    init(_ configuration: Configuration, shop: String?, _ progress: ImportProgress) {
        (self.configuration, self.shop, self.progress) = (configuration, shop, progress)
        client = ClientOptions(configuration, instance: "import")
    }

    /// Sends all events, and returns a report for the user.
    func send(_ importer: Importer) throws(CommandFailure) -> String {
        let mappings = configuration.version.mappings
        // Prefer the intake's events topic, because its retention is unlimited.
        let native = mappings.first { $0 == .native(topic: $0.topic) }?.topic
        guard let topic = hasIntake ? configuration.outputs.events : native else {
            throw CommandFailure(
                message:
                    "nothing was sent: no configured input accepts rfmd's native events. Add one: - { topic: shop.history }"
            )
        }
        let live = try LiveTopics(configuration)
        defer { live.close() }
        guard let partitions = live.partitions(of: topic) else {
            throw CommandFailure(message: "nothing was sent: there is no topic '\(topic)' yet. Start rfmd first")
        }
        if let (source, count) = try IntakeLag(configuration).unreadRecords(in: live) {
            throw CommandFailure(
                message:
                    "nothing was sent: the intake has not yet read \(count.counted("record, which is", "records, some of them")) in '\(source)', so the live customer ids are not known. "
                    + "Start rfmd, and send again when `rfmd status` shows no lag")
        }
        let scan = LiveTopicScan(importer, configuration.version.money)
        for mapping in mappings where live.partitions(of: mapping.topic) != nil {
            try scan.read(mapping.topic, of: live, by: mapping) { progress.update("'\(mapping.topic)'", $0) }
        }
        progress.end()
        let joinReport = try scan.reconcile()
        guard let partitioner = scan.partitioner(among: partitions) else {
            throw CommandFailure(
                message:
                    "nothing was sent: the producers of the inputs use a partitioner that rfmd does not know. Write the "
                    + "events to a file (--output), and produce them with the same partitioner and the header rfm-backfill"
            )
        }
        do throws(TransportFailure) {
            // Register the customers before sending the orders. Otherwise an order that the shop updates in between
            // could be attributed to two customers.
            let isRegistered = try ImportOwnerRegistration(configuration, shop: shop, client).register(importer)
            let count = try write(importer, to: topic, partitions, partitioner)
            let hint =
                isRegistered
                ? ""
                : "The customers of these orders could not be registered with the intake: this user needs Write on '\(configuration.outputs.intake)' and on the transactional ids "
                    + "'\(client.group)/'. Until then, a refund that carries only the id of one of these orders becomes a dead letter\n"
            return "\(joinReport)\(count.counted("event was", "events were")) sent to '\(topic)'\n\(hint)"
        } catch {
            throw CommandFailure(
                message:
                    "\(LiveTopics.failure(error, client.bootstrap).message)\nRun the same command again: events that were already sent are not counted twice."
            )
        }
    }

    // MARK: Sending

    private func write(
        _ importer: Importer, to topic: String, _ partitions: Int32, _ partitioner: KeyPartitioner
    ) throws(TransportFailure) -> Int {
        let producer = try PlainProducer(client, name: "import")
        defer { producer.close() }
        var count = 0
        try importer.forEachEvent { (event) throws(TransportFailure) in
            let key = Array(event.customer.utf8)
            let index = key.withUnsafeBytes { partitioner.partition(of: $0, among: partitions) }
            // With an intake, use the event time as the Kafka timestamp. If backfill looked current, timers would fire
            // before the live sources were read. Other topics get the current time, because their retention may delete
            // old records.
            let timestamp = hasIntake ? event.time : nil
            try producer.send(
                to: TopicPartition(topic: topic, partition: index), key: key, value: event.json,
                header: ("rfm-backfill", event.isAlreadyKnown ? "told" : "true"), timestamp: timestamp)
            count += 1
        }
        try producer.flush()
        return count
    }
}
