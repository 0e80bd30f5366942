// Tests that a real cockpit records and measures a playbook that is added by a reload, and keeps the results. The
// cockpit is rfmd's web UI and query API, and a playbook is an automated campaign.
import Foundation
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct CockpitCampaigns {
        @Test func resultsOutliveThePlaybookItsTopicAndARestart() throws {
            let shop = try ShopWithCockpit("campaigns")
            let trials = "\(shop.fixture.name).trials"
            let file = shop.files.url("cockpit-data").appending(path: "campaigns.db").path
            let topics = "topics: { trials: \(trials), actions: \(shop.fixture.name).actions, "
            let plain =
                shop.yaml.replacing("topics: { ", with: topics)
                + "warnings: [{ name: quiet, severity: low, when: \"recency >= 3\" }]\n"
            let playbook =
                "playbooks: [{ name: nudge, trigger: { warning: quiet }, holdout: 50%, measure: { for: 5d } }]\n"
            func counts() throws -> [Int] {
                let run = try shop.command("campaigns", "--json")
                let response = try? JSONSerialization.jsonObject(with: Data(run.outputText.utf8)) as? [String: Any]
                guard let campaign = (response?["campaigns"] as? [[String: Any]])?.first else { return [] }
                let groups = (campaign["arms"] as? [Any] ?? []) + [campaign["baseline"] as Any]
                let buyers = groups.compactMap { ($0 as? [String: Any])?["buyers"] as? Int }.reduce(0, +)
                return [campaign["entered"] as? Int ?? -1, campaign["measured"] as? Int ?? -1, buyers]
            }

            try shop.simulate(days: 2)
            let daemon = try DaemonProcess(plain).awaitReady()
            let first = try DaemonProcess(plain, subcommand: "cockpit").awaitReady()
            try shop.fixture.awaitDrained(daemon)
            #expect(!FileManager.default.fileExists(atPath: file))

            #expect(try daemon.reload(plain + playbook) == nil)
            try shop.simulate(days: 40)
            try shop.fixture.awaitDrained(daemon)
            let entered = Set(
                try shop.fixture.read(trials).filter { $0.valueText.contains("rfm.trial.entered.v1") }
                    .compactMap { $0.valueText.firstMatch(of: /"customer_id":"(\w+)"/)?.1 })
            try #require(entered.count > 10)
            try wait(for: "every entry to be measured", context: first.log) {
                try counts().prefix(2) == [entered.count, entered.count]
            }
            let measured = try counts()
            #expect(measured[2] > 0)

            try first.stop()
            try daemon.stop()
            try shop.fixture.brokers.delete(trials)
            let second = try DaemonProcess(plain, subcommand: "cockpit").awaitReady()
            try wait(for: "the stored results", context: second.log) { try counts() == measured }
            try second.stop()
        }
    }
}
