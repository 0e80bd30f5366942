// Checks that the unit that delivers lists can use the machine's mail server, and that it cannot hang or retry forever.
import TestSupport
import Testing

@Suite struct ListUnitTests {
    private let settings: Set<String>

    init() throws {
        let lines = try Repository.text("systemd/rfmd-list@.service").split(separator: "\n")
        settings = Set(lines.map { String($0.prefix { $0 != "=" }) })
    }

    /// According to systemd.exec(5), each of these makes setuid and setgid programs run without their privileges.
    @Test func sendmailKeepsItsPrivileges() {
        let forbidden = [
            "NoNewPrivileges", "DynamicUser", "LockPersonality", "MemoryDenyWriteExecute", "PrivateDevices",
            "ProtectClock", "ProtectHostname", "ProtectKernelLogs", "ProtectKernelModules", "ProtectKernelTunables",
            "RestrictAddressFamilies", "RestrictNamespaces", "RestrictRealtime", "RestrictSUIDSGID",
            "SystemCallArchitectures", "SystemCallFilter", "SystemCallLog", "PrivateUsers",
        ]
        #expect(settings.intersection(forbidden) == [])
    }

    @Test func aDeliveryThatCannotSucceedEndsInFailure() {
        #expect(settings.isSuperset(of: ["TimeoutStartSec", "StartLimitBurst", "RestartPreventExitStatus"]))
    }

    @Test func retriesReachTheStartLimitButAFrequentTimerDoesNot() throws {
        let lines = try Repository.text("systemd/rfmd-list@.service").split(separator: "\n")
        func number(_ key: String) throws -> Int {
            let line = try #require(lines.first { $0.hasPrefix(key + "=") })
            let value = try #require(Int(String(line.filter(\.isNumber))))
            return value * (line.hasSuffix("h") ? 3_600 : line.hasSuffix("min") ? 60 : 1)
        }
        let (interval, burst) = (try number("StartLimitIntervalSec"), try number("StartLimitBurst"))
        let (retryDelay, timerPeriod) = (try number("RestartSec"), 3 * 60)
        #expect(burst * retryDelay < interval)
        #expect(burst * timerPeriod > interval)
    }
}
