// Tests SASL passwords. A wrong password is reported and retried, expired connections are re-established, and a new
// password needs only a restart.
import Foundation
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct Credentials {
        private func startDaemon(_ fixture: DaemonFixture, password file: String) throws -> DaemonProcess {
            try DaemonProcess(
                fixture.yaml {
                    $0.bootstrap = fixture.cluster.saslBootstrap
                    $0.properties += [
                        ("security.protocol", "sasl_plaintext"), ("sasl.mechanism", "PLAIN"),
                        ("sasl.username", "rfmd"), ("sasl.password", "@"),
                    ]
                }.replacing("\"@\"", with: "{ file: \(file) }"))
        }

        private func writePasswordFile(_ fixture: DaemonFixture, _ password: String) throws -> String {
            let path = try fixture.folder.write(password + "\n", to: "password-\(UUID().uuidString)")
            try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: path)
            return path
        }

        @Test func authenticationIsRetriedAndSurvivesPasswordChanges() throws {
            let cluster = try TestCluster(brokers: 1, password: "first-one")
            try cluster.start()
            let fixture = try DaemonFixture("password", cluster: cluster)
            var generator = EventGenerator(seed: 45, customers: 100, meanInterval: 240_000)

            // The daemon waits and logs the reason. It connects as soon as the broker accepts its password.
            let first = try startDaemon(fixture, password: try writePasswordFile(fixture, "second-one"))
            try first.awaitLog("code=brokers_unreachable")
            try first.awaitLog("uthentication failed")
            try first.awaitCurrentStatus("waiting for the brokers")
            #expect(!first.isReady)
            try cluster.setPassword("second-one")
            try first.awaitReady()
            let collector = try JournalCollector(fixture)

            // During this loop, each connection expires and is re-established at least twice.
            let producer = try fixture.producer()
            let startedAt = Date()
            while Date().timeIntervalSince(startedAt) < 8 {
                try producer.send((0..<100).map { _ in generator.next() }, to: fixture.inputs[0])
                try fixture.awaitDrained(first)
            }
            try first.awaitCurrentStatus("running; 2 shards")

            try cluster.setPassword("third-one")
            try first.awaitCurrentStatus("waiting for a broker", seconds: 90)
            try wait(for: "a status with the authentication error", context: first.log) {
                first.status.contains("uthentication failed")
            }
            first.signal(SIGTERM)
            #expect(try first.waitForExit() == 0)
            let restarted = try startDaemon(fixture, password: try writePasswordFile(fixture, "third-one")).awaitReady()
            try producer.send((0..<100).map { _ in generator.next() }, to: fixture.inputs[0])
            try fixture.awaitDrained(restarted)
            try restarted.stop()
            try Auditor(fixture).run(collector)
            for log in [first.log, restarted.log] { #expect(!log.contains("-one"), "\(log)") }
        }
    }
}
