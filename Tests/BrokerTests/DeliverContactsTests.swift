// Tests that the sender, `rfmd deliver`, delivers tag events under a customer's email address and never stores or logs
// that address. It looks the address up in the cockpit, rfmd's web dashboard and query API. The daemon, the cockpit and
// the sender are all real processes.
import Foundation
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct DeliverContacts {
        @Test func aQueuedEventRespectsALaterRefusalWithoutACockpit() throws {
            let shop = try ShopWithCockpit("deliver-refusal")
            let fixture = try DeliveryFixture(shop.fixture, ["klaviyo": "klaviyo"])
            fixture.baseYAML =
                shop.yaml.replacing("topics: { ", with: "topics: { tags: \(shop.fixture.name).tags, ") + """
                    attributes: { marketing: consent }
                    tags: [{ name: buyer, when: "orders(90d) >= 1" }]

                    """
            try fixture.add("klaviyo", "events: [tags]")
            try fixture.receivers.set("klaviyo", .init(faults: ["fail"]))
            let daemon = try DaemonProcess(fixture.baseYAML).awaitReady()
            let (sender, producer) = (try fixture.start(), try shop.fixture.producer())
            func send(_ id: String, _ type: String, _ members: String) throws {
                let json = """
                    {"type":"\(type)","event_id":"\(type)\(id)","customer_id":"\(id)","occurred_at":"2025-01-01T10:00:00Z",\(members)}
                    """
                try producer.send([NewRecord(id, json, timestamp: 1_735_725_600_000)], to: shop.inputs[0])
            }
            for id in ["c1", "c2"] { try send(id, "purchase", #""order_id":"\#(id)","amount":"9.00""#) }
            try fixture.awaitStatus("klaviyo") { $0["waiting"] == 2 }
            try send("c1", "profile", #""attributes":{"marketing":false}"#)
            try fixture.awaitStatus("klaviyo") { $0["skipped"] == 1 }
            try fixture.receivers.set("klaviyo", .init())
            try fixture.awaitSettled("klaviyo", read: 2)
            #expect(try fixture.receivers.events("klaviyo").map(\.customer) == ["c2"])
            for process in [sender, daemon] { try process.stop() }
        }

        @Test func tagEventsAreDeliveredByEmailAddressWithoutStoringTheAddress() throws {
            let (shop, kinds) = (try ShopWithCockpit("deliver-contacts"), ["klaviyo", "customerio", "braze"])
            let fixture = try DeliveryFixture(
                shop.fixture, Dictionary(uniqueKeysWithValues: (kinds + ["webhook"]).map { ($0, $0) }))
            fixture.baseYAML =
                shop.yaml.replacing("topics: { ", with: "topics: { tags: \(shop.fixture.name).tags, ") + """
                    attributes: { email: contact, marketing: consent }
                    tags: [{ name: buyer, when: "orders(90d) >= 1" }, { name: regular, when: "orders(90d) >= 2" }]

                    """
            for kind in kinds + ["webhook"] { try fixture.add(kind, "events: [tags], tags: buyer, contact: email") }
            let daemon = try DaemonProcess(fixture.baseYAML).awaitReady()
            let (sender, producer) = (try fixture.start(), try shop.fixture.producer())
            func send(_ customer: String, _ id: String, _ members: String) throws {
                let json = """
                    {"event_id":"\(id)","customer_id":"\(customer)","occurred_at":"2025-01-01T10:00:00Z",\(members)}
                    """
                try producer.send([NewRecord(customer, json, timestamp: 1_735_725_600_000)], to: shop.inputs[0])
            }
            let attributes = [
                "c1": #""email":"ann@private.example""#, "c2": #""marketing":true"#,
                "c3": #""email":"bob@private.example","marketing":false"#,
            ]
            for (customer, values) in attributes {
                try send(
                    customer, "e-\(customer)",
                    #""type":"purchase","order_id":"o-\#(customer)","amount":"9.00","attributes":{\#(values)}"#)
            }

            // The marketing systems skip the customer who refused consent. The messages for the other two customers
            // wait, because the cockpit is not running yet.
            for kind in kinds {
                try fixture.awaitStatus(kind) { $0.state == "stalled" && $0["waiting"] == 2 && $0["skipped"] == 1 }
            }
            // This receiver quotes the address in its errors.
            try fixture.receivers.set("klaviyo", .init(faults: ["fail"]))
            let cockpit = try DaemonProcess(fixture.baseYAML, subcommand: "cockpit")
            try wait(for: "an error from the receiver", context: sender.log) {
                try fixture.run("list", "klaviyo", "--all").contains("cannot serve")
            }
            var written = try fixture.page("/status") + fixture.page("/metrics") + fixture.run("list", "--all")
            try fixture.receivers.set("klaviyo", .init())
            for kind in kinds {
                let status = try fixture.awaitSettled(kind, read: 3)
                #expect(status["done"] == 1 && status["refused"] == 1, "\(status)")
                #expect(try fixture.receivers.events(kind).map(\.customer) == ["ann@private.example"])
                #expect(try fixture.receivers.taken(kind).flatMap(\.profiles).map(\.tags) == [["buyer": true]])
            }
            try fixture.awaitSettled("webhook", read: 3)
            let bodies = try fixture.receivers.events("webhook").map(\.body)
            #expect(bodies.count == 2 && bodies.allSatisfy { $0.contains("rfm.tag.entered.v1") })
            #expect(bodies.contains { $0.contains(#""contacts":{"email":"ann@private.example"},"customer_id":"c1""#) })

            try send("c2", "p", #""type":"profile","attributes":{"email":"cat@private.example"}"#)
            try wait(for: "the retried message", context: sender.log) {
                try fixture.run("retry", "braze", "--all")
                return try fixture.awaitSettled("braze", read: 3)["done"] == 2
            }
            #expect(try fixture.receivers.events("braze").last?.customer == "cat@private.example")

            let before = try fixture.receivers.taken("customerio").count
            #expect(try fixture.run("sync", "customerio").contains("Left out 1 customer"))
            try fixture.awaitSettled("customerio", read: 6)
            let synced = try fixture.receivers.taken("customerio").dropFirst(before).flatMap(\.profiles)
            #expect(synced.map(\.customer).sorted() == ["ann@private.example", "cat@private.example"])
            #expect(synced.allSatisfy { $0.tags == ["buyer": true, "regular": false] })

            // After a sync, a tag that the filter excludes still updates the profile.
            try send("c1", "again", #""type":"purchase","order_id":"o2","amount":"9.00""#)
            try wait(for: "the second tag on the profile", context: sender.log) {
                try fixture.receivers.taken("customerio").flatMap(\.profiles).contains { $0.tags == ["regular": true] }
            }
            #expect(try fixture.receivers.events("customerio").count == 1)

            // Read the queue files before the sender stops, while their write-ahead logs still hold deleted messages.
            for file in try FileManager.default.contentsOfDirectory(atPath: fixture.queues.url.path) {
                written += String(decoding: try Data(contentsOf: fixture.queues.url(file)), as: UTF8.self)
            }
            for process in [sender, cockpit, daemon] { try process.stop() }
            let everything = Data((written + sender.log).utf8)
            #expect(everything.range(of: Data("rfm.tag.entered.v1".utf8)) != nil)
            #expect(everything.range(of: Data("private.example".utf8)) == nil)
        }
    }
}
