// Runs every file in Scripts and compares the output with the committed one. UPDATE=1 regenerates the files. Review the
// difference before you commit it.
import Foundation
import TestSupport
import Testing

@Suite struct ScriptTests {
    @Test(arguments: try Repository.files("Tests/EngineTests/Scripts", suffixes: [".txt"]))
    func scriptOutputIsUnchanged(path: String) throws {
        let text = try Repository.text(path)
        let actual = try Script.run(text)
        if Repository.updatesExpectedOutput {
            try actual.write(to: Repository.root.appending(path: path), atomically: true, encoding: .utf8)
        }
        #expect(actual == text, "review the difference, then run: UPDATE=1 swift test --filter ScriptTests")
    }
}
