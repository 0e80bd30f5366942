// Uses systemd's own tools to check that the units of `rfmd deliver`, `receive` and `serve` are valid and hardened.
import Foundation
import TestSupport
import Testing

@Suite struct DeliverUnitTests {
    #if SLOW_TESTS
    @Test(arguments: ["rfmd-deliver.service", "rfmd-receive.service", "rfmd-serve.service"])
    func unitVerifiesAndIsHardened(name: String) throws {
        let folder = try TemporaryFolder()
        let unit = try Repository.text("systemd/\(name)")
        let path = try folder.write(
            unit.replacingOccurrences(of: "/usr/bin/rfmd", with: try Repository.binary()), to: name)
        let verified = try Command.run("systemd-analyze", ["verify", "--man=no", path])
        #expect(verified.status == 0 && verified.outputText + verified.errorText == "", "\(verified.errorText)")
        let exposure = try Command.run(
            "systemd-analyze", ["security", "--offline=true", "--threshold=15", "--no-pager", path])
        #expect(exposure.status == 0, "\(exposure.outputText)")
        withExtendedLifetime(folder) {}
    }
    #endif

    /// The cockpit is the process that serves rfmd's web page. The sender queries it through a Unix socket.
    @Test func senderMayOpenTheCockpitsSocket() throws {
        let sender = try Repository.text("systemd/rfmd-deliver.service")
        let cockpit = try Repository.text("systemd/rfmd-cockpit.service")
        #expect(sender.contains("\nUser=rfmd\n") && cockpit.contains("\nUser=rfmd\n"))
        #expect(sender.contains(/\nRestrictAddressFamilies=.*AF_UNIX/))
        #expect(!sender.contains(/\n(InaccessiblePaths|TemporaryFileSystem|RootDirectory)=/))
    }

    @Test(arguments: ["debian/rfmd.postinst", "debian/rfmd.prerm"])
    func packageRestartsAndStopsBothServices(script: String) throws {
        #expect(
            try Repository.text(script).contains(/deb-systemd-invoke .* rfmd-deliver\.service rfmd-receive\.service/))
    }
}
