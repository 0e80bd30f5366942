// Runs the commands that rfmd suggests as next steps, and tests the advice for a user who is stuck.
import Foundation
import TestSupport
import Testing

@Suite struct NextStepTests {
    private let folder: TemporaryFolder
    /// These file names need quoting in a shell, which the suggested commands must get right.
    private let configuration = "Ann's shop.yaml"
    private let events = "all events.ndjson"
    private let state = "the state.snapshot"
    private static let hasDefaultConfiguration = FileManager.default.fileExists(atPath: "/etc/rfmd/rfmd.yaml")

    init() throws {
        folder = try TemporaryFolder()
        _ = try folder.write(
            """
            kafka: { bootstrap: "127.0.0.1:1" }
            inputs: [{ topic: t }]
            preset: adaptive
            snapshots: { folder: snapshots }
            cockpit: { listen: "127.0.0.1:0", socket: socket, folder: kept }
            """, to: configuration)
    }

    private func shell(_ line: String, _ arguments: [String] = []) throws -> Command {
        try Command.run("sh", ["-c", "cd \"$0\" && \(line)", folder.url.path] + arguments)
    }

    private func rfmd(_ arguments: [String]) throws -> Command {
        try shell("exec \"$@\"", [try Repository.binary()] + arguments)
    }

    /// Runs rfmd in a pseudo-terminal, and returns its output. The process is stopped as soon as `marker` appears.
    private func atTerminal(_ arguments: [String], until marker: String = "") throws -> String {
        let script = """
            import os, pty, select, signal, sys
            child, terminal = pty.fork()
            if child == 0: os.execv(sys.argv[2], sys.argv[2:])
            marker, seen = sys.argv[1].encode(), b""
            try:
                while not (marker and marker in seen) and select.select([terminal], [], [], 60)[0]:
                    more = os.read(terminal, 65536)
                    if not more: break
                    seen += more
            except OSError: pass
            os.kill(child, signal.SIGKILL)
            os.waitpid(child, 0)
            sys.stdout.buffer.write(seen.replace(b"\\r", b""))
            """
        return try shell("exec python3 -c \"$@\"", [script, marker, try Repository.binary()] + arguments).outputText
    }

    private func saveState() throws {
        _ = try folder.write(SampleOrder.shop(customers: 400, days: 365).ndjson, to: events)
        try #require(try rfmd(["replay", "-c", configuration, "--state", state, events]).status == 0)
    }

    /// Returns the command that `run` suggests at the end of its standard error.
    private func suggestion(_ run: Command) throws -> String {
        let lines = run.errorText.split(separator: "\n").suffix(2)
        try #require(lines.first?.hasPrefix("Next: ") == true, "\(run.errorText)")
        return String(try #require(lines.last).dropFirst(2))
    }

    #if SLOW_TESTS
    @Test func suggestedCommandsWorkAsPrinted() throws {
        try saveState()
        let cases: [(arguments: [String], next: String)] = [
            (["formats"], "formats"), (["presets"], "presets"), (["query", "--state", state], "explain"),
            (["query", "--state", state, "orders_total > 100000"], "query"),
            (["whatif", "--state", state, configuration], "backtest"), (["fit", "--state", state], "backtest"),
            (["fit", "-c", configuration, events], "backtest"), (["backtest", "-c", configuration, events], "suggest"),
            (["suggest", "-c", configuration, "--state", state], "backtest"),
        ]
        for (arguments, next) in cases {
            let run = try rfmd(arguments)
            let command = try suggestion(run)
            #expect(run.status == 0 && !run.outputText.contains("Next: "), "\(arguments)")
            #expect(command.contains(" \(next) "), "\(command)")
            let followed = try shell(command)
            #expect(followed.status == 0, "\(command): \(followed.errorText)")
        }
    }

    @Test func anUnknownCustomerGetsANextStep() throws {
        try saveState()
        let run = try rfmd(["explain", "--state", state, "nobody"])
        #expect(run.status == 1 && run.errorText.contains("there is no customer 'nobody'"))
        #expect(try shell(try suggestion(run)).status == 0)
        #expect(try rfmd(["explain", "--state", state, "no@example.org"]).errorText.contains("search for the address"))
    }
    #endif

    @Test(.disabled(if: NextStepTests.hasDefaultConfiguration, "the default file would apply"))
    func aCommandOnFilesKeepsItsDefaultsInTheFolderOfAShop() throws {
        let replay = ["replay", Repository.root.appending(path: "docs/examples/events.ndjson").path()]
        let before = try rfmd(replay)
        _ = try folder.write("no: configuration", to: "rfmd.yaml")
        let after = try rfmd(replay)
        #expect(after.status == 0 && after.outputText == before.outputText)
        #expect(
            after.errorText.hasPrefix("Using no configuration. For the shop in this folder, add --config rfmd.yaml"))
        #expect(try !rfmd(replay + ["-c", configuration]).errorText.contains("For the shop"))
    }

    #if SLOW_TESTS
    @Test func outputForProgramsGetsANextStepOnlyAtATerminal() throws {
        try saveState()
        for arguments in [
            ["query", "--state", state, "--count"], ["query", "--state", state, "--csv", "--limit", "1"],
            ["fit", "--state", state, "--json"], ["formats", "native"], ["fit", "--scheduled", "-c", "absent.yaml"],
        ] {
            let run = try rfmd(arguments)
            #expect(run.status == 0 && !run.errorText.contains("Next: "), "\(arguments): \(run.errorText)")
            #expect(try atTerminal(arguments).contains("Next: "), "\(arguments)")
        }
    }
    #endif

