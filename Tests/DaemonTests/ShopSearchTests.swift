// Tests which configuration a command reads without --config. A temporary folder stands for the machine's root.
import Foundation
import Setup
import TestSupport
import Testing

@testable import Processes

@Suite struct ShopSearchTests {
    private let root: TemporaryFolder
    private let example: String
    private let system = "/etc/rfmd/rfmd.yaml"
    private let served = "/var/lib/rfmd-serve/rfmd.yaml"

    init() throws {
        root = try TemporaryFolder()
        example = try Repository.text("Config/rfmd.yaml")
    }

    private func write(_ text: String = "data: shop\n", to path: String) throws {
        let file = URL(fileURLWithPath: root.url.path + path)
        try FileManager.default.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        try Data(text.utf8).write(to: file)
    }

    private func search(in folder: String = "/shop") -> ShopSearch {
        ShopSearch(root: root.url.path, folder: root.url.path + folder)
    }

    @Test func theSystemComesBeforeTheFolderAndTheFolderBeforeTheUnit() throws {
        #expect(search().isEmpty && search().path(for: "status") == system)
        try write(to: served)
        #expect(search().path(for: "status") == served)
        try write(to: "/shop/rfmd.yaml")
        #expect(search().path(for: "status") == "rfmd.yaml")
        try write(example.replacing("localhost", with: "broker"), to: system)
        #expect(search().path(for: "status") == system)
    }

    @Test func theExampleIsTheLastResortUntilADaemonHasRunWithIt() throws {
        try write(example.replacing("schema=", with: "schema=/usr/share/rfmd/"), to: system)
        #expect(search().isEmpty && search().path(for: "run") == system)
        try write(to: served)
        #expect(search().path(for: "status") == served)
        #expect(search(in: "/etc/rfmd").path(for: "status") == served)
        try write(example, to: "/shop/rfmd.yaml")
        #expect(search().path(for: "status") == "rfmd.yaml")
        try write("", to: "/var/lib/rfmd/snapshots/a.snapshot")
        #expect(search().path(for: "status") == system)
    }

    @Test func serveAndAddKeepTheirRule() throws {
        try write(to: served)
        #expect(search().path(for: "serve") == "rfmd.yaml" && search().path(for: "add") == system)
        try write(to: system)
        try write(to: "/shop/rfmd.yaml")
        #expect(search().path(for: "serve") == "rfmd.yaml" && search().path(for: "add") == "rfmd.yaml")
    }

    @Test func theChoiceIsNamedOnlyIfThereIsAnotherShop() throws {
        try write(to: served)
        #expect(search().notice(using: served, unitsConfig: nil) == "")
        #expect(search(in: "/var/lib/rfmd-serve").notice(using: "rfmd.yaml", unitsConfig: nil) == "")
        try write(to: "/shop/rfmd.yaml")
        #expect(
            search().notice(using: "rfmd.yaml", unitsConfig: nil)
                == "Using rfmd.yaml. For the shop of rfmd-serve.service, add --config \(served)\n")
    }

    @Test func aCommandNamesTheConfigurationOfTheUnits() {
        let defaults = "RFMD_CONFIG=/old.yaml\nRFMD_CONFIG=\"/srv/my shop.yaml\"\n# RFMD_CONFIG=/not.yaml\nRFMD_OPTS=\n"
        #expect(
            search().notice(using: system, unitsConfig: UnitDefaults.configPath(in: defaults))
                == "Using \(system). For the shop that /etc/default/rfmd names, add --config '/srv/my shop.yaml'\n")
    }
}
