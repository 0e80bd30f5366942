// Checks that a killed test run leaves no processes or temporary folders behind.
import Foundation
import TestSupport
import Testing

@Suite struct ChildProcessTests {
    /// Every child process is started with a parent-death signal, so the kernel kills it when the test process exits.
    @Test func childProcessesDieWithTheTestRun() throws {
        let result = try Command.run(
            "/usr/bin/python3",
            ["-c", "import ctypes; n = ctypes.c_int(); ctypes.CDLL(None).prctl(2, ctypes.byref(n)); print(n.value)"])
        #expect(result.outputText == "\(SIGKILL)\n", "\(result.errorText)")
    }

    @Test func foldersOfKilledTestsAreRemoved() throws {
        // The PID of a process that has exited is no longer in use.
        let exited = try Command.run("/bin/sh", ["-c", "echo $$"])
        let pid = exited.outputText.split(separator: "\n")[0]
        let base = FileManager.default.temporaryDirectory
        let names = [
            "rfmd-test-\(pid)-\(UUID().uuidString)", "rfmd-test-\(getpid())-\(UUID().uuidString)", "rfmd-test-notes",
        ]
        for name in names {
            try FileManager.default.createDirectory(
                at: base.appendingPathComponent(name), withIntermediateDirectories: true)
        }
        defer { for name in names { try? FileManager.default.removeItem(at: base.appendingPathComponent(name)) } }
        TemporaryFolder.removeOrphaned()
        #expect(
            names.map { FileManager.default.fileExists(atPath: base.appendingPathComponent($0).path) } == [
                false, true, true,
            ])
    }
}
