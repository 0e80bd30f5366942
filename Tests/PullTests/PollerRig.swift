// A poller between a scripted source and a real embedded log, with a clock that only the test moves.
import Foundation
import Intake
import LocalLog
import Model
import Pull
import Reporting
import Settings
import Telemetry
import TestSupport
import Testing
import Threads
import Worker

@testable import Config
@testable import Poller

final class PollerRig {
    /// Like a query, it cannot say that an order is gone. Only the test's thread uses it.
    class Till: PullSource, @unchecked Sendable {
        var time = PollerRig.start
        var orders: [PulledOrder] = []
        var partSize = 100_000
        var failure: (_ since: Int64?, _ position: String?) -> PullFailure? = { _, _ in nil }

        func now() -> Int64 { time }

        func read(since: Int64?, from position: String?, _ receive: (PulledOrder) throws(PullFailure) -> Void)
            throws(PullFailure) -> String?
        {
            if let failure = failure(since, position) { throw failure }
            let listed = orders.filter { $0.modifiedAt ?? .max >= since ?? .min }
            let first = position.flatMap { Int($0) } ?? 0
            for order in listed.dropFirst(first).prefix(partSize) { try receive(order) }
            return first + partSize < listed.count ? String(first + partSize) : nil
        }
    }

    final class Shop: Till, DeletingSource, @unchecked Sendable {
        var brokenID: String?
        var unlisted: [PulledOrder] = []

        func lookUp(_ id: String, placedAt: Int64?) throws(PullFailure) -> (order: PulledOrder, isRemoval: Bool) {
            if id == brokenID { throw PollerRig.outage }
            if let order = (orders + unlisted).first(where: { $0.id == id }) { return (order, false) }
            return (PulledOrder(id: id, placedAt: placedAt, modifiedAt: nil, value: Array("\(id) gone".utf8)), true)
        }
    }

    static let start: Int64 = 1_800_000_000_000
    static let outage = PullFailure("it is down", remedy: "start it")

    let source: Till
    let exchange = PullExchange()
    let status = PullStatus(topic: "shop")
    var fingerprint: UInt64 = 1
    /// The header `rfm-read-at` of all records so far.
    private(set) var dates: [Int64] = []
    private let folder: TemporaryFolder
    private let log: LocalLog
    private let configuration: Configuration
    private var poller: SourcePoller?
    private var nextOffset: Int64 = 0

    init(_ source: Till = Till(), orders: [PulledOrder]) throws {
        self.source = source
        source.orders = orders
        folder = try TemporaryFolder()
        let text = """
            preset: none
            money: { currency: EUR }
            data: "\(folder.url("log").path)"
            snapshots: { folder: "\(folder.url.path)" }
            identity: {}
            erasure: {}
            inputs: [{ topic: shop, format: woocommerce, free_orders: skip }]
            pull:
              - { topic: shop, kind: woocommerce, url: "https://shop.example", key: { file: k }, secret: { file: s } }
            """
        configuration = try Configuration.load(text: text, file: "rfmd.yaml", origin: .operatorFile)
        log = LocalLog(folder: folder.url("log").path, group: "test", instance: "test")
        try log.create()
        try log.declare(
            ["shop", configuration.outputs.erased].map {
                TopicSpecification(name: $0, partitions: 1, configuration: [("max.message.bytes", "4096")])
            })
        try restart(at: PullMark())
    }

    var mark: PullMark { exchange.latest(of: "shop") ?? PullMark() }
    var file: URL { folder.url(".rfmd-pull-shop.db") }
    var problems: [String] { status.problems.map(\.text) }

    /// Begins a session with this stored mark. The file stays closed until the next `run`.
    func restart(at mark: PullMark) throws {
        exchange.begin(["shop": mark])
        let (source, loaded) = (source, try #require(configuration.pulls.first))
        let plan = PullPlan(
            settings: loaded.settings, mapping: loaded.mapping, fingerprint: fingerprint, mappingDigest: 0,
            fileStem: loaded.fileStem,
            makeSource: { _ in source })
        let clock = TrustedClock(sources: { (source.time, source.time) }, interval: { source.time })
        let ports = PollerPorts(brokers: log, exchange: exchange, clock: clock, logger: Logger(minimum: .error))
        poller = SourcePoller(plan, configuration, ports, status: status, session: try #require(exchange.session))
    }

    /// Lets time pass, and the poller do all that is due. Returns the new records' notes or values, with backfill marked.
    @discardableResult
    func run(after milliseconds: Int64 = 0) throws -> [String] {
        source.time += milliseconds
        var steps = 0
        while poller?.step() == true {
            steps += 1
            try #require(steps < 100)
        }
        let (reader, input) = (try log.reader(), TopicPartition(topic: "shop", partition: 0))
        defer { reader.close() }
        var values: [String] = []
        try reader.read(
            input, from: nextOffset, end: reader.range(of: input).end, progress: {},
            body: { record in
                let headers = reader.headers(of: record)
                let json = record.value.map { String(decoding: $0, as: UTF8.self) } ?? ""
                let value = json.firstMatch(of: /"note":"([^"]*)"/).map { String($0.1) } ?? json
                values.append(headers.contains(RecordHeader("rfm-backfill", "told")) ? "\(value) (backfill)" : value)
                let date = headers.first { $0.name == "rfm-read-at" }?.value ?? []
                dates.append(Int64(String(decoding: date, as: UTF8.self)) ?? 0)
                nextOffset = record.offset + 1
            })
        return values
    }

    /// Adds an id to the erased list, as of now.
    func erase(_ id: String) throws {
        var list = ErasedList()
        Array("salt".utf8).withUnsafeBytes { list.load(key: $0, value: $0) }
        let digest = Array(id.utf8).withUnsafeBytes(list.digest)
        let producer = try log.producer(name: "test")
        let partition = TopicPartition(topic: configuration.outputs.erased, partition: 0)
        for (key, value) in [("salt", "salt"), (digest.description, "\(source.time) \(source.time)")] {
            try Array(value.utf8).withUnsafeBytes {
                try producer.send(to: partition, key: Array(key.utf8), value: $0, headers: [], timestamp: nil)
            }
        }
        try producer.flush()
    }
}
