// Runs `rfmd explore`, or another command that prints a sign-in link, and reads its API as a signed-in browser would.
import Foundation

package final class RunningExplorer {
    package typealias JSON = [String: Any]

    package let process: BackgroundProcess
    private let folder: TemporaryFolder

    /// Runs a shell command in `directory`, and waits for it to print a sign-in link. `$RFMD` is set to the path of the
    /// binary.
    package init(_ command: String, in directory: URL) throws {
        folder = try TemporaryFolder()
        var environment = ProcessInfo.processInfo.environment
        (environment["RFMD"], environment["TMPDIR"], environment["HOME"]) = (
            try Repository.binary(), directory.path, directory.path
        )
        process = try BackgroundProcess(
            "/bin/bash", ["-c", "cd \(directory.path) && exec \(command)"], environment: environment,
            log: folder.url("log"))
        try wait(for: "the link", seconds: 300, context: log) { link != nil || !process.process.isRunning }
        if link == nil { throw Command.Failure(description: "the command ended without a link:\n\(log)") }
    }

    package var log: String { (try? String(contentsOf: folder.url("log"), encoding: .utf8)) ?? "" }
    package var link: String? { log.firstMatch(of: /(http:\S+\/enter\?token=\S+)\s/).map { String($0.1) } }

    private static let client = """
        import http.cookiejar, sys, urllib.request
        browser = urllib.request.build_opener(urllib.request.HTTPCookieProcessor(http.cookiejar.CookieJar()))
        browser.open(sys.argv[1])
        origin = sys.argv[1].split("/enter")[0]
        request = urllib.request.Request(origin + sys.argv[2], sys.argv[3].encode() or None, {"Origin": origin})
        sys.stdout.buffer.write(browser.open(request).read())
        """

    package func text(_ path: String, post body: String = "") throws -> String {
        let run = try Command.run("python3", ["-c", RunningExplorer.client, link ?? "", path, body])
        if run.status != 0 { throw Command.Failure(description: "\(path): \(run.errorText.suffix(300))") }
        return run.outputText
    }

    package func json(_ path: String, post body: String = "") throws -> JSON {
        try JSONSerialization.jsonObject(with: Data(try text(path, post: body).utf8)) as? JSON ?? [:]
    }

    /// Returns the array of objects under `key` in the JSON response.
    package func rows(_ path: String, _ key: String) throws -> [JSON] { try json(path)[key] as? [JSON] ?? [] }
}
