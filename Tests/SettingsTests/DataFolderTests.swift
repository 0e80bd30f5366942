// Tests the `data` key: where its folder is, which paths follow it, and what it cannot be combined with.
import Config
import Foundation
import Settings
import TestSupport
import Testing

@Suite struct DataFolderTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func settings(_ text: String) throws -> Settings {
        try Configuration.load(folder.write("inputs: [{ topic: t }]\n\(text)\n", to: "rfmd.yaml")).settings
    }

    @Test(arguments: ["shop", "./shop/"]) func aRelativeFolderStartsAtTheFile(path: String) throws {
        #expect(try settings("data: \(path)").data?.value == folder.url.resolvingSymlinksInPath().path + "/shop")
    }

    @Test func aFileThatHasBecomeALinkStartsNoEmptyShop() throws {
        for name in ["shop", "repository"] {
            try FileManager.default.createDirectory(at: folder.url(name), withIntermediateDirectories: true)
        }
        let target = try folder.write("inputs: [{ topic: t }]\ndata: .\n", to: "repository/rfmd.yaml")
        let link = folder.url("shop/rfmd.yaml").path
        try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: target)
        _ = try folder.write("", to: "shop/log.db")
        let error = #expect(throws: SettingsProblems.self) { try Configuration.load(link) }
        #expect(error?.text.contains("The shop is in \(folder.url("shop").resolvingSymlinksInPath().path):") == true)
        // A link to the file of an existing shop is in order.
        _ = try folder.write("", to: "repository/log.db")
        #expect(try Configuration.load(link).settings.data?.value.hasSuffix("/repository") == true)
    }

    @Test func thePathsThatTheFileLeavesOutAreInTheFolder() throws {
        let settings = try settings("data: /srv/shop\ncockpit: { folder: /srv/pages }")
        let paths = [
            settings.snapshots.folder, settings.deliver.folder, settings.cockpit.socket, settings.cockpit.folder,
        ]
        #expect(
            paths.map(\.value) == [
                "/srv/shop/snapshots", "/srv/shop/deliver", "/srv/shop/cockpit.socket", "/srv/pages",
            ])
    }

    @Test(arguments: [
        ("kafka: { bootstrap: b }", "data"), ("kafka: { properties: { linger.ms: 5 } }", "data"),
        ("deliver: { folder: /srv/shop/ }", "deliver.folder"),
    ]) func conflictsAreRefused(text: String, key: String) throws {
        let error = #expect(throws: SettingsProblems.self) { try settings("data: /srv/shop\n\(text)") }
        #expect(error?.problems.map(\.key) == [key])
    }

    @Test func aRequestCannotNameAFolder() throws {
        #expect(try Configuration.load(text: "data: ${HOME}", file: "f", origin: .request).settings.data == nil)
    }
}
