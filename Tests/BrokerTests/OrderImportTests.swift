// Tests `rfmd import --send` alongside a running daemon. Imported orders are backfill: they are added to the customers
// from the live topic, and emit no events. With `--fit`, the import also publishes a fit, which is the churn model and
// the statistics estimated from the orders. Some inputs go through the intake, the stage that maps and repartitions
// records.
import Foundation
import Model
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct OrderImport {
        private func send(_ orders: String, _ config: String, _ options: String...) throws -> Command {
            let folder = try TemporaryFolder()
            let file = try folder.write(orders, to: "orders.csv")
            return try Command.run(
                try Repository.binary(), ["import", file, "--zone", "UTC", "--send", "--config", config] + options)
        }

        /// Replays an event topic and returns each customer's order count and total spend.
        private func customers(_ fixture: DaemonFixture, _ topic: String) throws -> [String: String] {
            struct Customer: Decodable {
                var customerId: String
                var ordersTotal: Int
                var spendTotal: String
            }
            let folder = try TemporaryFolder()
            let config = try folder.write(
                """
                \(fixture.storeYAML())
                inputs: [ { topic: \(topic) } ]
                money: { currency: EUR, rates: { USD: "0.90" } }
                """, to: "rfmd.yaml")
            let state = folder.url("state.ndjson")
            let arguments = ["replay", "--config", config, "--topic", topic, "--state", state.path]
            let result = try Command.run(try Repository.binary(), arguments)
            #expect(result.status == 0, "\(result.errorText)")
            let lines = try String(contentsOf: state, encoding: .utf8).split(separator: "\n")
            let decoder = JSONDecoder()
            decoder.keyDecodingStrategy = .convertFromSnakeCase
            let all = try lines.map { try decoder.decode(Customer.self, from: Data($0.utf8)) }
            return Dictionary(
                uniqueKeysWithValues: all.map { ($0.customerId, "\($0.ordersTotal) \($0.spendTotal)") })
        }

        /// Returns 20 weeks of orders. With a fit of these orders, a fifth of the customers are in the High value tier.
        /// Without a fit, more than half are.
        private func weeklyOrders(customers: Int) -> String {
            var rows = "order_id,customer_id,created_at,total,currency\n"
            for customer in 0..<customers {
                for week in stride(from: customer % 5, to: 20, by: 1 + customer % 7) {
                    let time = (Date() - (Double(week) * 7 + 1.5) * 86_400).ISO8601Format()
                    rows += "o\(customer)-\(week),K\(customer),\(time),\(1 + customer % 4).\(10 + customer % 90),EUR\n"
                }
            }
            return rows
        }

        private func adaptive(_ options: inout DaemonFixture.Options) {
            (options.preset, options.clock, options.emitFrom) = ("adaptive", "wall", nil)
            options.extraYAML = "money: { currency: EUR }"
        }

        @Test(.needsKafka, arguments: [true, false]) func aFitOnTheImportEmitsNoEvents(isRunning: Bool) throws {
            let fixture = try DaemonFixture("import-fit", partitions: 3)
            let folder = try TemporaryFolder()
            let config = try folder.write(fixture.yaml(adaptive), to: "rfmd.yaml")
            let orders = weeklyOrders(customers: 300)
            let early = try send(orders, config, "--fit")
            #expect(early.status == 1 && early.errorText.contains("Start `rfmd run --config "), "\(early.errorText)")
            #expect(try fixture.read(fixture.inputs[0]).isEmpty)

            var daemon = try fixture.startDaemon(adaptive).awaitReady()
            if !isRunning { try daemon.stop() }
            let sent = try send(orders, config, "--fit")
            try #require(
                sent.status == 0 && sent.outputText.contains("Published the fit"), "\(sent.outputText)\(sent.errorText)"
            )
            #expect(sent.outputText.contains(": \(orders.split(separator: "\n").count - 1) orders, 0 refunds\n"))
            #expect(sent.errorText.contains("rfmd cockpit --config ") && !sent.errorText.contains("rfmd fit --apply"))
            if !isRunning { daemon = try fixture.startDaemon(adaptive).awaitReady() }
            try fixture.awaitDrained(daemon)
            let query = try Command.run(
                try Repository.binary(), ["query", "--config", config, "--count", "tier == \"high_value\""])
            #expect(
                (30...90).contains(Int(query.outputText.filter(\.isNumber)) ?? 0),
                "\(query.outputText)\(query.errorText)")
            #expect(try send(orders, config, "--fit").outputText.contains("already have a fit"))
            try fixture.awaitDrained(daemon)
            try daemon.stop()
            #expect(try fixture.events().isEmpty)
        }

        @Test func tooFewCustomersAreSentWithoutAFit() throws {
            let fixture = try DaemonFixture("import-few", partitions: 1)
            let daemon = try fixture.startDaemon(adaptive).awaitReady()
            let sent = try send(weeklyOrders(customers: 3), daemon.configuration, "--fit")
            #expect(sent.status == 0 && sent.outputText.contains("sent without a fit"), "\(sent.errorText)")
            #expect(try !fixture.read(fixture.inputs[0]).isEmpty)
            let plain = try send(weeklyOrders(customers: 3), daemon.configuration)
            #expect(plain.errorText.contains("rfmd fit --apply --config "), "\(plain.errorText)")
            try daemon.stop()
        }

        @Test(.needsKafka, arguments: [false, true]) func theErrorForAMissingTopicSaysHowToCreateIt(hasIntake: Bool)
            throws
        {
            let fixture = try DaemonFixture("import-missing", createsInputs: false)
            let folder = try TemporaryFolder()
            let yaml = fixture.yaml {
                $0.inputYAML = "  - { topic: \(fixture.inputs[0]), intake: \(hasIntake) }"
                $0.extraYAML = "money: { currency: EUR }"
            }
            let sent = try send(weeklyOrders(customers: 1), try folder.write(yaml, to: "rfmd.yaml"))
            #expect(sent.status == 1 && sent.errorText.contains("Start `rfmd run") == hasIntake, "\(sent.errorText)")
            #expect(sent.errorText.contains("--create --topic \(fixture.inputs[0])\n") != hasIntake)
        }

        /// The export contains every order in the topic, including some that are so old that rfmd keeps only their
        /// totals.
        @Test func ordersAlreadyInTheTopicAreNotCountedTwice() throws {
            let fixture = try DaemonFixture("already-sent", partitions: 1)
            let producer = try fixture.producer()
            var rows = "order_id,customer_id,created_at,total,currency\n"
            for (number, days) in [700, 600, 450, 390, 200, 50, 5].enumerated() {
                let date = Date(timeIntervalSinceNow: -86_400 * Double(days))
                let time = date.ISO8601Format()
                let event = purchase("K17", "e\(number)", "10.00", time, extraFields: ",\"order_id\":\"o\(number)\"")
                try producer.send(
                    [NewRecord("K17", event, timestamp: Int64(date.timeIntervalSince1970 * 1_000))],
                    to: fixture.inputs[0]
                )
                rows += "o\(number),K17,\(time),10.00,EUR\n"
            }
            let folder = try TemporaryFolder()
            let config = try folder.write(fixture.yaml { $0.extraYAML = "money: { currency: EUR }" }, to: "rfmd.yaml")
            for _ in 0..<2 {
                let sent = try send(rows, config)
                #expect(sent.status == 0 && sent.outputText.contains("7 events were sent"), "\(sent.errorText)")
                #expect(try customers(fixture, fixture.inputs[0]) == ["K17": "7 70.00"])
            }
        }

        /// In binary mode, only the headers give the kind, the customer and the time of a CloudEvent.
        @Test func binaryCloudEventsAreMatchedWithTheFiles() throws {
            let fixture = try DaemonFixture(
                "binary", inputs: ["cloud", "history"].map { "\($0)-\(UUID().uuidString.prefix(6))" }, partitions: 1)
            let attributes = [
                ("ce_type", "purchase"), ("ce_id", "e1"), ("ce_subject", "K17"), ("ce_time", "2025-03-14T10:00:00Z"),
            ]
            let headers = attributes.map { RecordHeader(name: $0.0, value: Array($0.1.utf8)) }
            let data = "{\"order_id\":\"o1\",\"amount\":\"50.00\"}"
            try fixture.producer().send([NewRecord("K17", data, headers: headers)], to: fixture.inputs[0])
            let yaml = fixture.yaml {
                $0.inputYAML =
                    "  - { topic: \(fixture.inputs[0]), format: cloudevents }\n  - { topic: \(fixture.inputs[1]) }"
                $0.extraYAML = "money: { currency: EUR }"
            }
            let folder = try TemporaryFolder()
            let config = try folder.write(yaml, to: "rfmd.yaml")
            let sent = try send("order no,date,customer,total\nX-1,2025-03-14,K17,50.00\n", config)
            #expect(
                sent.status == 1 && sent.errorText.contains("the order 'X-1' in the files has the id 'o1'"),
                "\(sent.outputText)\(sent.errorText)")
        }

        /// A refund that rfmd rejects is never deducted, so it cannot be deducted twice.
        @Test(arguments: [("5.00", true), ("five", false)])
        func onlyAValidLaterRefundRequiresTheExportTime(amount: String, isRefused: Bool) throws {
            let fixture = try DaemonFixture("later-refund", partitions: 1)
            let producer = try fixture.producer()
            let now = Date().ISO8601Format()
            let refund = purchase("K17", "r1", amount, now, extraFields: ",\"order_id\":\"o1\"")
                .replacing("purchase", with: "refund")
            try producer.send([NewRecord("K17", refund)], to: fixture.inputs[0])
            let folder = try TemporaryFolder()
            let config = try folder.write(fixture.yaml { $0.extraYAML = "money: { currency: EUR }" }, to: "rfmd.yaml")
            let sent = try send("order no,date,customer,total,refunded\no1,2025-03-14,K17,50.00,10.00\n", config)
            #expect(sent.status == (isRefused ? 1 : 0), "\(sent.errorText)")
            #expect(sent.errorText.contains("order 'o1' has a live refund") == isRefused)
        }

        /// Live records identify customers by id and guests by email address. The order export has only addresses, and
        /// the customer export has ids for everyone.
        @Test(arguments: [false, true]) func importedAndLiveShopCustomersAreMerged(hasCustomers: Bool) throws {
            let fixture = try DaemonFixture("shop", partitions: 2)
            let lines = try Repository.text("Tests/IntakeTests/Topics/shopify/records.ndjson").split(separator: "\n")
                .prefix(8)
            let producer = try fixture.producer()
            for line in lines {
                let record = try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any] ?? [:]
                let headers = (record["headers"] as? [String: String] ?? [:]).map {
                    RecordHeader(name: $0.key, value: Array($0.value.utf8))
                }
                let value = try JSONSerialization.data(withJSONObject: record["value"] ?? [:])
                let timestamp = (record["timestamp"] as? NSNumber)?.int64Value
                try producer.send(
                    [NewRecord(key: nil, value: Array(value), timestamp: timestamp, headers: headers)],
                    to: fixture.inputs[0])
            }
            let configure: (inout DaemonFixture.Options) -> Void = {
                $0.clock = "wall"
                $0.emitFrom = nil
                $0.inputYAML = "  - { topic: \(fixture.inputs[0]), format: shopify }"
                $0.extraYAML = "money: { currency: EUR, rates: { USD: \"0.90\" } }\npartitions: 2"
            }
            let daemon = try fixture.startDaemon(configure).awaitReady()
            let events = fixture.outputs.events
            try wait(for: "the live records", context: daemon.log) { try fixture.read(events).count == 7 }
            let histories = Repository.root.appending(path: "Tests/ImportTests/Histories").path()
            let folder = try TemporaryFolder()
            let config = try folder.write(fixture.yaml(configure), to: "rfmd.yaml")
            let customerArguments =
                hasCustomers ? ["--customers", "\(histories)/shopify-customers/customers_export.csv"] : []
            let sent = try Command.run(
                try Repository.binary(),
                ["import", "\(histories)/shopify-orders/orders_export.csv", "--send", "--config", config]
                    + customerArguments)
            #expect(sent.status == 0, "\(sent.errorText)")
            #expect(
                try customers(fixture, events) == ["7402118864129": "3 234.70", "bo.lind@example.com": "2 89.90"])
            try daemon.stop()
        }

        /// The customer once had an account and now buys as a guest. Later updates to their old orders must go to the
        /// same customer, whether they name the old account or no customer at all.
        @Test func importedOrdersKeepTheirAssignedCustomer() throws {
            let fixture = try DaemonFixture("owners", partitions: 2)
            let configure: (inout DaemonFixture.Options) -> Void = {
                $0.clock = "wall"
                $0.emitFrom = nil
                $0.inputYAML = "  - { topic: \(fixture.inputs[0]), format: shopify }"
                $0.extraYAML = "money: { currency: EUR }\npartitions: 2"
            }
            let producer = try fixture.producer()
            let now = Date()
            func text(_ date: Date) -> String { date.ISO8601Format() }
            let old = text(now - 60 * 86_400)
            func send(_ json: String) throws {
                try producer.send([NewRecord(key: nil, value: Array(json.utf8))], to: fixture.inputs[0])
            }
            func order(_ id: Int, _ customer: String, _ total: String, created: String) -> String {
                "{\"id\":\(id),\"customer\":\(customer),\"email\":\"ann@e.com\",\"financial_status\":\"paid\",\"currency\":\"EUR\","
                    + "\"current_total_price\":\"\(total)\",\"created_at\":\"\(created)\",\"updated_at\":\"\(text(Date()))\"}"
            }
            try send(order(1, "null", "10.00", created: text(now)))
            let daemon = try fixture.startDaemon(configure).awaitReady()
            let events = fixture.outputs.events
            try wait(for: "the live record", context: daemon.log) { try fixture.read(events).count == 1 }

            let folder = try TemporaryFolder()
            let config = try folder.write(fixture.yaml(configure), to: "rfmd.yaml")
            let rows = [5, 6].map { "\($0),7,ann@e.com,\(old),30.00\n" }.joined()
            let sent = try self.send("Order ID,Customer ID,Email,Created at,Total\n\(rows)", config)
            #expect(sent.status == 0 && sent.outputText.contains("2 events were sent"), "\(sent.errorText)")

            try send(order(5, "{\"id\":7}", "20.00", created: old))
            try send(
                "{\"id\":900,\"order_id\":6,\"created_at\":\"\(text(Date()))\",\"refund_line_items\":[],"
                    + "\"transactions\":[{\"kind\":\"refund\",\"status\":\"success\",\"amount\":\"5.00\",\"currency\":\"EUR\"}]}"
            )
            try wait(for: "the order update and the refund", context: daemon.log) {
                try fixture.read(events).count == 5
            }
            #expect(try customers(fixture, events) == ["ann@e.com": "3 55.00"])
            try daemon.stop()
        }

        @Test(.needsKafka) func aShopWithATrackerImportsAgainAndAfterARecount() throws {
            let fixture = try DaemonFixture(
                "tracked", inputs: ["hooks", "clicks"].map { "\($0)-\(UUID().uuidString.prefix(6))" }, partitions: 1)
            fixture.hasIdentity = true
            fixture.hasErasure = true
            let configure: (inout DaemonFixture.Options) -> Void = {
                $0.clock = "wall"
                $0.emitFrom = "first-start"
                $0.inputYAML =
                    "  - { topic: \(fixture.inputs[0]), format: shopify }\n  - { topic: \(fixture.inputs[1]), format: segment }"
                $0.extraYAML = "money: { currency: EUR }\npartitions: 1\nidentity: {}\nerasure: {}"
            }
            let folder = try TemporaryFolder()
            let config = try folder.write(fixture.yaml(configure), to: "rfmd.yaml")
            let producer = try fixture.producer()
            func time(daysAgo: Double) -> String { (Date() - daysAgo * 86_400).formatted(.iso8601) }
            let placed = time(daysAgo: 60)
            let clicks = (0..<50).map {
                #"{"type":"track","event":"Product Viewed","messageId":"m\#($0)","anonymousId":"ck-\#($0)","timestamp":"\#(placed)"}"#
            }
            try producer.send(clicks.map { NewRecord("click", $0) }, to: fixture.inputs[1])
            func update(owner: Int, daysAgo: Double) throws {
                let json =
                    #"{"id":6,"customer":{"id":\#(owner)},"financial_status":"paid","currency":"EUR","total_price":"10.00","created_at":"\#(placed)","updated_at":"\#(time(daysAgo: daysAgo))"}"#
                try producer.send([NewRecord("6", json)], to: fixture.inputs[0])
            }
            func importAndRefund(_ id: Int, leaving spend: String, then more: () throws -> Void = {}) throws {
                let orders = "Order ID,Customer ID,Created at,Total\n5,7,\(placed),30.00\n6,8,\(placed),10.00\n"
                var errors = ""
                try wait(for: "the intake", context: errors) {
                    errors = try send(orders, config).errorText
                    return !errors.contains("unread record")
                }
                try #require(!errors.contains("nothing was sent"), "\(errors)")
                try more()
                let refund =
                    #"{"id":\#(id),"order_id":5,"created_at":"\#(time(daysAgo: 0))","transactions":[{"kind":"refund","status":"success","amount":"5.00","currency":"EUR"}]}"#
                try producer.send([NewRecord("5", refund)], to: fixture.inputs[0])
                // Erasure trims the events, so only the state has the whole result.
                func count(_ rule: String) throws -> String {
                    try Command.run(try Repository.binary(), ["query", "--config", config, "--count", rule]).outputText
                }
                try wait(for: "refund \(id)") { try count("spend_total == \(spend)") == "1\n" }
                let owner = try Command.run(try Repository.binary(), ["explain", "9", "--json", "--config", config])
                #expect(owner.outputText.contains(#""orders_total":1,"#), "\(owner.errorText)")
                #expect(try count("orders_total > 0") == "2\n")
            }
            var daemon = try fixture.startDaemon(configure).awaitReady()
            try importAndRefund(900, leaving: "25.00") { try update(owner: 9, daysAgo: 1) }
            // The old file must not let a stale update move the order back.
            try importAndRefund(901, leaving: "20.00") { try update(owner: 8, daysAgo: 2) }
            try daemon.stop()
            try #require(try Command.run(try Repository.binary(), ["recount", "--config", config]).status == 0)
            daemon = try fixture.startDaemon {
                configure(&$0)
                // A snapshot every second would trim the journal while `rfmd dlq` reads it.
                $0.snapshotEvery = "5m"
            }.awaitReady()
            try importAndRefund(902, leaving: "15.00") {
                // The recount read the first two refunds before their order.
                let replay = try Command.run(try Repository.binary(), ["dlq", "replay", "--all", "--config", config])
                #expect(replay.status == 0, "\(replay.errorText)")
            }
            try daemon.stop()
        }

        /// Inputs are sorted by name, but the import must write to the intake's output topic whichever input comes
        /// first. In an input that bypasses the intake, retention would delete records as old as the imported ones.
        @Test func importWritesToTheIntakeTopicRegardlessOfInputNames() throws {
            let fixture = try DaemonFixture(
                "mixed", inputs: ["hooks", "till"].map { "\($0)-\(UUID().uuidString.prefix(6))" }, partitions: 1)
            let daemon = try fixture.startDaemon {
                $0.inputYAML = "  - { topic: \(fixture.inputs[0]), intake: true }\n  - { topic: \(fixture.inputs[1]) }"
                $0.extraYAML = "money: { currency: EUR }"
            }.awaitReady()
            let sent = try send("order no,date,customer,total\n1,2025-03-14,17,30.00\n", daemon.configuration)
            #expect(try fixture.read(fixture.outputs.events).count == 1, "\(sent.outputText)\(sent.errorText)")
            #expect(try fixture.read(fixture.inputs[1]).isEmpty)
            try daemon.stop()
        }

        /// The two shops use the same order ids and customer ids.
        @Test func importsOfTwoShopsStaySeparate() throws {
            let shops = ["de", "fr"]
            let fixture = try DaemonFixture(
                "shops", inputs: shops.map { "\($0)-\(UUID().uuidString.prefix(6))" }, partitions: 1)
            let daemon = try fixture.startDaemon {
                $0.inputYAML = zip(fixture.inputs, shops).map {
                    "  - { topic: \($0), format: shopify, shop: \($1), prefix: \($1)- }"
                }.joined(separator: "\n")
                $0.extraYAML = "money: { currency: EUR }\npartitions: 1"
            }.awaitReady()
            let old = (Date() - 60 * 86_400).ISO8601Format()
            let orders = "Order ID,Customer ID,Email,Created at,Total\n5,7,,\(old),30.00\n6,,bo@e.com,\(old),10.00\n"
            #expect(
                try send(orders, daemon.configuration, "--dry-run").outputText.contains("of de or fr, add --shop"))
            #expect(try send(orders, daemon.configuration, "--shop", "it").errorText.contains("choose one of de, fr"))
            for shop in shops + shops {
                let sent = try send(orders, daemon.configuration, "--shop", shop)
                #expect(sent.status == 0, "\(sent.errorText)")
            }
            let refund = """
                {"id":900,"order_id":5,"created_at":"\(Date().ISO8601Format())",
                 "transactions":[{"kind":"refund","status":"success","amount":"5.00","currency":"EUR"}]}
                """
            try fixture.producer().send([NewRecord(key: nil, value: Array(refund.utf8))], to: fixture.inputs[1])
            try wait(for: "the refund", context: daemon.log) { try fixture.read(fixture.outputs.events).count == 9 }
            #expect(
                try customers(fixture, fixture.outputs.events) == [
                    "de-7": "1 30.00", "fr-7": "1 25.00", "bo@e.com": "2 20.00",
                ])
            let till = try send("Order ID,Customer ID,Created at,Total\nT1,fr-7,\(old),7.00\n", daemon.configuration)
            #expect(till.status == 0 && till.outputText.contains("add --shop"), "\(till.errorText)")
            try daemon.stop()
        }

        @Test func anImportAfterTrimmingKeepsOwnersAndPointsToEarlyRefunds() throws {
            let fixture = try DaemonFixture("import-trimmed", partitions: 1)
            let daemon = try fixture.startDaemon {
                $0.inputYAML = "  - { topic: \(fixture.inputs[0]), format: shopify }"
                $0.extraYAML = "money: { currency: EUR }\npartitions: 1"
            }.awaitReady()
            let time = (Date() - 86_400).ISO8601Format()
            let refund = """
                {"id":900,"order_id":6,"created_at":"\(time)",
                 "transactions":[{"kind":"refund","status":"success","amount":"5.00","currency":"EUR"}]}
                """
            try fixture.producer().send([NewRecord(key: nil, value: Array(refund.utf8))], to: fixture.inputs[0])
            try wait(for: "the dead letter", context: daemon.log) {
                try !fixture.read(fixture.outputs.deadLetters).isEmpty
            }
            let header = "Order ID,Customer ID,Created at,Total\n"
            let first = try send(header + "5,71,\(time),30.00\n", daemon.configuration)
            #expect(first.status == 0 && !first.outputText.contains("dlq"), "\(first.errorText)")
            try daemon.stop()
            let admin = try fixture.brokers.admin()
            defer { admin.close() }
            let end = try #require(fixture.read(fixture.outputs.events).last).offset + 1
            try admin.deleteRecords(before: [(TopicPartition(topic: fixture.outputs.events, partition: 0), end)])
            let second = try send(header + "5,72,\(time),30.00\n6,72,\(time),10.00\n", daemon.configuration)
            #expect(second.outputText.contains("1 dead letter is a refund"), "\(second.errorText)")
            #expect(try customers(fixture, fixture.outputs.events) == ["71": "1 30.00", "72": "1 10.00"])
        }

        @Test(arguments: [false, true]) func backfillIsMergedIntoLiveCustomers(hasIntake: Bool) throws {
            let fixture = try DaemonFixture("history", partitions: 3)
            let configure: (inout DaemonFixture.Options) -> Void = {
                $0.clock = "wall"
                $0.emitFrom = nil
                $0.extraYAML = "money: { currency: EUR }"
                if !hasIntake { return }
                $0.inputYAML = "  - { topic: \(fixture.inputs[0]), intake: true }"
                $0.extraYAML += "\npartitions: 3"
            }
            let folder = try TemporaryFolder()
            let config = try folder.write(fixture.yaml(configure), to: "rfmd.yaml")
            let producer = try fixture.producer()
            let now = Date().ISO8601Format()
            for id in ["17", "18", "19", "20"] {
                try producer.send(
                    [NewRecord(id, purchase(id, "live-\(id)", "10.00", now, extraFields: ",\"order_id\":\"L-\(id)\""))],
                    to: fixture.inputs[0])
            }
            let daemon = try fixture.startDaemon(configure).awaitReady()
            let events = hasIntake ? fixture.outputs.events : fixture.inputs[0]
            try wait(for: "the live records", context: daemon.log) { try fixture.read(events).count == 4 }

            let byEmail = try send("order no,date,email,total\n1,2025-03-14,a@x.de,30.00\n", config)
            #expect(
                byEmail.status == 1
                    && byEmail.errorText.contains("nothing was sent: customers are identified by e-mail address")
            )
            let otherOrderID = try send("order no,date,customer,total\nX-1,\(now.prefix(10)),17,10.00\n", config)
            #expect(
                otherOrderID.status == 1 && otherOrderID.errorText.contains("the order 'X-1' in the files has the id"),
                "\(otherOrderID.errorText)")
            let orders = "order no,date,customer,total\n" + (1...40).map { "\($0),2025-03-14,\($0),30.00\n" }.joined()
            for _ in 0..<2 {
                let sent = try send(orders, config)
                #expect(
                    sent.status == 0 && sent.outputText.contains("40 events were sent to '\(events)'"),
                    "\(sent.errorText)")
            }
            // Each customer appears once, so imported orders went to the shard that holds the customer's state.
            try daemon.awaitStatus(" 40 customers, lag 0; records 84,")
            try daemon.stop()
            #expect(daemon.log.contains("code=stopped records=84 ") && daemon.log.contains(" skipped=0 rejected=0 "))
            let counted = try customers(fixture, events)
            #expect(counted.count == 40 && counted.values.filter { $0 == "1 30.00" }.count == 36, "\(counted)")
            let backfillEvents = try fixture.events().filter {
                !["17", "18", "19", "20"].contains(String(decoding: $0.key ?? [], as: UTF8.self))
            }
            #expect(backfillEvents.isEmpty)
            if !hasIntake { return }
            // The import must wait for the intake, because unread records may identify customers differently.
            try producer.send([NewRecord("21", purchase("21", "live-21", "10.00", now))], to: fixture.inputs[0])
            let early = try send(orders, config)
            #expect(
                early.status == 1 && early.errorText.contains("the intake has 1 unread record in"),
                "\(early.errorText)")
        }
    }
}
