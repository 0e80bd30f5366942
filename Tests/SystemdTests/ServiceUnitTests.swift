// Uses systemd's own tools to check that the service unit is valid and sufficiently hardened.
import Foundation
import TestSupport
import Testing

@Suite struct ServiceUnitTests {
    private static let systemd = Repository.root.appendingPathComponent("systemd")

    private func unit() throws -> String {
        String(
            decoding: try Data(contentsOf: ServiceUnitTests.systemd.appendingPathComponent("rfmd.service")),
            as: UTF8.self)
    }

    /// Returns a folder with the unit and its drop-ins as installed. The binary's path is replaced, because no test
    /// installs the binary.
    private func installed(_ unit: String, binary: String) throws -> TemporaryFolder {
        let folder = try TemporaryFolder()
        _ = try folder.write(unit.replacingOccurrences(of: "/usr/bin/rfmd", with: binary), to: "rfmd.service")
        try FileManager.default.copyItem(
            at: ServiceUnitTests.systemd.appendingPathComponent("rfmd.service.d"), to: folder.url("rfmd.service.d"))
        return folder
    }

    private func verify(_ unit: String, binary: String) throws -> Command {
        let folder = try installed(unit, binary: binary)
        return try Command.run("systemd-analyze", ["verify", "--man=no", folder.url("rfmd.service").path])
    }

    private func exposure(_ unit: String) throws -> Command {
        let folder = try installed(unit, binary: "/usr/bin/true")
        return try Command.run(
            "systemd-analyze",
            ["security", "--offline=true", "--threshold=15", "--no-pager", folder.url("rfmd.service").path])
    }

    @Test func unitVerifiesWithoutWarnings() throws {
        let result = try verify(try unit(), binary: try Repository.binary())
        #expect(result.status == 0)
        #expect(result.outputText + result.errorText == "")
    }

    @Test func verificationDetectsABrokenUnit() throws {
        #expect(try verify(try unit(), binary: "/nowhere/rfmd").status != 0)
        let misspelt = try verify(
            try unit().replacingOccurrences(of: "WatchdogSec=", with: "WatchDogSecs="), binary: "/usr/bin/true")
        #expect(misspelt.errorText.contains("WatchDogSecs"))
    }

    @Test func unitIsSufficientlyHardened() throws {
        let result = try exposure(try unit())
        #expect(result.status == 0, "\(result.outputText)\(result.errorText)")
    }

    /// A stack trace in the systemd journal does not help the operator, and it delays the restart by seconds.
    @Test func aCrashPrintsNoStackTrace() throws {
        #expect(try unit().contains("\nEnvironment=SWIFT_BACKTRACE=enable=no\n"))
    }

    @Test func hardeningCheckDetectsAWeakenedUnit() throws {
        let weakened = try unit().replacingOccurrences(of: "CapabilityBoundingSet=\n", with: "")
        #expect(try exposure(weakened).status != 0)
    }

    @Test func unitUsesExistingCommandsAndOptions() throws {
        let lines = try unit().split(separator: "\n").filter { $0.hasPrefix("Exec") && $0.contains("/bin/rfmd ") }
        #expect(lines.count == 2)
        for line in lines {
            let words = line.drop { $0 != "=" }.dropFirst().split(separator: " ").map(String.init)
            let help = try Command.run(try Repository.binary(), [words[1], "--help"])
            #expect(help.status == 0, "\(line)")
            for option in words where option.hasPrefix("--") { #expect(help.outputText.contains(option), "\(line)") }
        }
    }

    /// systemd applies `RestartPreventExitStatus=` only to the main process. A check in `ExecStartPre=` that exits with
    /// 78 would be retried until the start limit is reached.
    @Test func mainProcessDetectsAnInvalidConfiguration() throws {
        let lines = try unit().split(separator: "\n")
        #expect(lines.contains("RestartPreventExitStatus=78"))
        let commands = lines.filter { $0.hasPrefix("Exec") }.map { $0.prefix { $0 != "=" } }
        #expect(commands == ["ExecStart", "ExecReload", "ExecReload"])
        let folder = try TemporaryFolder()
        let path = try folder.write("no: configuration\n", to: "rfmd.yaml")
        #expect(try Command.run(try Repository.binary(), ["run", "--config", path]).status == 78)
    }

    /// According to systemd.special(7), services should be ordered after `time-sync.target` but must not pull it in.
    /// Otherwise the target is reached without waiting for the clock to be set.
    @Test func unitIsOrderedAfterTimeSyncWithoutPullingItIn() throws {
        let lines = try unit().split(separator: "\n")
        #expect(lines.contains { $0.hasPrefix("After=") && $0.contains("time-sync.target") })
        #expect(!lines.contains { $0.hasPrefix("Wants=") && $0.contains("time-sync.target") })
    }

    @Test func serviceUserIsCreated() throws {
        let result = try Command.run(
            "systemd-sysusers", ["--dry-run", ServiceUnitTests.systemd.appendingPathComponent("rfmd.sysusers").path])
        #expect(result.status == 0, "\(result.errorText)")
        #expect(
            (result.outputText + result.errorText).contains("rfmd")
                || FileManager.default.homeDirectory(forUser: "rfmd") != nil)
        let text = try unit()
        #expect(text.contains("\nUser=rfmd\n") && text.contains("\nGroup=rfmd\n"))
    }

    /// A missing credential would prevent the service from starting.
    @Test func theExampleDropInHasNoEffect() throws {
        let path = ServiceUnitTests.systemd.appendingPathComponent("rfmd.service.d/credentials.conf")
        let text = String(decoding: try Data(contentsOf: path), as: UTF8.self)
        #expect(text.split(separator: "\n").allSatisfy { $0.hasPrefix("#") })
        let folder = try installed(try unit(), binary: "/usr/bin/true")
        let uncommented = text.split(separator: "\n").filter { $0.hasPrefix("#[") || $0.hasPrefix("#Load") }.map {
            $0.dropFirst()
        }
        #expect(uncommented.count == 2)
        _ = try folder.write(uncommented.joined(separator: "\n") + "\n", to: "rfmd.service.d/credentials.conf")
        let result = try Command.run("systemd-analyze", ["verify", "--man=no", folder.url("rfmd.service").path])
        #expect(result.status == 0 && result.errorText == "", "\(result.errorText)")
    }
}
