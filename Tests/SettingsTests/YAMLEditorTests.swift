// Edits the text of configurations in every style that YAML allows, and compares the result character by character.
import Settings
import Testing

@Suite struct YAMLEditorTests {
    private func edited(_ text: String, _ edit: (inout YAMLEditor) -> Void) -> [UInt8] {
        var editor = YAMLEditor(Array(text.utf8))
        edit(&editor)
        return editor.bytes
    }

    /// Also tries the file with Windows' line endings and a byte order mark.
    private func check(_ before: String, _ after: String, _ edit: (inout YAMLEditor) -> Void) {
        #expect(String(decoding: edited(before, edit), as: UTF8.self) == after)
        guard before.contains("\n") else { return }
        func windows(_ text: String) -> String { "\u{FEFF}" + text.replacing("\n", with: "\r\n") }
        #expect(edited(windows(before), edit) == Array(windows(after).utf8))
    }

    @Test(arguments: [
        (
            "# top\na:\n  b:   # list\n    - x\n    - y   # its own\n    - z\nc: 1\n", "a.b.1",
            "# top\na:\n  b:   # list\n    - x\n    - z\nc: 1\n"
        ),
        ("a:\n- k: x\n  l: y\n# other\n- k: z\n", "a.0", "a:\n# other\n- k: z\n"),
        ("a:\n  -\n    k: x\n  - k: z\n", "a.0", "a:\n  - k: z\n"),
        ("a: [x, { k: y }, z]  # note\n", "a.1", "a: [x, z]  # note\n"),
        ("a: [x, y]\n", "a.1", "a: [x]\n"),
        ("a: [\n  x,   # first\n  y\n]\n", "a.1", "a: [\n  x,   # first\n  \n]\n"),
        ("a: { k: 1, l: 2 }\n", "a.k", "a: { l: 2 }\n"),
        ("a:\n  k: 1   # stays\n  l: { m: 2 }\nc: 1", "a.l", "a:\n  k: 1   # stays\nc: 1"),
        ("c: 1\n# list\na:\n  - { k: x }\n", "a.0", "c: 1\n# list\n"),
        ("c: 1\na: { k: x, l: y }\n", "a.0", "c: 1\n"),
        ("c: 1\n", "a.k", "c: 1\n"),
    ])
    func removingLeavesTheRestAsItIs(before: String, path: String, after: String) {
        check(before, after) { $0.remove(path.split(separator: ".").map(String.init)) }
    }

    @Test(arguments: [
        ("a:\n  b:\n    - x   # note\n\n# next\nc: 1\n", "a:\n  b:\n    - x   # note\n    - new\n\n# next\nc: 1\n"),
        ("a:\n  b:\n  - k: x\n    # l: y\n  # other\n", "a:\n  b:\n  - k: x\n    # l: y\n  - new\n  # other\n"),
        ("a:\n b:\n  -\n    k: x", "a:\n b:\n  -\n    k: x\n  - new"),
        ("a:\n  b:\n  - k: |\n      # text\n\nc: 1\n", "a:\n  b:\n  - k: |\n      # text\n  - new\n\nc: 1\n"),
        ("a: { b: [\"é]\", '茶😀'] }  # ]\n", "a: { b: [\"é]\", '茶😀', new] }  # ]\n"),
        ("a: { b: [x,] }\n", "a: { b: [x, new,] }\n"),
        ("a:\n  b: [\n    x  # note\n  ]\n", "a:\n  b: [\n    x,  # note\n    new\n  ]\n"),
        ("a:\n  b: [\n    x,\n  ]\n", "a:\n  b: [\n    x,\n    new,\n  ]\n"),
        ("a: { b: [] }\n", "a: { b: [new] }\n"),
        ("a: {}   # note\n", "a: { b: [new] }   # note\n"),
        ("a: { k: 1 }\n", "a: { k: 1, b: [new] }\n"),
        ("a: { b: , k: 1 }\n", "a: { b: [new], k: 1 }\n"),
        ("a:   # note\nc: 1\n", "a:   # note\n  b:\n    - new\nc: 1\n"),
        ("a:\n    b:\n", "a:\n    b:\n      - new\n"),
        ("a:\n    k: 1\nc: 1\n", "a:\n    k: 1\n    b:\n      - new\nc: 1\n"),
        ("---\nc: 1\n# a: off\n...\n", "---\nc: 1\n\na:\n  b:\n    - new\n# a: off\n...\n"),
        ("{\"c\": 1}", "{\"c\": 1, a: { b: [new] }}"),
        ("\"a\":\u{A0}{ b: { k: x } }\n", "\"a\":\u{A0}{ b: [{ k: x }, new] }\n"),
        ("a:\n  b:\n    k: x\n    l: y\nc: 1\n", "a:\n  b:\n    - k: x\n      l: y\n    - new\nc: 1\n"),
    ])
    func anItemFollowsTheStyleOfItsPlace(before: String, after: String) {
        check(before, after) { $0.append("new", to: ["a", "b"]) }
    }

    @Test(arguments: [
        ("a:\n  - k: old   # note\n", "a:\n  - k: new   # note\n"),
        ("a:\n  - k:    new\n", "a:\n  - k:    new\n"),
        ("a:\n  - k:\n    - x\n    - y\n    l: 1\n", "a:\n  - k: new\n    l: 1\n"),
        ("a:\n  - l: 1\n  - l: 2\n", "a:\n  - l: 1\n    k: new\n  - l: 2\n"),
        ("a: [{ l: 1 }, { l: 2 }]\n", "a: [{ l: 1, k: new }, { l: 2 }]\n"),
        ("a: { k: 'old' }\n", "a: { k: new }\n"),
    ])
    func aValueIsReplacedOrAdded(before: String, after: String) {
        check(before, after) { $0.set(["a", "0", "k"], to: "new") }
    }

    @Test func aValueCannotReachBeyondItsKey() {
        for value in ["x", "", "[a, b]", "{ a: 'b, c' }", "de-"] { #expect(YAMLEditor.isValue(value), "\(value)") }
        for value in ["a, b", "a, b: c", "x }", "x # note", "[a", "a\nb", "*a", "'a"] {
            #expect(!YAMLEditor.isValue(value), "\(value)")
        }
    }
}
