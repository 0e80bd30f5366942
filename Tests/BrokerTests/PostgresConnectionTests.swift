// Tests a `postgres` destination behind PgBouncer, beside a second sender, and with several hosts.
import Foundation
import TestSupport
import Testing

extension TransportTests {
    @Suite struct PostgresConnections {
        private let fixture: TableFixture
        private var database: TestPostgres { fixture.database }

        init() throws {
            fixture = try TableFixture(on: .log)
            try fixture.createTopics()
        }

        /// Describes both of the pooler's sessions, by holding one while a second client gets the other.
        private func sessions(at url: String) throws -> [String] {
            let sql = """
                SELECT pg_backend_pid(), (SELECT md5(string_agg(name || setting, ',')) FROM pg_settings),
                    (SELECT count(*) FROM pg_class WHERE relpersistence = 't'),
                    (SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'),
                    (SELECT count(*) FROM pg_prepared_statements)
                """
            let file = try fixture.topics.folder.write(sql, to: "sessions.sql")
            let inner = "\\! \(TestPostgres.psql) -XAtq -c BEGIN -f \(file) -c COMMIT \(url)"
            let run = try Command.run(
                TestPostgres.psql, ["-XAtq", "-c", "BEGIN", "-c", inner, "-f", file, "-c", "COMMIT", url])
            try #require(run.errorText == "")
            return run.outputText.split(separator: "\n").map(String.init).sorted()
        }

        @Test func aTransactionPoolerWorksAndItsSessionsStayAsTheyWere() throws {
            try database.run("ALTER ROLE admin SET statement_timeout = '30s'")
            let url = try database.startPooler(mode: "transaction")
            fixture.url = url
            let before = try sessions(at: url)
            try #require(before.count == 2 && before.allSatisfy { $0.hasSuffix("|0|0|0") }, "\(before)")

            try database.run("CREATE TABLE rfm_profiles (customer_id text, _partition integer)")
            #expect(try fixture.rfmd("deliver", "test", "bi").contains("no unique or exclusion constraint"))
            try database.run("DROP TABLE rfm_profiles")
            #expect(try fixture.rfmd("deliver", "test", "bi").contains("can write"))
            #expect(try sessions(at: url) == before)

            // These rows fill more than one chunk of COPY.
            try fixture.topics.producer().send(
                (0..<1_000).map { profileRecord("c\($0)", "old") }, to: fixture.topic, partition: 0)
            var sender = try fixture.start()
            let tiers = "SELECT tier, count(*) FROM rfm_profiles GROUP BY 1 ORDER BY 1"
            try fixture.awaitRows("old|1000", of: tiers)
            try fixture.send(profileRecord("c1", "new"), profileRecord("c2", nil))
            try fixture.awaitRows("new|1 old|998", of: tiers)
            try database.run("DELETE FROM rfm_profiles")
            #expect(try fixture.rfmd("deliver", "sync", "bi").contains("will load"))
            try fixture.awaitRows("new|1 old|998", of: tiers)
            #expect(try sessions(at: url) == before)
            #expect(!sender.log.contains("paused"), "\(sender.log)")

            try sender.kill9()
            try database.run("UPDATE rfm_profiles_offsets SET written_at = 'infinity'")
            fixture.url = nil
            sender = try fixture.start()
            try fixture.send(profileRecord("c3", "new"))
            try fixture.awaitRows("new|2 old|997", of: tiers)
            #expect(!sender.log.contains("loading all profiles"), "\(sender.log)")
        }

