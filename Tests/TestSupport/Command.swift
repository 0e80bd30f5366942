// Runs another program to completion and captures its output.
import Foundation

package struct Command {
    package var status: Int32
    package var output: Data
    package var errors: Data

    package var outputText: String { String(decoding: output, as: UTF8.self) }
    package var errorText: String { String(decoding: errors, as: UTF8.self) }

    package struct Failure: Error, CustomStringConvertible {
        package var description: String
    }

    /// Runs a program with `input` as its standard input. `name` is either a path or a name to look up in `PATH`.
    package static func run(_ name: String, _ arguments: [String], input: Data = Data()) throws -> Command {
        let folder = try TemporaryFolder()
        let process = Process()
        // Use files rather than pipes, because a full pipe would block the program.
        try input.write(to: folder.url("in"))
        for file in ["out", "err"] { try Data().write(to: folder.url(file)) }
        process.standardInput = try FileHandle(forReadingFrom: folder.url("in"))
        process.standardOutput = try FileHandle(forWritingTo: folder.url("out"))
        process.standardError = try FileHandle(forWritingTo: folder.url("err"))
        try Spawner.run(process, try find(name), arguments)
        process.pollUntilExit()
        return Command(
            status: process.terminationStatus, output: try Data(contentsOf: folder.url("out")),
            errors: try Data(contentsOf: folder.url("err")))
    }

    private static func find(_ name: String) throws -> String {
        if name.contains("/") { return name }
        let folders = (ProcessInfo.processInfo.environment["PATH"] ?? "/usr/bin:/bin").split(separator: ":")
        for folder in folders where FileManager.default.isExecutableFile(atPath: "\(folder)/\(name)") {
            return "\(folder)/\(name)"
        }
        throw Failure(
            description:
                "cannot find the program '\(name)': run the tests with `make test`, which installs what they need")
    }
}

extension Process {
    /// Polls until the process exits. Foundation's `waitUntilExit` busy-waits on a thread without a run loop, which
    /// occupies a whole core.
    package func pollUntilExit() { while isRunning { usleep(2_000) } }
}
