// Runs every file in `Scripts` and compares the result with the committed output. Set `UPDATE=1` to regenerate the
// files, and review the diff before you commit.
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
        #expect(actual == text, "review the diff, then run: UPDATE=1 make test ONLY=ScriptTests")
    }
}
