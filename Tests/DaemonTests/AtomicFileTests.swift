// Tests how commands replace an output file, and write one that cannot be replaced by renaming.
import Foundation
import Model
import TestSupport
import Testing

@testable import TextIO

@Suite struct AtomicFileTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    @Test(arguments: [0o600, 0o664])
    func aReplacedFileKeepsItsMode(mode: Int) throws {
        let path = try folder.write("old", to: "state")
        chmod(path, mode_t(mode))
        try AtomicFile(path).write { $0.buffer.append(text: "new") }
        #expect(try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int == mode)
        #expect(try String(contentsOfFile: path, encoding: .utf8) == "new")
    }

    /// A reader such as `cat` exits at the end of the file, and the command would then wait for another one forever.
    @Test func theReaderOfANamedPipeSeesNoEndBeforeTheOutput() throws {
        let path = folder.url("pipe").path
        try #require(mkfifo(path, 0o600) == 0)
        let reader = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        try #require(reader >= 0)
        defer { close(reader) }
        var bytes = [UInt8](repeating: 0, count: 16)
        let file = try AtomicFile(path)
        // An empty pipe gives -1 while it has a writer, and 0 at the end of the file.
        let countBefore = read(reader, &bytes, 16)
        #expect(countBefore == -1)
        try file.write { $0.buffer.append(text: "state\n") }
        let count = read(reader, &bytes, 16)
        #expect(String(decoding: bytes.prefix(max(0, count)), as: UTF8.self) == "state\n")
    }

    @Test(arguments: [("/dev/stdout", ">>"), ("/dev/stderr", "2>>"), ("/dev/fd/7", "7>>")])
    func aFileThatTheShellAppendsToKeepsItsContents(path: String, redirection: String) throws {
        let examples = Repository.root.appending(path: "docs/examples").path()
        let log = try folder.write("earlier\n", to: "log")
        let replay = [
            try Repository.binary(), "replay", "--config", "\(examples)/first-run.yaml", "\(examples)/events.ndjson",
            "--state", path,
        ]
        let run = try Command.run("bash", ["-c", "\"$@\" \(redirection) '\(log)'", "bash"] + replay)
        #expect(run.status == 0, "\(run.errorText)")
        let text = try String(contentsOfFile: log, encoding: .utf8)
        #expect(text.hasPrefix("earlier\n") && text.contains("\n{\"customer_id\":\"ann\""), "\(text)")
    }
}