        @Test func aStatementPoolerIsRefused() throws {
            fixture.url = try database.startPooler(mode: "statement")
            let output = try fixture.rfmd("deliver", "test", "bi")
            #expect(output.contains("Set the pooler's pool_mode to transaction or session"), "\(output)")
            _ = try fixture.start()
            try fixture.awaitPage("/metrics", #"reason="misconfigured"} 1"#)
        }

        @Test func aSecondSenderWaitsUntilTheLeaseOfTheFirstHasExpired() throws {
            fixture.url = try database.startPooler(mode: "transaction")
            try fixture.send(profileRecord("a", "x"))
            let first = try fixture.start()
            try fixture.awaitRows("a|x")
            let other = try TableFixture(on: .log)
            other.url = fixture.url
            try other.createTopics()
            try other.send(profileRecord("b", "y"))
            let second = try other.start()
            try second.awaitLog("another sender")
            #expect(try fixture.rfmd("deliver", "sync", "bi").contains("will load"))
            try first.awaitLog("a sync was requested")
            try fixture.send(profileRecord("a", "z"))
            try fixture.awaitRows("a|z")
            #expect(!second.log.contains("loading all profiles"), "\(second.log)")

            try first.kill9()
            try database.run("UPDATE rfm_profiles_offsets SET written_at = written_at - interval '10 s'")
            try fixture.awaitRows("b|y")
            try second.stop()
        }

        @Test func aSenderThatWasOvertakenNeitherWritesNorContinuesFromItsOwnOffsets() throws {
            try fixture.send(profileRecord("a", "x"))
            let sender = try fixture.start()
            try fixture.awaitRows("a|x")
            func overtake(_ id: String, _ change: String) throws {
                try database.run(
                    "LOCK rfm_profiles_offsets; INSERT INTO rfm_profiles VALUES ('\(id)', 'y'); "
                        + "UPDATE rfm_profiles_offsets SET \(change)")
            }
            // Another sender has come and gone between two commits.
            try overtake("b", "writer = 'other', written_at = '-infinity', last_records = '7/7/ -'")
            try fixture.send(profileRecord("a", "y"))
            try fixture.awaitRows("a|y")
            // A clone of this machine has taken the lease over.
            try overtake("c", "writer = writer || '0', written_at = 'infinity'")
            try fixture.send(profileRecord("a", "z"))
            try sender.awaitLog("another sender")
            try fixture.awaitRows("a|y c|y")
        }

        @Test func aTableOfTheLastReleaseIsContinuedOnceItsLockIsFree() throws {
            try fixture.send(profileRecord("a", "x"))
            var sender = try fixture.start()
            try fixture.awaitRows("a|x")
            try sender.stop()
            try database.run("ALTER TABLE rfm_profiles_offsets DROP writer, DROP written_at")
            let (url, key) = (try database.startPooler(mode: "transaction"), "'rfm_profiles'::regclass::oid::int")
            try database.run("SELECT pg_advisory_lock(hashtext('rfmd'), \(key))", at: url)
            sender = try fixture.start()
            try sender.awaitLog("restart the pooler")
            try database.run("SELECT pg_terminate_backend(pid) FROM pg_locks WHERE locktype = 'advisory' AND granted")
            try fixture.send(profileRecord("b", "x"))
            try fixture.awaitRows("a|x b|x")
            #expect(!sender.log.contains("loading all profiles"), "\(sender.log)")
        }

        @Test func theHostThatAcceptsWritesIsChosen() throws {
            let standby = try TestPostgres()
            try standby.crash()
            _ = try standby.folder.write("", to: "data/standby.signal")
            try standby.start()
            try #require(try standby.run("SELECT pg_is_in_recovery()") == "t")
            fixture.url = database.url("admin").replacing("host=", with: "host=\(standby.folder.url.path),")
            let output = try fixture.rfmd("deliver", "test", "bi")
            try #require(output.contains("can write"), "\(output)")

            try fixture.send(profileRecord("a", "x"))
            let sender = try fixture.start()
            try fixture.awaitRows("a|x")
            try database.run("ALTER SYSTEM SET default_transaction_read_only = on")
            try database.run("SELECT pg_reload_conf()")
            try sender.awaitLog(#"state=failing reason="PostgreSQL reports: cannot execute"#)
        }

        @Test func anErrorNamesEveryHostAndIsNotGarbled() throws {
            let (url, closed) = (try database.startPooler(mode: "session"), try reservePort())
            fixture.url = url.replacing("@", with: ":hush-hush@127.0.0.1:\(closed),") + "?sslmode=require"
            let output = try fixture.rfmd("deliver", "test", "bi")
            #expect(output.contains(#"at "127.0.0.1", port \#(closed) failed: Connection refused"#), "\(output)")
            #expect(output.contains("but SSL was required") && !output.contains("hush"), "\(output)")
        }
    }
}
