// Kills daemons while they run playbooks (automated campaigns). A customer who enters a playbook starts a trial,
// and is assigned either to the holdout (the control group) or to an arm (a variant). An arm emits an action, which is
// a request to contact the customer.
//
// The output topics must show that no action was lost or repeated, and that holdouts, unsubscribes, quiet hours and
// contact limits were respected.
import Foundation
import Model
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite struct PlaybookKills {
        private static let playbooks = """
            attributes: { marketing: consent }
            warnings: [{ name: silent, severity: low, when: "since_order >= 3d", cooldown: 1d }]
            contact: { at_most: { times: 2, in: 14d }, quiet: "21:00-09:00" }
            campaigns: { feedback: true }
            playbooks:
              - name: win_back
                trigger: { warning: silent }
                wait: 6h
                again: 2d
                holdout: 30%
                arms: [{ name: letter }, { name: coupon, with: { code: BACK10 } }]
              - { name: welcome, trigger: { ladder: tier, to: high_value }, again: 2d }
            """

        private struct Event {
            let type: String
            let data: [String: Any]

            init(_ record: StoredRecord) throws {
                let json = try JSONSerialization.jsonObject(with: Data(record.valueText.utf8)) as? [String: Any]
                (type, data) = (try #require(json?["type"] as? String), try #require(json?["data"] as? [String: Any]))
            }

            subscript(key: String) -> String { data[key] as? String ?? "" }
            var time: Int64 { CivilTime.parse(self["decided_at"]) ?? 0 }
        }

        /// Generates records with unpaid orders among them, and an unsubscribe after every 100th. Also returns the
        /// unsubscribe times by customer.
        private func records(seed: UInt64) -> (all: [NewRecord], unsubscribed: [String: Int64]) {
            var generator = EventGenerator(seed: seed, customers: 500, meanInterval: 300_000)
            var (records, unsubscribed) = ([NewRecord](), [String: Int64]())
            for number in 0..<24_000 {
                let record = generator.next()
                records.append(record)
                if number % 20 == 0, let time = record.timestamp { records.append(unpaidOrder(number / 20, at: time)) }
                guard number % 100 == 99, let time = record.timestamp else { continue }
                let customer = "c\(number / 100)"
                unsubscribed[customer] = time
                records.append(
                    NewRecord(
                        customer,
                        """
                        {"type":"feedback","event_id":"f\(number)","customer_id":"\(customer)","campaign":"win_back",\
                        "feedback":"unsubscribed","occurred_at":"\(CivilTime.text(time))"}
                        """, timestamp: time))
            }
            return (records, unsubscribed)
        }

        /// Returns a customer's pending or failed order, or a card test under an id that never pays.
        private func unpaidOrder(_ number: Int, at time: Int64) -> NewRecord {
            let customer = number % 3 == 0 ? "tester\(number % 50)" : "c\(number % 200)"
            return NewRecord(
                customer,
                """
                {"type":"order","event_id":"u\(number)","order_id":"u\(number)","customer_id":"\(customer)","amount":"9",\
                "status":"\(number % 3 == 1 ? "pending" : "gone")","occurred_at":"\(CivilTime.text(time))"}
                """, timestamp: time)
        }

        private func start(_ instance: String, _ fixture: DaemonFixture) throws -> DaemonProcess {
            fixture.hasPlaybooks = true
            let settings = "\(PlaybookKills.playbooks)\n\(fixture.sharing.setting)"
            return try fixture.startDaemon { ($0.instance, $0.extraYAML) = (instance, settings) }.awaitReady()
        }

        @Test(arguments: Transport.preferring(.kafka))
        func killsLoseNoActionAndBreakNoGuarantee(on transport: Transport) throws {
            var random = TestRandom("killsLoseNoActionAndBreakNoGuarantee")
            let fixture = try DaemonFixture("playbooks", on: transport)
            let (all, unsubscribed) = records(seed: random.seed)
            let (names, producer) = (fixture.sharing.instances, try fixture.producer())
            var daemons = [try start(names[0], fixture)]
            let collector = try JournalCollector(fixture)
            daemons += try names.dropFirst().map { try start($0, fixture) }
            for daemon in daemons { try daemon.awaitCurrentStatus(fixture.sharing.status) }
            let perRound = all.count / 4 + 1
            for (round, first) in stride(from: 0, to: all.count, by: perRound).enumerated() {
                for record in all[first...].prefix(perRound) { try producer.send(record, to: fixture.inputs[0]) }
                try producer.flush()
                // This sleep picks the moment of the crash. It does not wait for anything.
                usleep(UInt32(random.nextInt(300)) * 1_000)
                try daemons[round % names.count].kill9()
                daemons[round % names.count] = try start(names[round % names.count], fixture)
            }
            try fixture.awaitDrained(daemons[0])
            for daemon in daemons { try daemon.stop() }
            _ = try Auditor(fixture).run(collector)

            let baseline = try fixture.baseline()
            let uninterrupted = try start("one", baseline)
            try baseline.awaitDrained(uninterrupted)
            try uninterrupted.stop()
            let runs = try [fixture, baseline].map { run in
                eventsByCustomer(try run.events()) { $0.replacingOccurrences(of: run.name, with: "") }
            }
            #expect(firstDifference(runs[0], runs[1]) == nil, "seed \(random.seed)")
            #expect(try !fixture.events().contains { $0.valueText.contains("tester") })
            try checkGuarantees(fixture, unsubscribed)
        }

        private func checkGuarantees(_ fixture: DaemonFixture, _ unsubscribed: [String: Int64]) throws {
            let trials = try fixture.read(fixture.outputs.trials).map(Event.init)
            let actions = try fixture.read(fixture.outputs.actions).map(Event.init)
            let entries = trials.filter { $0.type == "rfm.trial.entered.v1" }
            let due = actions.filter { $0.type == "rfm.action.due.v1" }
            #expect(due.count > 200 && actions.count > due.count)
            #expect(Set(trials.map { $0["reason"] }).isSuperset(of: ["cap", "consent", "ordered"]))

            #expect(Set(due.map { $0["trial"] }).count == due.count)
            #expect(
                due.map { $0["trial"] }.sorted()
                    == entries.filter { $0["arm"] != "holdout" }.map { $0["trial"] }.sorted())
            let heldOut = Set(entries.filter { $0["arm"] == "holdout" }.map { $0["customer_id"] })
            #expect(heldOut.count > 20)
            #expect(!actions.contains { $0["playbook"] == "win_back" && heldOut.contains($0["customer_id"]) })
            #expect(!due.contains { $0.time > unsubscribed[$0["customer_id"]] ?? .max })
            #expect(due.allSatisfy { (9..<21).contains($0.time / 3_600_000 % 24) })
            for (customer, own) in Dictionary(grouping: entries, by: { $0["customer_id"] }) {
                let times = own.map(\.time)
                #expect(zip(times, times.dropFirst(2)).allSatisfy { $1 - $0 >= 14 * 86_400_000 }, "\(customer)")
            }
        }
    }
}
