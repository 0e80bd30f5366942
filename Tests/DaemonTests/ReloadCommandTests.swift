// Tests how `rfmd reload` finds the daemon that is running with a given configuration file. No broker is reachable in
// these tests, so a signalled daemon replies that it is still starting.
import Foundation
import TestSupport
import Testing

@Suite struct ReloadCommandTests {
    /// A folder that contains a configuration file named `rfmd.yaml`.
    private struct Shop {
        let folder: TemporaryFolder
        let path: String

        init() throws {
            folder = try TemporaryFolder()
            path = try folder.write(
                """
                kafka: { bootstrap: "127.0.0.1:1" }
                inputs: [{ topic: t }]
                snapshots: { folder: snapshots }
                cockpit: { listen: "127.0.0.1:0", socket: socket, folder: kept }
                """, to: "rfmd.yaml")
        }

        func log(_ name: String) -> String { (try? String(contentsOf: folder.url(name), encoding: .utf8)) ?? "" }

        /// Starts a command in the folder, with a relative path to the configuration.
        func start(_ command: String, log name: String, binary: String? = nil) throws -> BackgroundProcess {
            let script = "cd \"$0\" && exec \"$1\" \(command) -c rfmd.yaml"
            let child = try BackgroundProcess(
                "/bin/sh", ["-c", script, folder.url.path, try binary ?? Repository.binary()], environment: [:],
                log: folder.url(name))
            try wait(for: "the process to start", seconds: 20) { log(name).contains("is starting") }
            return child
        }

        func reload(_ operands: String...) throws -> Command {
            try Command.run(try Repository.binary(), ["reload", "--config", path] + operands)
        }
    }

    @Test func onlyTheDaemonUsingTheFileIsSignalled() throws {
        let (shop, other) = (try Shop(), try Shop())
        let (otherDaemon, cockpit) = (try other.start("run", log: "run"), try shop.start("cockpit", log: "cockpit"))
        let none = try shop.reload()
        #expect(none.status == 1 && none.errorText.contains("found no daemon"), "\(none.errorText)")
        #expect(try shop.reload(String(otherDaemon.pid)).errorText.contains("is not a daemon running with"))
        let daemon = try shop.start("run", log: "run")
        #expect(try shop.reload().errorText.contains("rfmd is still starting"))
        #expect(shop.log("run").contains("code=config_rejected"))
        #expect(!other.log("run").contains("code=config_rejected"))
        #expect(!shop.log("cockpit").contains("code=cockpit_reload_unsupported"))
        #expect([otherDaemon, cockpit, daemon].allSatisfy { $0.process.isRunning })
    }

    @Test func aBinaryWithAnotherNameReloadsItsDaemon() throws {
        let shop = try Shop()
        let binary = shop.folder.url("rfmd-0.5.0").path
        try FileManager.default.createSymbolicLink(atPath: binary, withDestinationPath: try Repository.binary())
        let daemon = try shop.start("run", log: "run", binary: binary)
        let run = try Command.run(binary, ["reload", String(daemon.pid)])
        #expect(run.errorText.contains("rfmd is still starting"), "\(run.errorText)")
    }

    @Test func severalDaemonsAreListedAndNoneIsSignalled() throws {
        let shop = try Shop()
        let daemons = [try shop.start("run", log: "one"), try shop.start("run", log: "two")]
        let run = try shop.reload()
        #expect(run.status == 1 && run.errorText.contains("2 daemons are running with"), "\(run.errorText)")
        #expect(!(shop.log("one") + shop.log("two")).contains("code=config_rejected"))
        for daemon in daemons {
            #expect(run.errorText.contains(" \(daemon.pid)\n"))
            #expect(try shop.reload(String(daemon.pid)).errorText.contains("rfmd is still starting"))
        }
    }
}
