// Tests how a running cockpit (rfmd's web UI and query API) copes with a damaged history database and with frozen
// brokers.
import Foundation
import TestSupport
import Testing

extension TransportTests {
    @Suite(.prefersLog) struct CockpitFaults {
        private func address(_ process: DaemonProcess) throws -> String {
            try process.awaitLog("http://127.0.0.1:")
            return String(try #require(process.log.firstMatch(of: #/http://127\.0\.0\.1:\d+/#)).0)
        }

        @Test func aDamagedHistoryIsRebuiltFromTheTopics() throws {
            let shop = try ShopWithCockpit("damaged-history")
            try shop.simulate(days: 3)
            let daemon = try shop.startDaemon().awaitReady()
            try shop.fixture.awaitDrained(daemon)
            try daemon.stop()
            let (events, file) = (try shop.fixture.events().count, shop.files.url("cockpit-data/history.db"))
            func sql(_ query: String) throws -> Int? {
                let script =
                    "import sqlite3, sys; print(*sqlite3.connect(sys.argv[1], uri=True).execute(sys.argv[2]).fetchone(), end='')"
                return Int(try Command.run("python3", ["-c", script, "file:\(file.path)?mode=ro", query]).outputText)
            }
            func awaitHistory(_ cockpit: DaemonProcess) throws {
                try wait(for: "all changes", context: cockpit.log) { try sql("SELECT count(*) FROM changes") == events }
            }
            let first = try shop.startCockpit().awaitReady()
            try awaitHistory(first)
            let page = try #require(try sql("SELECT rootpage FROM sqlite_schema WHERE name = 'changes'"))
            try first.stop()
            // Move all pages from the write-ahead log to the file, and then corrupt one page.
            let checkpoint =
                "import sqlite3, sys; sqlite3.connect(sys.argv[1]).execute('PRAGMA wal_checkpoint(TRUNCATE)')"
            _ = try Command.run("python3", ["-c", checkpoint, file.path])
            var data = try Data(contentsOf: file)
            data.resetBytes(in: (page - 1) * 4_096..<page * 4_096)
            try data.write(to: file)

            let second = try shop.startCockpit()
            try second.awaitLog("code=history_damaged")
            try awaitHistory(second)
            try second.stop()
        }

        /// A frozen broker keeps its connections open, so only the lack of responses reveals the fault.
        @Test(.needsKafka) func readinessFailsWhileTheBrokersAreFrozen() throws {
            let cluster = try TestCluster(brokers: 1)
            try cluster.start()
            let (fixture, folder) = (try DaemonFixture("frozen", cluster: cluster), try TemporaryFolder())
            let yaml = fixture.yaml {
                $0.properties = []
                $0.extraYAML = """
                    http: { listen: "127.0.0.1:0" }
                    cockpit: { listen: "127.0.0.1:0", socket: \(folder.url("socket").path), folder: \(folder.url("data").path) }
                    """
            }
            let daemon = try DaemonProcess(yaml).awaitReady()
            let cockpit = try DaemonProcess(yaml, subcommand: "cockpit")
            let addresses = try [daemon, cockpit].map(address)
            func awaitReadiness(_ what: String, _ condition: (WebResponse) -> Bool) throws {
                try wait(for: what, seconds: 30, context: daemon.log + cockpit.log) {
                    try addresses.allSatisfy { condition(try WebResponse.fetch("\($0)/readyz?verbose")) }
                }
            }
            try awaitReadiness("both to be ready") { $0.status == 200 }
            cluster.signal(0, SIGSTOP)
            try awaitReadiness("both to fail the broker check") { $0.status == 503 && $0.body.contains("[-]brokers") }
            cluster.signal(0, SIGCONT)
            try awaitReadiness("both to be ready again") { $0.status == 200 }
        }
    }
}
