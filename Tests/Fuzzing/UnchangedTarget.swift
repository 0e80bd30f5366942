// Fuzzes the intake's fast path for native records. The shards and the owners of orders must not be able to tell it from
// the full mapping.
import Codec
import Config
import Intake
import Model
import Settings
import Worker

extension FuzzTarget {
    /// The first byte selects a configuration, and each line after it is a record.
    static let unchanged = FuzzTarget(
        "unchanged",
        tokens: [
            "\n", " ", "\\\"", "\\u0061", "null", "true", "@", "click", "purchase", "refund", "order", "erase", "gone",
            #""also":"b","#, #""anonymous":true,"#, #""anonymous":"yes","#, #""store":"s","#, #""action":"cart","#,
            #""customer_id":7,"#, #""currency":"jpy","#, #""returned":1,"#, #""attributes":{"news":false},"#,
        ],
        check: { bytes throws(Finding) in
            let all = ShardView.configurations
            let configuration = all[Int(bytes.first ?? 0) % all.count]
            let (fast, full) = (MappingRun(configuration), MappingRun(configuration))
            for line in bytes.dropFirst().split(separator: 0x0A) {
                let value = UnsafeRawBufferPointer(rebasing: line)
                let (found, expected) = (fast.read(value, mayPass: true), full.read(value, mayPass: false))
                try Finding.require(found == expected, "\(found), expected \(expected)")
            }
        })
}

/// Describes an event as a shard reads it, both now and after the rules have declared more fields.
package struct ShardView {
    private static let declarations =
        "attributes: { news: consent }\ndimensions: [store]\nactions: [cart]\nvisitors: { keep: 30d }"

    package static let configurations: [Configuration] = [
        ("", "identity: {}\nvisitors: { keep: 30d }"), ("", "identity: {}\n\(declarations)"),
        ("", "time: { clock: event }\nidentity: { link_accounts: false, ignore: [b] }"), ("", ""),
        (", fields: { store: /note, anonymous: /guest }", "identity: {}\n\(declarations)"),
        (", fields: { store: { value: web } }", declarations),
        (", fields: { amount: { at: /amount, unit: minor } }", "identity: {}"),
        (", kind: { purchase: [click], click: [purchase] }", "identity: {}"),
    ].map { (input: String, settings: String) in
        let text = """
            inputs: [{ topic: shop\(input) }]
            money: { currency: EUR, rates: { JPY: "0.006" } }
            erasure: {}
            \(settings)
            """
        do throws(SettingsProblems) {
            return try Configuration.load(
                text: Array(text.utf8), file: "fuzz", origin: .operatorFile, usesTopics: false)
        } catch { preconditionFailure("\(error.problems.map(\.description))") }
    }

    private let decoder: RecordDecoder

    package init() {
        let version = ShardView.configurations[1].version
        decoder = RecordDecoder(version.mappings[0], money: version.money, schema: version.schema)
    }

    /// `owners` adds what the intake has stored about the event's order.
    package func describe(_ json: UnsafeRawBufferPointer, _ owners: OrderOwnerIndex, shop: String) -> String {
        guard case .event = decoder.decode(json) else { return "\(Array(json))" }
        let event = decoder.event.pointee
        let ids = [event.customer, event.event, event.order].map { String(decoding: $0, as: UTF8.self) }
        let paid = event.isForeignCurrency ? "\(decoder.paid.pointee)" : ""
        let state = event.kind == .order ? "\(decoder.orderState.pointee)" : ""
        let owner = owners.owner(of: event.order, source: shop) ?? []
        let updatedAt = owners.updateTime(of: event.order, source: shop) ?? -1
        return "\(event.kind.name) \(ids) \(event.occurredAt) \(event.amount ?? -1) \(paid) \(state) "
            + "\(decoder.isAnonymous) \(Array(event.portrait)) \(owner) \(updatedAt)"
    }
}

private struct MappingRun {
    private let owners = OrderOwnerIndex(isStored: false)
    private let view = ShardView()
    private let mapper: RecordMapper
    private let router: CustomerRouter
    private let shop: String
    private let now: Int64 = 1_750_000_000_000

    init(_ configuration: Configuration) {
        shop = configuration.sources[0].shop
        mapper = RecordMapper(configuration.sources[0], owners: owners)
        router = CustomerRouter(identity: configuration.identity, erasure: configuration.erasure)
        router.consents = ConsentReader(configuration.version, topic: "rfm.events")
        mapper.router = router
    }

    func read(_ value: UnsafeRawBufferPointer, mayPass: Bool) -> [String] {
        var record = SourceRecord(topic: "shop", partition: 0, offset: 0, timestamp: now, key: nil, value: value)
        record.latestEventTime = now + CivilTime.millisecondsPerDay
        record.latestUpdateTime = record.latestEventTime
        record.defaultUpdateTime = now
        let latest = record.latestEventTime
        var outputs: [String] = []
        func add(_ key: [UInt8], _ json: UnsafeRawBufferPointer, _ time: Int64) {
            outputs.append("\(key) \(time) \(view.describe(json, owners, shop: shop))")
        }
        if mayPass, let event = mapper.passThrough(value, latestEventTime: latest, latestUpdateTime: latest) {
            add(Array(event.customer), event.json, event.time)
        } else if case .events = mapper.read(record), mapper.events.allSatisfy({ $0.occurredAt <= latest }) {
            _ = router.route(mapper.events + mapper.refusals, receivedAt: now, now: now) {
                guard case .event(let event, let survivor) = $0 else { return outputs.append("control") }
                add(survivor ?? Array(event.customer), event.json, event.occurredAt)
            }
        }
        let changes = router.takeChanges()
        return outputs + ["\(changes.aliases.count) \(changes.bookEntries.count) \(changes.erasedRecords.count)"]
    }
}