    @Test func aTableFromAStateFileNamesItsTime() throws {
        let examples = Repository.root.appending(path: "docs/examples").path()
        let replay = [
            "replay", "-c", "\(examples)/first-run.yaml", "--until", "2026-03-01T00:00:00Z", "--state", state,
        ]
        try #require(try rfmd(replay + ["\(examples)/events.ndjson"]).status == 0)
        #expect(try rfmd(["query", "--state", state]).errorText.contains("as of 2026-03-01T00:00:00"))
    }

    @Test func validateListsTheACLsForScriptsAndOnRequest() throws {
        let piped = try rfmd(["validate", configuration])
        #expect(piped.outputText.contains("kafka-acls.sh"))
        #expect(try suggestion(piped).hasSuffix(#" run --config 'Ann'\''s shop.yaml'"#))
        let shown = try atTerminal(["validate", configuration])
        #expect(shown.contains(": ok\n") && shown.contains("--acls") && !shown.contains("kafka-acls.sh"), "\(shown)")
        #expect(try atTerminal(["validate", configuration, "--acls"]).contains("kafka-acls.sh"))
        #expect(try rfmd(["validate", configuration, "--acls", "--sample", "-"]).status == 64)
    }

    #if SLOW_TESTS
    @Test(
        .disabled(if: NextStepTests.hasDefaultConfiguration, "the default file would apply"),
        arguments: [
            "run", "reload", "status", "top", "validate", "cockpit", "cockpit link", "query", "query --list a",
            "explain ann", "fit", "fit --list", "backtest", "suggest", "dlq list", "recount",
        ])
    func aMissingDefaultConfigurationIsExplained(command: String) throws {
        let words = command.split(separator: " ").map(String.init)
        let run = try rfmd(words)
        #expect(run.status == 78)
        #expect(run.errorText.hasPrefix("rfmd \(words[0]): no --config was given, and /etc/rfmd/rfmd.yaml does not"))
        #expect(run.errorText.contains("rfmd init") && run.errorText.contains("rfmd explore FILE"))
        let readsState = ["query", "explain ann", "fit", "backtest", "suggest"].contains(command)
        #expect(run.errorText.contains("--state FILE") == readsState)
        _ = try folder.write("no: configuration", to: "rfmd.yaml")
        let (found, named) = (try rfmd(words), try rfmd(words + ["--config", "rfmd.yaml"]))
        #expect(found.status == named.status)
        #expect(found.errorText == named.errorText.replacing(" --config rfmd.yaml", with: ""))
    }
    #endif

    @Test(.disabled(if: NextStepTests.hasDefaultConfiguration, "the default file would apply"))
    func whatIfAsksForTheRunningConfiguration() throws {
        #expect(try rfmd(["whatif", configuration]).errorText.contains("specifies the running configuration"))
        #expect(try !rfmd(["status", "-c", "/etc/rfmd/rfmd.yaml"]).errorText.contains("no --config was given"))
    }

    @Test func aNewcomerIsPointedToExplore() throws {
        for arguments in [[], ["help"], ["--help"]] {
            let text = try rfmd(arguments).errorText
            #expect(text.contains(#/ serve FILE\n.* explore FILE\n/#) && text.hasSuffix(" demo\n"), "\(arguments)")
        }
        for (arguments, expected) in [
            (["cockpit", "my orders.csv"], "'my orders.csv'"), (["demo", "--stay", "a.csv"], "a.csv"),
            (["demo", "a.csv", "--currency", "GBP"], "a.csv --currency GBP"),
            (["cockpit", "a.csv", "b.csv", "c.csv"], "a.csv b.csv c.csv"),
        ] {
            let run = try rfmd(arguments)
            let command = try suggestion(run)
            #expect(run.status == 64 && command.hasSuffix(" explore \(expected)"), "\(command)")
        }
        #expect(try !rfmd(["cockpit", "lnik"]).errorText.contains("explore"))
    }

    #if SLOW_TESTS
    @Test func theCockpitShowsItsLinkOnlyAtATerminal() throws {
        let arguments = ["cockpit", "-c", configuration]
        #expect(try atTerminal(arguments, until: "sign in:\r\n  http://127.0.0.1:").contains("sign in:\n  http://"))
        let log = folder.url("log")
        let cockpit = try BackgroundProcess(
            "/bin/sh", ["-c", "cd \"$0\" && exec \"$@\"", folder.url.path, try Repository.binary()] + arguments,
            environment: [:], log: log)
        try wait(for: "the socket", seconds: 20) { try rfmd(["cockpit", "link", "-c", configuration]).status == 0 }
        cockpit.signal(SIGTERM)
        _ = try cockpit.waitForExit()
        #expect(try !String(contentsOf: log, encoding: .utf8).contains("sign in:"))
    }
    #endif

    @Test func theCockpitNamesTheKeysOfPathsThatItCannotUse() throws {
        let path = try folder.write(
            """
            kafka: { bootstrap: "127.0.0.1:1" }
            inputs: [{ topic: t }]
            snapshots: { folder: snapshots }
            cockpit: { listen: "127.0.0.1:0", socket: absent/socket, folder: absent/kept }
            """, to: "paths.yaml")
        let run = try rfmd(["cockpit", "-c", path])
        #expect(run.status == 1 && run.errorText.contains("Set these keys in \(path)"), "\(run.errorText)")
        #expect(run.errorText.contains("  cockpit.socket  is ") && run.errorText.contains("  cockpit.folder  is "))
        #expect(!run.errorText.contains("snapshots.folder"))
    }
}
