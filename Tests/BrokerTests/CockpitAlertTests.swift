// Tests that a cockpit (rfmd's web UI and query API) publishes its alerts to a topic, and remembers them across a
// restart.
import Foundation
import TestSupport
import Testing

extension TransportTests {
    @Suite(.prefersLog) struct CockpitAlerts {
        @Test func aBurstOfDeadLettersRaisesOneAlert() throws {
            let shop = try ShopWithCockpit("alerts")
            let (fixture, topic) = (shop.fixture, "\(shop.fixture.name).alerts")
            try shop.simulate(days: 3)
            try fixture.producer().send(
                (0..<8).map { NewRecord("c1", "no JSON \($0)") }, to: fixture.inputs[0], partition: 1)
            let daemon = try shop.startDaemon().awaitReady()
            try fixture.awaitDrained(daemon)
            let yaml = shop.yaml.replacing("cockpit: {", with: "cockpit: { alerts: true,")
                .replacing("topics: {", with: "topics: { alerts: \(topic),")

            let first = try DaemonProcess(yaml, subcommand: "cockpit")
            try first.awaitLog("open=1 events=1")
            try wait(for: "the alert", context: first.log) {
                (try? fixture.read(topic, partitions: 1))?.isEmpty == false
            }
            try first.kill9()
            // Delete the history database. The open alerts must not depend on it.
            for name in ["history.db", "history.db-wal", "history.db-shm"] {
                try? FileManager.default.removeItem(at: shop.files.url("cockpit-data/\(name)"))
            }
            let second = try DaemonProcess(yaml, subcommand: "cockpit")
            try second.awaitLog("open=1 events=0")
            try second.stop()
            try daemon.stop()

            // The kill may have come before the brokers' acknowledgement was stored. The event is then published again
            // with the same bytes.
            let records = try fixture.read(topic, partitions: 1)
            #expect(Set(records.map(\.valueText)).count == 1)
            let record = try #require(records.first)
            #expect(record.key == Array("rejected".utf8))
            #expect(record.valueText.contains(#""type":"rfm.alert.raised.v1""#))
            #expect(record.valueText.contains(#""value":8,"usual":0,"unit":"count""#), "\(record.valueText)")
        }
    }
}
