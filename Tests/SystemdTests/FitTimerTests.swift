// Uses systemd's own tools to check the units that run `rfmd fit` on a schedule. That command fits the churn model and
// statistics to a shop's customers.
import Foundation
import TestSupport
import Testing

@Suite struct FitTimerTests {
    @Test func unitsVerifyAndAreHardened() throws {
        let (folder, binary) = (try TemporaryFolder(), try Repository.binary())
        let paths = try ["rfmd-fit.service", "rfmd-fit.timer", "rfmd.service"].map { name in
            try folder.write(try Repository.text("systemd/\(name)").replacing("/usr/bin/rfmd", with: binary), to: name)
        }
        let verification = try Command.run("systemd-analyze", ["verify", "--man=no"] + paths)
        #expect(verification.status == 0 && verification.outputText + verification.errorText == "")
        let exposure = try Command.run(
            "systemd-analyze", ["security", "--offline=true", "--threshold=15", "--no-pager", paths[0]])
        #expect(exposure.status == 0, "\(exposure.outputText)\(exposure.errorText)")
    }

    @Test func theDaemonStartsTheTimer() throws {
        #expect(try Repository.text("systemd/rfmd.service").contains(#/\nWants=.*rfmd-fit\.timer/#))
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
