// Kills a daemon while visitors click, log in, buy and expire. Each click must reach its person exactly once.
import Foundation
import Model
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite struct VisitorKills {
        private func record(_ type: String, _ id: String, day: Int64, _ more: String) -> NewRecord {
            let time = CivilTime.text(1_735_689_600_000 + day * CivilTime.millisecondsPerDay)
            return NewRecord(
                id,
                #"{"type":"\#(type)","event_id":"\#(id)-\#(day)","customer_id":"\#(id)","occurred_at":"\#(time)",\#(more)}"#
            )
        }

        /// Everyone clicks on days 0 and 1. Then a quarter each logs in, buys, logs in too late, and never returns.
        private func records(day: Int64) -> [NewRecord] {
            (0..<400).compactMap { number in
                switch (day, number % 4) {
                case (0...1, _): record("click", "v\(number)", day: day, #""anonymous":true,"action":"cart""#)
                case (2, 0), (20, 2): record("click", "u\(number)", day: day, #""also":["v\#(number)"]"#)
                case (2, 1): record("purchase", "v\(number)", day: day, #""anonymous":true,"amount":"5""#)
                default: nil
                }
            }
        }

        @Test(arguments: Transport.preferring(.kafka))
        func killsLoseNoClickAndAnnounceNoVisitor(on transport: Transport) throws {
            var random = TestRandom("killsLoseNoClickAndAnnounceNoVisitor")
            let (fixture, files) = (try DaemonFixture("visitors", on: transport, partitions: 1), try TemporaryFolder())
            (fixture.hasIdentity, fixture.hasErasure, fixture.hasTags) = (true, true, true)
            let yaml = fixture.yaml {
                $0.extraYAML = """
                    partitions: 2
                    identity: {}
                    erasure: {}
                    visitors: { keep: 10d }
                    actions: [cart]
                    tags: [{ name: twice, when: 'clicks(90d, "cart") == 2' }]
                    cockpit: { listen: "127.0.0.1:0", socket: "\(files.url("socket").path)", folder: "\(files.url("cockpit").path)" }
                    deliver: { folder: "\(files.url("queues").path)" }
                    """
            }
            func rfmd(_ arguments: String...) throws -> String {
                let path = try files.write(yaml, to: "rfmd.yaml")
                let result = try Command.run(try Repository.binary(), arguments + ["--config", path])
                return result.outputText + result.errorText
            }
            func keys(_ topic: String) throws -> [String] {
                try fixture.read(topic, partitions: 2).map { String(decoding: $0.key ?? [], as: UTF8.self) }
            }
            let producer = try fixture.producer()
            var daemon = try DaemonProcess(yaml).awaitReady()
            let cockpit = try DaemonProcess(yaml, subcommand: "cockpit").awaitReady()
            for day: Int64 in [0, 1, 2, 20] {
                try producer.send(records(day: day), to: fixture.inputs[0])
                if day == 0 {
                    try wait(for: "the last visitor") { try rfmd("explain", "v399").contains("anonymous visitor") }
                    let search = try rfmd("erase", "--verify", "v399", "--json")
                    #expect(search.contains(/"kind":"state"[^}]*"copies":1/), "\(search)")
                    try daemon.stop()
                } else {
                    // This sleep picks the moment of the crash. It does not wait for anything.
                    usleep(UInt32(random.nextInt(600)) * 1_000)
                    try daemon.kill9()
                }
                daemon = try DaemonProcess(yaml).awaitReady()
            }
            let joined = stride(from: 0, to: 400, by: 4).flatMap { ["u\($0)", "v\($0 + 1)"] }
            let customers = Set(joined + stride(from: 2, to: 400, by: 4).map { "u\($0)" })
            let tiers = fixture.outputs.topic(ofLadder: "tier")
            try wait(for: "every customer's tier") { try customers.isSubset(of: keys(tiers)) }
            try wait(for: "the expiry") {
                try rfmd("explain", "v399").contains(/no customer 'v399'(?!.*visitor)/.dotMatchesNewlines())
            }
            try daemon.stop()
            try cockpit.stop()
            #expect(try Set(keys(tiers)) == customers)
            #expect(try keys(fixture.outputs.tags).sorted() == joined.sorted(), "seed \(random.seed)")
            #expect(try keys(fixture.outputs.identity).isEmpty)
        }
    }
}
