// Runs `rfmd validate` as a new user would, and checks how it reads sample records, which configuration it suggests,
// and which topics and ACLs it lists.
import Foundation
import TestSupport
import Testing

@Suite struct ValidateCommandTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func validate(_ inputs: String, _ sample: String, extra: String = "") throws -> Command {
        let text = "kafka: { bootstrap: b }\n\(extra)\ninputs:\n\(inputs)\n"
        let configuration = try folder.write(text, to: "rfmd.yaml")
        return try Command.run(
            try Repository.binary(), ["validate", configuration, "--sample", "-"], input: Data(sample.utf8))
    }

    @Test func eachFieldIsShownWithItsJSONPath() throws {
        let result = try validate(
            "  - { topic: t, format: cloudevents }",
            """
            {"type":"com.shop.purchase","id":"e1","subject":"c7","time":"2026-01-02T10:00:00Z","data":{"order_id":17,"amount":"12.50","currency":"EUR"}}
            {"type":"com.shop.visit","id":"e2"}
            {"type":"com.shop.purchase","id":"e1","subject":"c7","time":"2026-01-02 10:00","data":{"amount":"12.50"}}
            """, extra: "money: { currency: USD, rates: { EUR: \"1.08\" } }")
        #expect(result.status == 0, "\(result.errorText)")
        #expect(
            result.outputText.hasPrefix(
                """
                '-', read as the input 't'

                line 1
                  event     purchase                          /type
                  customer  c7                                /subject
                  order     17                                /data/order_id
                  amount    13.50 USD for 12.50 EUR           /data/amount, /data/currency
                  time      2026-01-02T10:00:00.000Z          /time

                line 2
                  skipped   /type is 'com.shop.visit', which is not an event type in the mapping

                line 3
                  rejected  wrong_field: occurred_at: expected
                """), "\(result.outputText)")
        #expect(result.outputText.contains("\"2026-11-23T10:00:00Z\" (/time is '2026-01-02 10:00')\n"))
        #expect(result.outputText.contains("\n3 records:\n     1  purchase\n"))
    }

    /// The intake is the stage that repartitions records by customer id. The sample has the format that
    /// kafka-console-consumer prints with `print.key=true`.
    @Test func keyMismatchSuggestsTheIntake() throws {
        let click =
            "{\"type\":\"click\",\"event_id\":\"e1\",\"customer_id\":\"c7\",\"occurred_at\":\"2026-01-02T10:00:00Z\"}"
        let other = try validate("  - topic: t", "order-1\t\(click)\nc7\t\(click)\nc8\tnull\n")
        #expect(other.status == 0, "\(other.errorText)")
        #expect(
            other.outputText.contains("  key       order-1                           does not match the customer id\n"))
        #expect(
            other.outputText.contains("  key       c7                                matches the customer id\n"))
        #expect(other.outputText.contains("  skipped   it has no value\n"))
        #expect(
            other.outputText.contains(
                "1 record has a key that is not the customer id. For example, the key is 'order-1'")
                && other.outputText.contains("rfmd.yaml:4") && other.outputText.hasSuffix("\n\n    intake: true\n"),
            "\(other.outputText)")
        // There is no advice if the intake is already enabled, or if all keys are correct.
        let fixed = try validate("  - topic: t\n    intake: true", "order-1\t\(click)\n")
        #expect(fixed.status == 0 && !fixed.outputText.contains("intake"), "\(fixed.outputText)")
        #expect(!(try validate("  - topic: t", "c7\t\(click)\n").outputText.contains("intake")))
        // Keys cannot be checked in a file that has none.
        #expect(try validate("  - topic: t", click).outputText.contains("The file has no record keys."))
    }

    @Test func unmappedTableColumnsAreListed() throws {
        let input = "  - { topic: t, format: jdbc }"
        let missing = try validate(
            input, #"{"orders_id":7,"customers_id":51,"total":"33.00","date_purchased":"2026-10-05T09:00:00Z"}"#)
        #expect(missing.status == 1)
        #expect(
            missing.outputText.replacing("\n", with: " ").contains(
                "fields that the mapping does not read: orders_id, customers_id, date_purchased."))
        #expect(
            missing.outputText.hasSuffix("\n\n    fields: { order_id: /…, customer_id: /…, occurred_at: /… }\n"),
            "\(missing.outputText)")
        let others = try validate(
            input,
            #"{"id":7,"customer_id":51,"total":"33.00","status":"paid","refund_state":"no","voided_at":"2026-10-06","colour":"red","created_at":"2026-10-05T09:00:00Z"}"#
        )
        #expect(others.status == 0)
        #expect(
            others.outputText.contains("\nThe mapping does not read these fields: refund_state, voided_at. If"),
            "\(others.outputText)")
    }

    @Test func anOrdinaryOrderOfAVendorNeedsNoRule() throws {
        let result = try validate(
            "  - { topic: t, format: woocommerce }",
            #"{"id":7,"customer_id":51,"total":"33.00","currency":"USD","currency_symbol":"$","status":"processing","date_created_gmt":"2026-10-05T09:00:00","date_paid_gmt":"2026-10-05T09:00:05"}"#
        )
        #expect(result.status == 0 && result.outputText.hasSuffix("     1  order\n"), "\(result.outputText)")
    }

    @Test func aSubtractedAmountIsNotListedAsUnmapped() throws {
        let result = try validate(
            "  - { topic: t, format: jdbc, fields: { amount: { sum: /total, minus: /refund_fee } } }",
            #"{"id":7,"customer_id":51,"total":"33.00","status":"paid","refund_fee":"3.00","refund_state":"no","created_at":"2026-10-05T09:00:00Z"}"#
        )
        #expect(
            result.outputText.contains("\nThe mapping does not read these fields: refund_state. If"),
            "\(result.outputText)")
    }

    @Test func reportShowsThePathsThatTheMappingRead() throws {
        let input = """
              - topic: t
                format: mapped
                events:
                  - type: order
                    when: { /event: order*, /live: true }
                    fields:
                      order_id: /no
                      customer_id: [/buyer/id, /buyer/mail]
                      amount: { sum: /lines/*/price, times: quantity }
                      currency: { value: USD }
                      occurred_at: /at
            """
        let result = try validate(
            input,
            """
            {"event":"order.paid","live":true,"no":17,"buyer":{"id":0,"mail":"a@b.example"},"lines":[{"price":2,"quantity":3}],"at":"2026-01-02T10:00:00Z"}
            {"event":"visit\\u001b[2J","no":1}
            {"event":"order.paid","live":true,"no":17,"lines":[{"price":2}],"at":"2026-01-02T10:00:00Z"}
            """)
        #expect(result.status == 0, "\(result.errorText)")
        #expect(
            result.outputText.contains(
                """
                line 1
                  event     order                             /event is 'order.paid', /live is 'true'
                  customer  a@b.example                       /buyer/mail
                  order     17                                /no
                  amount    6.00 USD
                            sum of /lines/*/price, each times its quantity; currency set in the mapping
                  status    counts
                  time      2026-01-02T10:00:00.000Z          /at

                line 2
                  skipped   it matches no event in the mapping: /event is 'visit\\u{1b}[2J', /live is missing

                line 3
                  rejected  missing_field: customer_id: expected a value (at /buyer/id or /buyer/mail)
                """), "\(result.outputText)")
        for line in result.outputText.split(separator: "\n") { #expect(line.count <= 100, "\(line)") }
    }

    @Test(arguments: ["false", "true"]) func aConstantIsShownAsItsOwnSource(intake: String) throws {
        let fields = "fields: { customer_id: { value: c7 }, currency: { value: USD } }"
        let result = try validate(
            "  - { topic: t, intake: \(intake), \(fields) }",
            #"{"type":"purchase","event_id":"e1","amount":"6.00","occurred_at":"2026-01-02T10:00:00Z"}"#)
        for source in ["  a constant in the mapping\n", "  /amount; currency set in the mapping\n"] {
            #expect(result.outputText.contains(source), "\(result.outputText)")
        }
    }

    @Test func skippedUnpaidOrdersAndOrderEditsAreExplained() throws {
        let order =
            "{\"id\":3,\"customer_id\":7,\"total\":\"59.90\",\"status\":\"pending\",\"created_at\":\"2025-09-14T08:12:31Z\"}\n"
        let result = try validate("  - { topic: t, format: jdbc }", order + order.replacing("pending", with: "paid"))
        #expect(result.status == 0, "\(result.errorText)")
        #expect(
            result.outputText.contains("line 1\n  skipped   an order that is not paid yet: /status is 'pending'\n"),
            "\(result.outputText)")
        let edited = try validate("  - { topic: t, format: shopify }", "{\"order_edit\":{\"id\":1}}\n")
        #expect(edited.outputText.contains("  skipped   the mapping skips it: /order_edit is present\n"))
    }

    /// Each of these records is read correctly once its input has `intake: true`.
    @Test(arguments: [
        ("native", "\u{0}\u{0}\u{0}\u{0}\u{7}{\"type\":\"click\"}", "was written by a schema registry's serializer"),
        (
            "cloudevents",
            "{\"type\":\"purchase\",\"id\":\"e1\",\"subject\":\"c7\",\"time\":\"2026-01-02T10:00:00Z\",\"data\":\"{\\\"amount\\\":8.25}\"}",
            "the fields are in JSON that is embedded in a string"
        ),
    ])
    func wrappedRecordsSuggestTheIntake(format: String, record: String, reason: String) throws {
        let result = try validate("  - { topic: t, format: \(format) }", record)
        #expect(result.outputText.replacing("\n", with: " ").contains(reason), "\(result.outputText)")
        #expect(result.outputText.hasSuffix("\n\n    intake: true\n"), "\(result.outputText)")
        if format == "native" { return }
        #expect(result.outputText.contains("To read it, set 'intake: true'"), "\(result.outputText)")
        let fixed = try validate("  - { topic: t, format: \(format), intake: true }", record)
        #expect(fixed.outputText.contains("  amount    8.25 "), "\(fixed.outputText)")
    }

    /// Cancelled orders would otherwise be counted silently.
    @Test func unmappedStatusFieldGetsASuggestedMapping() throws {
        let input = "  - { topic: t, format: jdbc"
        let records = [(1, 30), (2, 40)].map {
            "{\"id\":\($0),\"customer_id\":7,\"OrderStatusId\":\($1),\"total\":\"10.00\",\"created_at\":\"2025-09-14T08:12:31Z\"}"
        }.joined(separator: "\n")
        let result = try validate("\(input) }", records)
        #expect(
            result.outputText.hasSuffix(
                "\n\n    status: { at: /OrderStatusId, counts: ['30', '40'], gone: [], pending: [] }\n"),
            "\(result.outputText)")
        let fixed = try validate(
            "\(input), fields: { status: { at: /OrderStatusId, counts: ['30'], gone: ['40'], pending: [] } } }", records
        )
        #expect(fixed.outputText.contains("  status    gone                              /OrderStatusId\n"))
        #expect(fixed.outputText.hasSuffix("     2  order\n"), "\(fixed.outputText)")
    }

    /// No advice is needed if the mapping already recognises an order as cancelled.
    @Test func recognisedCancellationNeedsNoStatusAdvice() throws {
        let order =
            "{\"id\":1,\"financial_status\":\"voided\",\"cancelled_at\":\"2025-09-15T08:12:31Z\",\"customer\":{\"id\":7},\"currency\":\"SEK\","
            + "\"current_total_price\":\"1.00\",\"created_at\":\"2025-09-14T08:12:31Z\"}"
        let result = try validate("  - { topic: t, format: shopify }", order, extra: "money: { currency: SEK }")
        #expect(result.outputText.hasSuffix("\n1 record:\n     1  order\n"), "\(result.outputText)")
        let other = try validate("  - { topic: t, format: shopify }", order, extra: "money: { currency: EUR }")
        #expect(
            other.outputText.contains("expected EUR (money.currency)") && other.outputText.contains("but found SEK"))
    }

    /// Some shops push several orders in one record.
    @Test func aRecordMayBeAnArray() throws {
        let record =
            "[{\"tag\":\"101\",\"id\":1,\"who\":7,\"sum\":1250,\"at\":1757837551}]\n[{\"tag\":\"101\",\"id\":2,\"who\":8,\"sum\":100,\"at\":1757837551}]"
        let fields =
            "fields: { order_id: /id, customer_id: /who, amount: { at: /sum, unit: minor }, occurred_at: { at: /at, unit: s } }"
        let input = "  - { topic: t, format: mapped, events: [{ type: purchase }], \(fields)"
        let result = try validate("\(input), each: /* }", record)
        #expect(result.outputText.contains("     2  purchase\n"), "\(result.outputText)")
        let other = try validate("\(input) }", record)
        #expect(other.errorText.contains("is a JSON array"), "\(other.errorText)")
    }

    @Test func mappingManualMatchesTheActualOutput() throws {
        let page = try Repository.text("docs/orders/mapping.md").components(separatedBy: "\n## Orders that change\n")[1]
        func blocks(_ language: String) -> [String] {
            page.components(separatedBy: "```\(language)\n").dropFirst().map { $0.components(separatedBy: "\n```")[0] }
        }
        let input = try #require(blocks("yaml").first { $0.hasPrefix("topic: ") })
        let lines = input.split(separator: "\n").joined(separator: "\n    ")
        let path = try folder.write(
            "kafka: { bootstrap: b }\nmoney: { currency: EUR }\ninputs:\n  - \(lines)\n", to: "rfmd.yaml")
        let order = try #require(blocks("json").first)
        let withoutCustomer = order.replacing(" Ann.Weber@example.com", with: "").replacing("4398211", with: "4398212")
        _ = try folder.write("\(order)\n\(withoutCustomer)\n{\"kind\":\"Visit\"}\n", to: "orders.ndjson")
        let command =
            "cd '\(folder.url.path)' && '\(try Repository.binary())' validate '\(path)' --sample orders.ndjson"
        let result = try Command.run("bash", ["-c", command])
        #expect(result.outputText == blocks("text").first.map { "\($0)\n" }, "\(result.errorText)")
    }

    @Test func sampleWithoutUsableRecordsFails() throws {
        let none = try validate("  - topic: t", "{\"a\":1}\n")
        #expect(none.status == 1 && none.errorText == "rfmd validate: none of these records can be used\n")
        let empty = try validate("  - topic: t", "")
        #expect(empty.status == 1 && empty.errorText == "rfmd validate: '-' holds no records\n")
    }

    @Test func kafkaRequirementsUseTheConfiguredNames() throws {
        let path = try folder.write(
            """
            kafka: { bootstrap: "k1:9092, k2:9092", group: "shop's" }
            inputs: [{ topic: orders }, { topic: webhooks, format: shopify }]
            outputs: { topics: { journal: shop.journal, tier: shop.tiers } }
            """, to: "rfmd.yaml")
        let result = try Command.run(try Repository.binary(), ["validate", "--config", path])
        #expect(result.status == 0 && result.outputText.hasPrefix("\(path): ok\n"), "\(result.errorText)")
        let stamps = "message.timestamp.type=LogAppendTime"
        for line in [
            "  shop.journal           same as orders  cleanup.policy=delete \(stamps) retention.bytes=-1 retention.ms=-1\n",
            "  shop.tiers             same as orders  cleanup.policy=delete \(stamps)\n",
            "  rfm.versions           1               cleanup.policy=compact \(stamps)\n",
            "cleanup.policy=delete message.timestamp.type=CreateTime retention.bytes=-1 retention.ms=-1\n",
            "max.message.bytes=1114124 ",
        ] { #expect(result.outputText.contains(line), "\(result.outputText)") }
        // Runs the printed commands in a shell, with kafka-acls.sh replaced by a function that prints its arguments.
        let start = try #require(result.outputText.range(of: "  acls"))
        let script = "kafka-acls.sh() { printf '<%s>' \"$@\"; echo; }\n" + result.outputText[start.lowerBound...]
        let run = try Command.run("bash", ["-euc", script])
        #expect(run.status == 0, "\(run.errorText)")
        let expectedPrefix = "<--bootstrap-server><k1:9092, k2:9092><--add><--allow-principal><User:rfmd>"
        let commands = run.outputText.split(separator: "\n")
        #expect(commands.count == 8 && commands.allSatisfy { $0.hasPrefix(expectedPrefix) }, "\(run.outputText)")
        #expect(
            commands.contains {
                $0.hasSuffix("<--operation><Read><--operation><DescribeConfigs><--topic><orders><--topic><webhooks>")
            })
        #expect(
            commands.contains {
                $0.hasSuffix("<--transactional-id><shop's/><--resource-pattern-type><prefixed>")
            })
    }

    /// Returns the topics in the ACL command that follows the comment with this beginning.
    private func topicsToRead(after comment: String, _ settings: String) throws -> [String] {
        let path = try folder.write(
            "kafka: { bootstrap: b }\ninputs: [{ topic: t }]\npreset: four-tier\n" + settings, to: "rfmd.yaml")
        let result = try Command.run(try Repository.binary(), ["validate", "--acls", "--config", path])
        try #require(result.status == 0, "\(result.errorText)")
        let lines = result.outputText.replacing("\\\n", with: "").components(separatedBy: "\n")
        guard let index = lines.firstIndex(where: { $0.hasPrefix("  # \(comment)") }) else { return [] }
        #expect(lines[index + 1].hasPrefix("  acls --operation Read --topic "))
        return lines[index + 1].components(separatedBy: " ").filter { $0.hasPrefix("rfm.") }
    }

    private static let playbook = """
        attributes: { marketing: consent }
        playbooks: [{ name: win_back, trigger: { warning: overdue }, holdout: 20%, to: hook }]
        destinations:
          - { name: hook, kind: webhook, url: "https://crm.example/", secrets: [whsec_AAAAAAAAAAAAAAAAAAAAAAAA] }

        """

    @Test func theSendersACLsIncludeTheActionsTopic() throws {
        #expect(
            try topicsToRead(after: "rfmd deliver reads", Self.playbook)
                == ["rfm.actions", "rfm.lifecycle-changes", "rfm.tier-changes"])
    }

    @Test func theCockpitsACLsIncludeEveryTopicThatItRecords() throws {
        let always = ["rfm.churn-warnings", "rfm.dead-letters", "rfm.lifecycle-changes", "rfm.tier-changes"]
        #expect(try topicsToRead(after: "rfmd cockpit reads", "") == always)
        #expect(try topicsToRead(after: "rfmd cockpit reads", Self.playbook) == always + ["rfm.trials"])
    }

    @Test func conflictingArgumentsAreUsageErrors() throws {
        let path = try folder.write("kafka: { bootstrap: b }\ninputs: [{ topic: t }]\n", to: "rfmd.yaml")
        func usageError(_ arguments: String...) throws -> String {
            let result = try Command.run(try Repository.binary(), ["validate"] + arguments)
            #expect(result.status == 64)
            return String(result.errorText.prefix { $0 != "\n" })
        }
        #expect(
            try usageError(path, "--config", "other.yaml")
                == "rfmd validate: '\(path)' and --config 'other.yaml' are different configuration files; pass only one"
        )
        #expect(try Command.run(try Repository.binary(), ["validate", path, "--config", path]).status == 0)
        #expect(
            try usageError(path, "--sample", "-", "--topic", "t")
                == "rfmd validate: use either --sample FILE or --topic TOPIC, not both")
        #expect(
            try usageError(path, "--topic", "u")
                == "rfmd validate: --topic: 'u' is not a configured input; the inputs are t. Name one of them with --input to read the topic with that input's mapping"
        )
    }
}
