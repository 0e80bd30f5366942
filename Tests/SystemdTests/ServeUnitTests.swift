// Checks that the unit of `rfmd serve` fits the program and the other units. `make deb-test` boots it.
import Foundation
import TestSupport
import Testing

@Suite struct ServeUnitTests {
    /// Returns the words of all lines that set `key`.
    private func values(of key: String, in unit: String = "rfmd-serve.service") throws -> [String] {
        try Repository.text("systemd/\(unit)").split(separator: "\n").filter { $0.hasPrefix("\(key)=") }
            .flatMap { $0.dropFirst(key.count + 1).split(separator: " ").map(String.init) }
    }

    @Test func unitConflictsWithEveryOtherLongRunningService() throws {
        let folder = Repository.root.appendingPathComponent("systemd").path
        let others = try FileManager.default.contentsOfDirectory(atPath: folder).filter {
            try $0.hasSuffix(".service") && $0 != "rfmd-serve.service" && values(of: "Type", in: $0) == ["notify"]
        }
        #expect(others.count == 4)
        #expect(try Set(values(of: "Conflicts")) == Set(others))
        #expect(try Set(values(of: "After")).isSuperset(of: others))
    }

    @Test(arguments: [nil, "no: configuration\n"])
    func aStartThatNeedsAPersonIsNotRepeated(configuration: String?) throws {
        let folder = try TemporaryFolder()
        let path = try configuration.map { try folder.write($0, to: "rfmd.yaml") } ?? folder.url("rfmd.yaml").path
        let start = try Command.run(try Repository.binary(), ["serve", "--config", path])
        #expect(try values(of: "RestartPreventExitStatus").contains(String(start.status)), "\(start.errorText)")
        withExtendedLifetime(folder) {}
    }

    @Test(arguments: ["debian/rfmd.postinst", "debian/rfmd.prerm"])
    func packageRestartsAndStopsTheService(script: String) throws {
        #expect(try Repository.text(script).contains(/deb-systemd-invoke (try-restart|stop) .* rfmd-serve\.service/))
    }
}
