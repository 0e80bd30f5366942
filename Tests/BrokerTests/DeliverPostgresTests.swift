// Tests the `postgres` destination between real topics and a real database.
import Codec
import Foundation
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct DeliverPostgres {
        @Test func theManualsQueriesWorkAndMergedAndErasedCustomersLeave() throws {
            let fixture = try TableFixture()
            (fixture.topics.hasIdentity, fixture.topics.hasErasure) = (true, true)
            fixture.extraYAML = "identity: {}\nerasure: { within: 30d }"
            func send(_ type: String, _ id: String, on day: String, _ more: String = "") throws {
                let json =
                    #"{"type":"\#(type)","event_id":"\#(id + day)","customer_id":"\#(id)","occurred_at":"2026-\#(day)T00:00:00Z"\#(more)}"#
                try fixture.topics.producer().send([NewRecord(id, json)], to: fixture.topics.inputs[0], partition: 0)
            }
            for (id, day) in [("ann", "01-01"), ("ann", "01-03"), ("ann", "01-05"), ("bob", "01-25"), ("cy", "01-25")] {
                try send("purchase", id, on: day, #","order_id":"\#(id + day)","amount":"10.50""#)
            }
            try send("click", "ann", on: "01-25")
            let daemon = try DaemonProcess(fixture.yaml).awaitReady()
            let sender = try fixture.start()
            try fixture.database.run("CREATE TABLE customers AS SELECT 'bob' AS id, 'bob@shop.example' AS email")
            let queries = try Repository.text("docs/events/profiles.md").matches(of: /\nSELECT [^;]+;/).map {
                String($0.0)
            }
            try #require(queries.count == 3)
            for (query, rows) in zip(queries, ["potential|3|52.50", "ann|31.50", "bob@shop.example|potential"]) {
                try fixture.awaitRows(rows, of: query)
            }
            #expect(try fixture.rfmd("erase", "--verify", "ann", "--json").contains(#"destination bi","copies":1"#))
            try send("click", "bob", on: "01-26", #","also":["cy"]"#)
            try send("erase", "ann", on: "01-26")
            try fixture.awaitRows("2|21.00", of: "SELECT orders_total, spend_total FROM rfm_profiles")
            #expect(
                try fixture.rfmd("erase", "--verify", "ann", "--json").contains(
                    #"destination bi","copies":0,"error":null"#))
            // The daemon's own markers let a load delete a stale row.
            try fixture.database.run("INSERT INTO rfm_profiles VALUES ('stale')")
            #expect(try fixture.rfmd("deliver", "sync", "bi").contains("will load"))
            try fixture.awaitRows("1", of: "SELECT count(*) FROM rfm_profiles")
            try sender.stop()
            try daemon.kill9()
        }

        @Test func aTableSurvivesKillsCrashesAndMissingPrivileges() throws {
            let fixture = try TableFixture()
            let database = fixture.database
            try fixture.createTopics()
            try database.run("CREATE USER sender; CREATE TABLE orders (customer_id text PRIMARY KEY)")
            fixture.keys = ", table: orders"
            #expect(try fixture.rfmd("deliver", "test", "bi").contains("rfmd did not create"))
            (fixture.user, fixture.keys) = ("sender:hush-hush", "")
            #expect(try fixture.rfmd("deliver", "test", "bi").contains("permission denied for schema public"))
            try database.run("GRANT CREATE ON SCHEMA public TO sender")
            #expect(try fixture.rfmd("deliver", "test", "bi").contains("can write"))
            #expect(try database.run("SELECT to_regclass('rfm_profiles')") == "")

            var sender = try fixture.start()
            try fixture.send(profileRecord("a", "old"), profileRecord("b", "old"))
            try fixture.awaitRows("a|old b|old")
            // The sender is killed after it has changed the rows, and before it has stored the offsets.
            try database.run(
                """
                CREATE FUNCTION hang() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(600); END';
                CREATE TRIGGER hang AFTER UPDATE ON rfm_profiles FOR EACH ROW EXECUTE FUNCTION hang()
                """)
            try fixture.send(profileRecord("a", "new"), profileRecord("b", nil))
            try fixture.awaitRows("1", of: "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
            try sender.kill9()
            try database.crash()
            try database.start()
            try database.run("DROP FUNCTION hang CASCADE")
            sender = try fixture.start()
            try fixture.awaitRows("a|new")
            try fixture.awaitPage("/status", #""done":2"#)

            try database.crash()
            try fixture.send(profileRecord("c", "new"), to: 1)
            try fixture.awaitPage("/status", #""failing","reason":"no connection to PostgreSQL"#)
            try database.start()
            try fixture.awaitRows("a|new c|new")

            try database.run("REVOKE DELETE ON rfm_profiles FROM sender")
            try fixture.send(profileRecord("a", nil))
            try fixture.awaitPage("/readyz", "permission denied for table rfm_profiles")
            try fixture.awaitPage("/metrics", #"reason="misconfigured"} 1"#)
            try database.run("GRANT DELETE ON rfm_profiles TO sender")
            try fixture.awaitRows("c|new")
            try fixture.awaitPage("/status", #""state":"ok""#)
            try fixture.awaitPage("/status", #""done":4"#)
            #expect(try fixture.rfmd("deliver", "status", "--json").contains(#""done":4"#))
            #expect(!sender.log.contains("loading all profiles") && !sender.log.contains("hush"), "\(sender.log)")

            fixture.keys = #" }, { name: second, kind: postgres, url: "\#(database.url("admin"))""#
            #expect(try sender.reload(fixture.yaml) == nil)
            try fixture.awaitPage("/status", "another sender")
            fixture.keys = ", table: public.Order"
            #expect(try sender.reload(fixture.yaml) == nil)
            try fixture.awaitRows("c", of: #"SELECT customer_id FROM "Order""#)
        }

        @Test func aTableFollowsOddTextsNewLaddersAndMovedCustomers() throws {
            let fixture = try TableFixture()
            try fixture.createTopics()
            var invalid = profileRecord("", "x")
            invalid.key = [0xFF]
            let odd = "\\.\n\t'\"客"
            try fixture.send(
                invalid, profileRecord("a\0", "x"), profileRecord("a", "\""),
                profileRecord(odd, #"\\N\u0000"#, more: #","tags":["NULL","a\"\\,}\t"]"#))
            let sender = try fixture.start()
            try fixture.awaitRows(
                "\(odd)|\\N\u{FFFD}|NULL|a\"\\,}\t", of: "SELECT customer_id, tier, tags[1], tags[2] FROM rfm_profiles")
            try fixture.awaitPage("/status", #""read":4,"skipped":3"#)

            try fixture.send(profileRecord(odd, nil), profileRecord("a", "x", more: #","order":"first""#))
            try fixture.awaitRows("a|first", of: #"SELECT customer_id, "order" FROM rfm_profiles"#)
            try fixture.send(profileRecord("a", "moved"), to: 1)
            try fixture.awaitRows("moved|", of: #"SELECT tier, "order" FROM rfm_profiles"#)
            try fixture.database.run("TRUNCATE rfm_profiles")
            try fixture.send(profileRecord("b", "x"))
            try fixture.awaitRows("a|moved b|x")
            try fixture.send(profileRecord("a", nil), profileRecord("b", "y"))
            try fixture.awaitRows("a|moved b|y")

            try fixture.database.run("UPDATE rfm_profiles SET customer_id = 'stale' WHERE customer_id = 'a'")
            try fixture.send(profileRecord("b", nil, genesis: 2))
            try fixture.awaitRows("a|moved")
            try fixture.database.run("DELETE FROM rfm_profiles")
            #expect(try fixture.rfmd("deliver", "sync", "bi").contains("will load"))
            try fixture.awaitRows("a|moved")

            // The new topic has the same partitions, genesis and end offsets.
            try sender.stop()
            try fixture.topics.brokers.delete(fixture.topic)
            try fixture.topics.brokers.create([fixture.topic], partitions: 2)
            try fixture.topics.producer().send(
                (0..<10).map { _ in profileRecord("c", "x", genesis: 2) }, to: fixture.topic, partition: 0)
            try fixture.send(profileRecord("d", "x"), to: 1)
            _ = try fixture.start()
            try fixture.awaitRows("c|x d|x")
        }

        @Test func aTableLosesTheRowsWhoseTombstonesHaveExpired() throws {
            let fixture = try TableFixture()
            try fixture.createTopics([("delete.retention.ms", "3600000")])
            try fixture.send(profileRecord("a", "x"))
            let sender = try fixture.start()
            try fixture.awaitRows("a|x")
            try sender.stop()
            // Two hours pass, after which the topic has no trace of one customer.
            try fixture.database.run(
                "INSERT INTO rfm_profiles VALUES ('erased'); UPDATE rfm_profiles_offsets SET complete_at = complete_at - 7200000"
            )
            try fixture.start().awaitLog("tombstones may have expired")
            try fixture.awaitRows("a|x")
        }

        @Test(.needsKafka) func aRestoreNeitherDropsALivingCustomerNorUndoesARefusal() throws {
            let fixture = try TableFixture()
            let (yes, no) = (#","contactable":true"#, #","contactable":false"#)
            func awaitRows(_ rows: String) throws {
                try fixture.awaitRows(rows, of: "SELECT customer_id, tier, contactable FROM rfm_profiles ORDER BY 1")
            }
            try fixture.createTopics()
            try fixture.send(
                profileRecord("a", "x", more: no), profileRecord("b", "x", more: yes), profileRecord("stale", "x"))
            var sender = try fixture.start()
            try awaitRows("a|x|f b|x|t stale|x|")

            var pause = ActionPause(group: fixture.topics.group)
            try fixture.announce(RestoreMarker.record(group: fixture.topics.group, isSet: false))
            try fixture.announce(pause.beginAfterRestore())
            try fixture.topics.brokers.delete(fixture.topic)
            try fixture.awaitPage("/status", "is not visible")
            try fixture.topics.brokers.create([fixture.topic], partitions: 2)
            try fixture.mark(0, "done")
            try fixture.send(profileRecord("a", "y", genesis: 2, more: yes))
            try awaitRows("a|y|f b|x|t stale|x|")
            #expect(!sender.log.contains("stalled"), "\(sender.log)")

            try fixture.mark(1, "purge")
            try fixture.send(profileRecord("b", "y", genesis: 2, more: yes), to: 1)
            try awaitRows("a|y|f b|y|t stale|x|")
            try sender.kill9()
            sender = try fixture.start()
            try fixture.send(profileRecord("b", "y", genesis: 2, more: no), to: 1)
            try awaitRows("a|y|f b|y|f stale|x|")
            try fixture.mark(1, "done")
            try awaitRows("a|y|f b|y|f")
            try fixture.announce(pause.confirmation)
            try awaitRows("a|y|t b|y|f")
        }
    }
}
