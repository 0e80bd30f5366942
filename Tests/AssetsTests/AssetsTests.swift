// Checks that the embedded files match the files in the repository.
import Assets
import Foundation
import TestSupport
import Testing

@Suite struct AssetsTests {
    @Test(arguments: [
        ("Sources", "Page"), ("Sources/Config/Settings", "Formats"), ("Sources/Config/Settings", "Presets"),
        ("Sources/Config/Settings", "Mappings"),
    ])
    func everyFileIsEmbeddedUnchanged(target: String, folder: String) throws {
        let directory = Repository.root.appending(path: "\(target)/\(folder)")
        let names = try FileManager.default.contentsOfDirectory(atPath: directory.path()).filter { !$0.hasPrefix(".") }
        #expect(
            Assets.names(in: folder).sorted() == names.sorted(),
            "Sources/C/CAssets/assets.c does not list the same files")
        for name in names {
            let isUnchanged =
                try Assets.file("\(folder)/\(name)") == Array(Data(contentsOf: directory.appending(path: name)))
            #expect(isUnchanged, "the embedded \(name) should match the file in the repository")
        }
    }

    @Test(arguments: ["", "Page", "Page/", "Page/../openapi.json", "main.js"])
    func unknownAssetNamesReturnNil(name: String) {
        #expect(Assets.file(name) == nil)
    }
}
