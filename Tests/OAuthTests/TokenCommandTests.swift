// Tests how the command of `kafka.token` is run: without a shell, with a timeout, and as the configuration's owner.
import Foundation
import Model
import OAuth
import TestSupport
import Testing

@Suite struct TokenCommandTests {
    private let folder: TemporaryFolder
    private let file: String

    init() throws {
        folder = try TemporaryFolder()
        file = try folder.write("", to: "rfmd.yaml")
        chmod(file, 0o644)
    }

    /// Returns the token, or the reason why there is none.
    private func result(_ words: String..., timeout: Int64 = 60_000) -> String {
        let command = TokenCommand(words, namedBy: file, in: [folder.url.path], timeoutMilliseconds: timeout)
        do { return try command.fetch().secret } catch { return error.text }
    }

    @Test func noShellSeesTheWords() { #expect(result("echo", "$HOME;`id`*") == "$HOME;`id`*") }

    @Test func aFailureQuotesNoOutput() {
        #expect(result("sh", "-c", "echo hush; exit 3").wholeMatch(of: /it has exited with 3[a-z; ]*/) != nil)
        #expect(result("/nonexistent") == "cannot run /nonexistent: No such file or directory")
        #expect(result("yes", "hush") == "its output is too long for a token")
    }

    @Test func aCommandThatHangsIsEndedWithItsChildren() throws {
        let pipe = folder.url("pipe").path
        try #require(mkfifo(pipe, 0o600) == 0)
        let reading = open(pipe, O_RDONLY | O_NONBLOCK)
        defer { close(reading) }
        #expect(result("sh", "-c", "sleep 600 > \(pipe) & wait", timeout: 2_000) == "it was ended after 2 s")
        var end = pollfd(fd: reading, events: 0, revents: 0)
        #expect(poll(&end, 1, 60_000) == 1, "the child still has the pipe open")
    }

    @Test func aHelperThatStaysBehindDoesNotHoldUpTheToken() {
        #expect(result("sh", "-c", "sleep 5 & echo token", timeout: 4_000) == "token")
    }

    @Test func aFileThatOthersMayChangeRunsNothing() {
        chmod(file, 0o666)
        #expect(result("echo", "token").hasPrefix("it is not run, because other users may change"))
    }

    @Test(.enabled(if: getuid() == 0)) func rootTrustsNeitherASharedFolderNorAFileThatHasGone() {
        chown(folder.url.path, 0, 12_346)
        chmod(folder.url.path, 0o775)
        #expect(result("echo", "token").hasPrefix("it is not run"))
        chmod(folder.url.path, 0o1777)
        #expect(result("echo", "token") == "token")
        unlink(file)
        #expect(result("echo", "token").hasPrefix("it is not run"))
    }

    @Test(.enabled(if: getuid() == 0)) func rootRunsItAsWhoeverCanChangeTheFile() {
        #expect(result("id", "-u") == "0")
        chown(folder.url.path, 12_345, 12_346)
        #expect([result("id", "-u"), result("id", "-G")] == ["12345", "12346"])
        chown(file, 65_534, 65_534)
        #expect(result("id", "-u").hasPrefix("it is not run, because the configuration or its folder belongs to"))
        chown(folder.url.path, 0, 0)
        #expect([result("id", "-un"), result("printenv", "HOME")] == ["nobody", "/nonexistent"])
    }
}
