// Uses systemd's own tools to check the units that run `rfmd fit` and `rfmd backup` on a schedule.
import Foundation
import TestSupport
import Testing

@Suite struct FitTimerTests {
    @Test(arguments: ["fit", "backup"]) func unitsVerifyAndAreHardened(job: String) throws {
        let (folder, binary) = (try TemporaryFolder(), try Repository.binary())
        let paths = try ["rfmd-\(job).service", "rfmd-\(job).timer", "rfmd.service"].map { name in
            try folder.write(try Repository.text("systemd/\(name)").replacing("/usr/bin/rfmd", with: binary), to: name)
        }
        let verification = try Command.run("systemd-analyze", ["verify", "--man=no"] + paths)
        #expect(verification.status == 0 && verification.outputText + verification.errorText == "")
        let exposure = try Command.run(
            "systemd-analyze", ["security", "--offline=true", "--threshold=15", "--no-pager", paths[0]])
        #expect(exposure.status == 0, "\(exposure.outputText)\(exposure.errorText)")
    }

    #if SLOW_TESTS
    /// Between them, these zones skip each hour from 22:00 to 04:00 on one night of 2027.
    @Test(arguments: [
        "Pacific/Easter", "America/Nuuk", "Africa/Cairo", "Europe/London", "Europe/Berlin", "Europe/Athens",
    ])
    func noTimerSkipsADayWhenTheClocksChange(zone: String) throws {
        let units = try FileManager.default.contentsOfDirectory(atPath: Repository.root.appending(path: "systemd").path)
        for unit in units where unit.hasSuffix(".timer") {
            let hour = try #require(try Repository.text("systemd/\(unit)").firstMatch(of: /\nOnCalendar=\S+ (\S+)/)).1
            let run = try Command.run(
                "env",
                ["TZ=\(zone)", "systemd-analyze", "calendar", "--base-time=2027-01-01", "--iterations=365", "\(hour)"])
            let last = run.outputText.split(separator: "\n").last { $0.contains("#365") }
            #expect(last?.contains("2027-12-31") == true, "\(unit): \(run.errorText)")
        }
    }
    #endif

    @Test func aFailedBackupIsRetriedUnlessTheConfigurationIsWrong() throws {
        let lines = try Repository.text("systemd/rfmd-backup.service").split(separator: "\n")
        #expect(lines.contains("Restart=on-failure") && lines.contains { $0.hasPrefix("StartLimitBurst=") })
        #expect(lines.contains { $0.hasPrefix("RestartPreventExitStatus=64 78") })
    }

    @Test func theDaemonStartsTheTimer() throws {
        #expect(try Repository.text("systemd/rfmd.service").contains(#/\nWants=.*rfmd-fit\.timer rfmd-backup\.timer/#))
    }

    /// The credential does not exist, so no backup can be made.
    @Test(arguments: [false, true]) func aBackupIsTriedOnlyWithAFolderAndRotatesEvenIfItFails(hasFolder: Bool) throws {
        let folder = try TemporaryFolder()
        let old = try folder.write("", to: "rfmd-2020-01-01T00_00_00.000Z.rfmbackup")
        let file = try folder.write(
            """
            kafka: { bootstrap: "127.0.0.1:1", properties: { sasl.password: { credential: none } } }
            inputs: [{ topic: t }]
            erasure:
            backup: { \(hasFolder ? "folder: \(folder.url.path)" : "") }
            """, to: "rfmd.yaml")
        let unit = try Repository.text("systemd/rfmd-backup.service").replacing("${RFMD_CONFIG}", with: file)
        let line = try #require(unit.firstMatch(of: #/\nExecStart=\S+ (.*)/#)).1
        let run = try Command.run(try Repository.binary(), line.split(separator: " ").map(String.init))
        #expect((run.status != 0) == hasFolder, "\(run.errorText)")
        #expect(FileManager.default.fileExists(atPath: old) != hasFolder)
    }

    /// No broker is running and the credential does not exist, so the command fails if it needs either.
    @Test(arguments: ["rfmd.yaml", "absent.yaml"]) func theCommandSucceedsIfNothingNeedsAFit(file: String) throws {
        let folder = try TemporaryFolder()
        _ = try folder.write(
            "kafka: { bootstrap: \"127.0.0.1:1\", properties: { sasl.password: { credential: none } } }\ninputs: [{ topic: t }]\n",
            to: "rfmd.yaml")
        let line = try #require(
            try Repository.text("systemd/rfmd-fit.service").firstMatch(of: #/\nExecStart=\S+ (.*)/#)
        ).1
        let arguments = line.split(separator: " ").map { $0 == "${RFMD_CONFIG}" ? folder.url(file).path : String($0) }
        let run = try Command.run(try Repository.binary(), arguments)
        #expect(
            run.status == 0 && run.outputText.hasPrefix("Nothing to do: ") && run.errorText == "", "\(run.errorText)")
    }
}
