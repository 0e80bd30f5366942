// Tests that every kind of receiver accepts what `rfmd deliver` sends: real events, the sample that `rfmd deliver test`
// sends, and the customer profiles that `rfmd deliver sync` sends.
import Foundation
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct DeliverKinds {
        private func receivers(_ kinds: [String]) -> [String: String] {
            Dictionary(uniqueKeysWithValues: kinds.map { ($0, $0) })
        }

        @Test func mockReceiversRejectInvalidRequests() throws {
            let check = try Command.run(try MockReceivers.python(), ["-B", MockReceivers.script("check.py")])
            #expect(check.status == 0, "\(check.errorText)")
        }

        @Test(arguments: ["structured", "binary"])
        func everyKindAcceptsTheDaemonsEvents(format: String) throws {
            let eventKinds = ["webhook"] + MockReceivers.marketingSystems
            let (topics, kinds) = (try DaemonFixture("deliver-\(format)"), eventKinds + MockReceivers.chats)
            let fixture = try DeliveryFixture(topics, receivers(kinds))
            fixture.baseYAML = topics.yaml().replacing("outputs: { ", with: "outputs: { format: \(format), ")
            let daemon = try DaemonProcess(fixture.baseYAML).awaitReady()
            for kind in kinds {
                try fixture.add(
                    kind, ["wecom", "feishu"].contains(kind) ? "events: [tier], language: zh" : "events: [tier]")
            }
            let sender = try fixture.start()
            let customers = [
                "plain", "客户 7", "<!channel> & <@U1>", "<at user_id=\"all\">x</at>", "@all", "a\\b\"c", "two\nlines",
                "\u{202E}reversed", "*bold* [a](b) 🙂", String(repeating: "长", count: 40),
            ]
            let orders = try customers.enumerated().map { index, customer in
                let escaped = String(decoding: try JSONEncoder().encode(customer).dropFirst().dropLast(), as: UTF8.self)
                return NewRecord(
                    customer, purchase(escaped, "e\(index)", "120.00", "2025-01-01T10:00:00Z"),
                    timestamp: 1_735_725_600_000)
            }
            try topics.producer().send(orders, to: topics.inputs[0])
            for kind in kinds {
                let status = try fixture.awaitSettled(kind, read: customers.count)
                let taken = try fixture.receivers.taken(kind)
                #expect(status["done"] == customers.count && !taken.isEmpty, "\(status)")
                if eventKinds.contains(kind) { #expect(Set(taken.flatMap(\.events).map(\.customer)) == Set(customers)) }
            }
            let (bodies, records) = (
                try fixture.receivers.events("webhook").map(\.body), try topics.read(fixture.tierTopic)
            )
            if format == "structured" {
                #expect(Set(bodies) == Set(records.map(\.valueText)))
            } else {
                #expect(
                    records.allSatisfy { record in bodies.contains { $0.hasSuffix("\"data\":\(record.valueText)}") } })
                #expect(
                    Set(try fixture.receivers.events("webhook").map(\.id))
                        == Set(records.compactMap { $0.header("ce_id") }))
            }
            try sender.stop()
            try daemon.stop()

            guard format == "structured" else { return }
            for kind in kinds {
                let before = try fixture.receivers.taken(kind).count
                try fixture.run("test", kind)
                #expect(try fixture.receivers.taken(kind).count == before + 1, "\(kind) got no sample")
            }
        }

        @Test func syncSetsProfilesWithoutEventsAndKeepsThemCurrent() throws {
            let (shop, kinds) = (try ShopWithCockpit("deliver-sync"), MockReceivers.marketingSystems)
            try shop.simulate(days: 5)
            let (daemon, cockpit) = (try shop.startDaemon().awaitReady(), try shop.startCockpit())
            try shop.awaitExpectedState(cockpit)
            let fixture = try DeliveryFixture(shop.fixture, receivers(kinds))
            fixture.baseYAML = shop.yaml
            for kind in kinds { try fixture.add(kind, "events: [tier], to: [lost]") }
            let sender = try fixture.start()

            func expectCurrentProfiles() throws {
                var tiers: [String: String] = [:]
                for record in try shop.fixture.read(fixture.tierTopic) {
                    let customer = String(decoding: record.key ?? [], as: UTF8.self)
                    tiers[customer] = record.valueText.firstMatch(of: /"to":"(\w+)"/).map { String($0.1) }
                }
                try #require(tiers.count > 10)
                for kind in kinds {
                    var received: [String: String] = [:]
                    try wait(for: "the profiles at \(kind)", context: "\(received)\n\(tiers)\n\(sender.log)") {
                        for profile in try fixture.receivers.taken(kind).flatMap(\.profiles) where profile.tier != nil {
                            received[profile.customer] = profile.tier
                        }
                        return received == tiers
                    }
                    #expect(try fixture.receivers.events(kind).isEmpty, "\(kind)")
                }
            }
            for kind in kinds { try fixture.run("sync", kind) }
            try expectCurrentProfiles()

            let order = purchase("newcomer", "later", "120.00", "2025-01-06T21:00:00Z")
            try shop.fixture.producer().send(
                [NewRecord("newcomer", order, timestamp: 1_736_197_200_000)], to: shop.inputs[0])
            try shop.fixture.awaitEvents("the later change", daemon) {
                $0.contains { $0.key == Array("newcomer".utf8) }
            }
            try expectCurrentProfiles()
            for process in [sender, cockpit, daemon] { try process.stop() }
        }

        @Test func reloadAddsADestinationAndRotatesASecret() throws {
            let fixture = try DeliveryFixture("deliver-reload", ["first": "webhook", "second": "webhook"])
            try fixture.add("first")
            let (sender, producer) = (try fixture.start(), try fixture.topics.producer())
            try producer.send([DeliveryFixture.change(0, of: "c1")], to: fixture.tierTopic)
            try fixture.awaitSettled("first", read: 1)

            let secrets = [MockReceivers.secret, MockReceivers.nextSecret]
            fixture.destinations = [try fixture.receivers.destination("first", secrets: secrets)]
            try fixture.add("second")
            try Data(fixture.yaml.utf8).write(to: URL(filePath: sender.configuration))
            sender.signal(SIGHUP)
            try fixture.awaitStatus("second") { $0.lag != nil }
            // From here on, the receiver requires a valid signature for each secret.
            try fixture.receivers.set("first", .init(secrets: secrets))
            try producer.send([DeliveryFixture.change(1, of: "c1")], to: fixture.tierTopic)
            try fixture.awaitSettled("first", read: 2)
            try fixture.awaitSettled("second", read: 1)
            #expect(try fixture.receivers.events("first").map(\.number) == [0, 1])
            #expect(try fixture.receivers.events("second").map(\.number) == [1])
            try sender.stop()
        }
    }
}
