// Checks the units that send lists and reports by email. They must be able to use the machine's mail server, and must
// not hang or retry forever.
import Foundation
import TestSupport
import Testing

@Suite struct MailUnitTests {
    private static let units = ["rfmd-list@.service", "rfmd-report.service"]

    private func settings(_ unit: String) throws -> Set<String> {
        Set(try Repository.text("systemd/\(unit)").split(separator: "\n").map { String($0.prefix { $0 != "=" }) })
    }

    /// Returns a setting's numeric value. Durations are converted to seconds.
    private func number(_ key: String, _ unit: String) throws -> Int {
        let lines = try Repository.text("systemd/\(unit)").split(separator: "\n")
        let line = try #require(lines.first { $0.hasPrefix(key + "=") })
        let value = try #require(Int(String(line.filter(\.isNumber))))
        return value * (line.hasSuffix("h") ? 3_600 : line.hasSuffix("min") ? 60 : 1)
    }

    /// According to systemd.exec(5), each of the forbidden settings makes setuid and setgid programs run without their
    /// privileges.
    @Test(arguments: units) func sendmailKeepsItsPrivileges(unit: String) throws {
        let forbidden = [
            "NoNewPrivileges", "DynamicUser", "LockPersonality", "MemoryDenyWriteExecute", "PrivateDevices",
            "ProtectClock", "ProtectHostname", "ProtectKernelLogs", "ProtectKernelModules", "ProtectKernelTunables",
            "RestrictAddressFamilies", "RestrictNamespaces", "RestrictRealtime", "RestrictSUIDSGID",
            "SystemCallArchitectures", "SystemCallFilter", "SystemCallLog", "PrivateUsers",
        ]
        #expect(try settings(unit).intersection(forbidden) == [])
        #expect(try settings(unit).isSuperset(of: ["User", "PrivateTmp", "ProtectHome", "ProtectSystem"]))
    }

    @Test(arguments: units) func aDeliveryThatCannotSucceedEndsInFailure(unit: String) throws {
        #expect(try settings(unit).isSuperset(of: ["TimeoutStartSec", "StartLimitBurst", "RestartPreventExitStatus"]))
    }

    @Test(arguments: zip(units, [3 * 60, 86_400]))
    func retriesReachTheStartLimitButAFrequentTimerDoesNot(unit: String, timerPeriod: Int) throws {
        let (interval, burst) = (try number("StartLimitIntervalSec", unit), try number("StartLimitBurst", unit))
        let retryDelay = try number("RestartSec", unit)
        #expect(burst * retryDelay < interval)
        #expect(burst * timerPeriod > interval)
    }

    @Test func theReportUnitsVerify() throws {
        let (folder, binary) = (try TemporaryFolder(), try Repository.binary())
        let paths = try ["rfmd-report.service", "rfmd-report.timer"].map { name in
            try folder.write(try Repository.text("systemd/\(name)").replacing("/usr/bin/rfmd", with: binary), to: name)
        }
        let verification = try Command.run("systemd-analyze", ["verify", "--man=no"] + paths)
        #expect(verification.status == 0 && verification.outputText + verification.errorText == "")
    }

    /// The unit retries after exit code 1, but not after 78.
    @Test(arguments: zip(["[]", "[mei@shop.example]"], [Int32(78), 1]))
    func theReportIsRetriedOnlyIfItHasRecipients(recipients: String, status: Int32) throws {
        let folder = try TemporaryFolder()
        let file = try folder.write(
            "cockpit: { socket: \"\(folder.url("socket").path)\", report: { mail: \(recipients) } }\n", to: "rfmd.yaml")
        let line = try #require(
            try Repository.text("systemd/rfmd-report.service").firstMatch(of: #/\nExecStart=\S+ (.*)/#)
        ).1
        let arguments = line.split(separator: " ").map { $0 == "${RFMD_CONFIG}" ? file : String($0) }
        let run = try Command.run(try Repository.binary(), arguments)
        #expect(run.status == status, "\(run.errorText)")
        #expect(run.errorText.contains(status == 1 ? "cannot reach the cockpit" : "cockpit.report.mail"))
    }
}
