// A test shop whose daemons, cockpit and commands each run on a machine of their own, with a folder that nobody shares.
import Foundation
import TestSupport
import Testing
import Worker

final class ShopOnMachines {
    struct Machine: ProcessShop {
        let files: TemporaryFolder
        let port: Int
        let yaml: String

        var snapshots: [String] {
            let names = try? FileManager.default.contentsOfDirectory(atPath: files.url("snapshots").path)
            return (names ?? []).filter { $0.hasSuffix(".snapshot") }
        }

        func health() -> String { (try? WebResponse.fetch("http://127.0.0.1:\(port)/health"))?.body ?? "" }

        /// Returns each customer's number of orders, as a cockpit or the arguments' state has it.
        func orders(_ arguments: String...) throws -> [String: Int] {
            let lines = try command(["query", "--json"] + arguments).outputText.split(separator: "\n")
            return try lines.reduce(into: [:]) { orders, line in
                let customer = try jsonObject(String(line))
                orders[customer["customer_id"] as? String ?? ""] = customer["orders_total"] as? Int
            }
        }
    }

    let fixture: DaemonFixture
    private let producer: any RecordProducer
    /// Each customer's number of orders so far.
    private(set) var orders: [String: Int] = [:]
    /// A machine's folder lasts as long as the shop, even if the test keeps only its daemon.
    private var folders: [TemporaryFolder] = []
    var extraYAML = ""
    var sessionSeconds = 6
    var readsThroughIntake = false

    init(_ label: String, cluster: TestCluster? = nil) throws {
        fixture = try DaemonFixture(label, cluster: cluster)
        fixture.hasCopies = true
        producer = try fixture.producer()
    }

    /// Returns a new machine with an empty folder, or `old` with the settings of today.
    func machine(_ instance: String, hasKey: Bool = true, like old: Machine? = nil) throws -> Machine {
        let (files, port) = (try old?.files ?? TemporaryFolder(), try reservePort())
        folders.append(files)
        let yaml = fixture.yaml {
            $0.instance = instance
            $0.snapshotFolder = files.url("snapshots").path
            $0.snapshotsInKafka = hasKey
            $0.properties[0].1 = String(sessionSeconds * 1_000)
            if readsThroughIntake { $0.inputYAML = "  - { topic: \(fixture.inputs[0]), intake: true }\npartitions: 2" }
            $0.extraYAML = """
                http: { listen: "127.0.0.1:\(port)" }
                cockpit: { listen: "127.0.0.1:0", socket: "\(files.url("socket").path)", folder: "\(files.url("cockpit").path)" }
                deliver: { folder: "\(files.url("queues").path)" }
                \(extraYAML)
                """
        }
        return Machine(files: files, port: port, yaml: yaml)
    }

    /// Gives each of 20 customers another order.
    func order() throws {
        for number in 0..<20 {
            let id = "c\(number)"
            orders[id, default: 0] += 1
            let event = purchase(id, "\(id)-\(orders[id] ?? 0)", "5.00", "2025-01-01T00:00:00Z")
            try producer.send(NewRecord(id, event), to: fixture.inputs[0], partition: Int32(number % 2))
        }
        try producer.flush()
    }

    func logStarts(of topic: String) throws -> [Int64] {
        let reader = try fixture.brokers.reader()
        defer { reader.close() }
        return try (0..<2).map { try reader.rangeAwaitingLeader(of: TopicPartition(topic: topic, partition: $0)).first }
    }

    /// Sends orders until every partition of the journal has lost its genesis, so that recovery needs a snapshot.
    func awaitTrimmedJournal(_ daemon: DaemonProcess) throws {
        try wait(for: "the journal to be trimmed", context: daemon.log) {
            try order()
            usleep(200_000)
            return try !logStarts(of: fixture.outputs.journal).contains(0)
        }
    }

    /// Waits until a cockpit on a new machine has every order.
    func awaitOrdersOnAnotherMachine() throws {
        let machine = try machine("cockpit")
        let cockpit = try DaemonProcess(machine.yaml, subcommand: "cockpit")
        try wait(for: "all orders in the cockpit", context: cockpit.log) { try machine.orders() == orders }
        try cockpit.stop()
    }
}
