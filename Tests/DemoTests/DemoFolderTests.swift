// Tests the scratch folder in which `rfmd demo` keeps its log.
import Foundation
import TestSupport
import Testing

#if SLOW_TESTS
@Suite struct DemoFolderTests {
    private static let fullDisk = PreloadLibrary("Tests/DemoTests/Preload/full.c")
    /// TMPDIR is relative, and needs quotes in a shell and in YAML.
    private static let scratch = "Ann's \"${TEMP}\" 文件"
    private let folder: TemporaryFolder

    init() throws {
        folder = try TemporaryFolder()
        try FileManager.default.createDirectory(at: folder.url(Self.scratch), withIntermediateDirectories: false)
    }

    private var output: String { (try? String(contentsOf: folder.url("log"), encoding: .utf8)) ?? "" }

    private func leftovers() throws -> [String] {
        try FileManager.default.subpathsOfDirectory(atPath: folder.url(Self.scratch).path)
    }

    private func start(_ environment: [String: String] = [:]) throws -> BackgroundProcess {
        try BackgroundProcess(
            "/usr/bin/env", ["-C", folder.url.path, try Repository.binary(), "demo", "--duration", "5m", "--stay"],
            environment: environment.merging(["TMPDIR": Self.scratch]) { $1 }, log: folder.url("log"))
    }

    private func awaitEvents() throws {
        try wait(for: "an event", context: output) { output.contains("(caused by") }
        #expect(try leftovers().contains { $0.hasSuffix("/log.db") })
    }

    @Test(arguments: [SIGINT, SIGKILL]) func theFolderIsRemovedAfterASignal(signal: Int32) throws {
        let demo = try start()
        try awaitEvents()
        demo.signal(signal)
        #expect(try demo.waitForExit() == (signal == SIGINT ? 0 : -SIGKILL), "\(output)")
        if signal == SIGKILL { try wait(for: "the removal") { (try? leftovers()) == [] } }
        #expect(try leftovers() == [])
    }

    @Test(arguments: [true, false]) func aFullDiskNamesTMPDIR(isFullAtStart: Bool) throws {
        if isFullAtStart { _ = try folder.write("", to: "full") }
        let demo = try start(["LD_PRELOAD": Self.fullDisk.path(), "FULL_DISK_MARKER": "full"])
        if !isFullAtStart {
            try awaitEvents()
            _ = try folder.write("", to: "full")
        }
        #expect(try demo.waitForExit() == 1, "\(output)")
        #expect(output.contains(#/has less than 128 MiB free\n.* set TMPDIR .*\n$/#), "\(output)")
        #expect(output.contains("cockpit") != isFullAtStart, "\(output)")
        #expect(try leftovers() == [])
    }
}
#endif
