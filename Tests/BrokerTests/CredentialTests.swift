// Tests SASL passwords. A wrong password is reported and retried, expired connections are re-established, and a new
// password needs only a restart.
import Foundation
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct Credentials {
        private func start(_ scene: Scene, password file: String) throws -> DaemonProcess {
            try DaemonProcess(
                scene.yaml {
                    $0.bootstrap = scene.cluster.saslBootstrap
                    $0.properties += [
                        ("security.protocol", "sasl_plaintext"), ("sasl.mechanism", "PLAIN"),
                        ("sasl.username", "rfmd"), ("sasl.password", "@"),
                    ]
                }.replacing("\"@\"", with: "{ file: \(file) }"))
        }

        private func secret(_ scene: Scene, _ password: String) throws -> String {
            let path = try scene.folder.write(password + "\n", to: "password-\(UUID().uuidString)")
            try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: path)
            return path
        }

        @Test func authenticationIsRetriedAndSurvivesPasswordChanges() throws {
            let cluster = try TestCluster(brokers: 1, password: "first-one")
            try cluster.start()
            let scene = try Scene("password", cluster: cluster)
            var generator = EventGenerator(seed: 45, customers: 100, step: 240_000)

            // The daemon waits and logs the reason. It connects as soon as the broker accepts its password.
            let early = try start(scene, password: try secret(scene, "second-one"))
            try early.awaitLog("code=brokers_unreachable")
            try early.awaitLog("uthentication failed")
            try early.awaitCurrentStatus("waiting for the brokers")
            #expect(!early.isReady)
            try cluster.setPassword("second-one")
            try early.awaitReady()
            let collector = try JournalCollector(scene)

            // In this time, each connection expires and is re-established at least twice.
            let producer = try scene.producer()
            let startedAt = Date()
            while Date().timeIntervalSince(startedAt) < 8 {
                try producer.send((0..<100).map { _ in generator.next() }, to: scene.inputs[0])
                try scene.awaitDrained(early)
            }
            try early.awaitCurrentStatus("running; 2 shards")

            try cluster.setPassword("third-one")
            try early.awaitCurrentStatus("waiting for a broker", seconds: 90)
            try wait(for: "a status with the authentication error", context: early.log) {
                early.status.contains("uthentication failed")
            }
            early.signal(SIGTERM)
            #expect(try early.waitForEnd() == 0)
            let late = try start(scene, password: try secret(scene, "third-one")).awaitReady()
            try producer.send((0..<100).map { _ in generator.next() }, to: scene.inputs[0])
            try scene.awaitDrained(late)
            try late.stop()
            try Auditor(scene).run(collector)
            for log in [early.log, late.log] { #expect(!log.contains("-one"), "\(log)") }
        }
    }
}
