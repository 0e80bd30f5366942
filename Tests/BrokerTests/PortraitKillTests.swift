// Kills a daemon that keeps portraits: each customer's attributes, tags and preferences. Consumers must see the same
// events as in an uninterrupted run.
import Foundation
import Model
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite struct PortraitKills {
        private static let declarations = """
            attributes: { region: text, born: date, marketing: consent, email: contact }
            dimensions: [category]
            actions: [cart]
            tags:
              - { name: east, when: 'customer.region == "east"' }
              - { name: reachable, when: customer.marketing }
              - { name: adult, when: 'years(customer.born) >= 18' }
              - { name: likes_tea, when: 'top(category, 30d) == "tea"' }
              - { name: left_cart, when: 'since("cart") > 2h && clicks(7d, "cart") > 0' }
            """
        private static let start: Int64 = 1_735_689_600_000

        /// Returns generated records with portrait data, and the customers who opted out. Profile updates have
        /// out-of-order event times. Every fifth customer opts out once. Their later orders and backfilled profiles
        /// claim consent again, which must not undo the opt-out.
        private func records(_ count: Int, _ random: inout TestRandom) -> (all: [NewRecord], refused: Set<String>) {
            var generator = EventGenerator(seed: random.seed, customers: 500, meanInterval: 300_000)
            var (records, refused) = ([NewRecord](), Set<String>())
            for number in 0..<count {
                var record = generator.next()
                let (customer, time) = (String(decoding: record.key ?? [], as: UTF8.self), record.timestamp ?? 0)
                let fields =
                    #","category":["\#(["tea", "mug"][random.nextInt(2)])"],"action":"cart","attributes":{"marketing":true}}"#
                record.value = record.value.map { $0.dropLast() + fields.utf8 }
                records.append(record)
                guard number % 5 == 0 else { continue }
                let optsOut = customer.hasSuffix("0") || customer.hasSuffix("5")
                let isRefusal = optsOut && refused.insert(customer).inserted
                let attributes = """
                    {"region":"\(["east", "west"][random.nextInt(2)])","born":"2007-02-\(10 + random.nextInt(18))",\
                    "marketing":\(!isRefusal),"email":"\(customer)@private.example"}
                    """
                let occurredAt = CivilTime.text(time - Int64(random.nextInt(20)) * 86_400_000)
                records.append(
                    NewRecord(
                        customer,
                        #"{"type":"profile","event_id":"p\#(number)","customer_id":"\#(customer)","occurred_at":"\#(occurredAt)","attributes":\#(attributes)}"#,
                        timestamp: time,
                        headers: optsOut && !isRefusal ? [RecordHeader(name: "rfm-backfill", value: nil)] : []))
            }
            return (records, refused)
        }

        @Test(arguments: Transport.preferring(.kafka))
        func killsChangeNoTagAndUndoNoOptOut(on transport: Transport) throws {
            var random = TestRandom("killsChangeNoTagAndUndoNoOptOut")
            let configure: (inout DaemonFixture.Options) -> Void = { $0.extraYAML = PortraitKills.declarations }
            let fixture = try DaemonFixture("portraits", on: transport)
            fixture.hasTags = true
            let (all, refused) = records(24_000, &random)
            let producer = try fixture.producer()
            var (collector, log): (JournalCollector?, String) = (nil, "")
            for (round, start) in stride(from: 0, to: all.count, by: all.count / 4 + 1).enumerated() {
                let daemon = try fixture.startDaemon(configure).awaitReady()
                if collector == nil { collector = try JournalCollector(fixture) }
                for record in all[start...].prefix(all.count / 4 + 1) {
                    try producer.send(record, to: fixture.inputs[0])
                }
                try producer.flush()
                if round == 0 {
                    try fixture.awaitDrained(daemon)
                    try daemon.stop()
                } else {
                    // This sleep picks the moment of the crash. It does not wait for anything.
                    usleep(UInt32(random.nextInt(400)) * 1_000)
                    try daemon.kill9()
                }
                log += daemon.log
            }
            let last = try fixture.startDaemon(configure).awaitReady()
            try fixture.awaitDrained(last)
            try last.stop()
            #expect(log.contains("from=\"snapshot of batch"))
            _ = try Auditor(fixture).run(try #require(collector))

            let baseline = try fixture.baseline()
            baseline.hasTags = true
            let uninterrupted = try baseline.startDaemon(configure).awaitReady()
            try baseline.awaitDrained(uninterrupted)
            try uninterrupted.stop()
            let events = try fixture.events()
            let withKills = eventsByCustomer(events) { $0.replacingOccurrences(of: fixture.name, with: "") }
            let withoutKills = eventsByCustomer(try baseline.events()) {
                $0.replacingOccurrences(of: baseline.name, with: "")
            }
            #expect(firstDifference(withKills, withoutKills) == nil, "seed \(random.seed)")

            let tags = try fixture.read(fixture.outputs.tags).map(\.valueText)
            for tag in ["east", "reachable", "adult", "likes_tea", "left_cart"] {
                #expect(
                    tags.contains { $0.contains("rfm.tag.entered.v1") && $0.contains(#""tag":"\#(tag)""#) }, "\(tag)")
            }
            #expect(tags.contains { $0.contains(#""tag":"adult""#) && $0.contains(#""kind":"deadline""#) })
            #expect(!(log + last.log + events.map(\.valueText).joined()).contains("private.example"))
            // Once an event has shown that a customer refused consent, all of their later events must show it too.
            var hasRefused: Set<String> = []
            for record in try fixture.read(fixture.outputs.tags) {
                let customer = String(decoding: record.key ?? [], as: UTF8.self)
                let isRefused = record.valueText.contains(#""consents":{"marketing":false}"#)
                #expect(isRefused || !hasRefused.contains(customer), "\(record.valueText)")
                if isRefused { hasRefused.insert(customer) }
            }
            #expect(hasRefused.count > 20 && hasRefused.isSubset(of: refused))
        }
    }
}
