// Checks the commands in README.md and the docs. BrokerTests/TutorialTests runs the commands that need a broker.
import Foundation
import TestSupport
import Testing

@Suite struct ReadmeTests {
    @Test func replayExampleBehavesAsDocumented() throws {
        let line = try #require(
            try Repository.text("docs/rules/change.md").split(separator: "\n").first {
                $0.contains("first-run.yaml")
            })
        let folder = try TemporaryFolder()
        let command = line.replacing("rfmd replay", with: "\(try Repository.binary()) replay")
            .replacing("--state state.ndjson", with: "--state \(folder.url("state.ndjson").path)")
        let result = try Command.run("bash", ["-c", "cd \(Repository.root.path) && \(command)"])
        #expect(result.status == 0, "\(result.errorText)")
        // The page describes this run: twelve input events for three customers produce nineteen output events. Eleven
        // of those are caused by time alone.
        #expect(
            result.errorText.contains("{\"consumed\":12,\"accepted\":9,\"duplicates\":1,\"rejected\":1,\"skipped\":1,"))
        #expect(result.errorText.contains("\"reason\":\"unknown_currency\""))
        let changes = result.outputText.split(separator: "\n")
        #expect(changes.count == 19)
        #expect(changes.filter { $0.contains("\"cause\":{\"kind\":\"deadline\"") }.count == 11)
        let ann = changes.filter { $0.contains("\"subject\":\"ann\"") }.compactMap {
            $0.firstMatch(of: /"(?:to|warning)":"(\w+)"/).map { String($0.1) }
        }
        #expect(
            ann.suffix(8) == ["high_value", "slipping", "dormant", "overdue", "leaving", "lost", "lost", "churned"])
        let state = try String(contentsOf: folder.url("state.ndjson"), encoding: .utf8)
        #expect(state.split(separator: "\n").count == 2, "eve must be absent, because none of her events is accepted")
    }

    /// The README's commands for Kafka must be the same as the tutorial's. TutorialTests runs the tutorial's commands,
    /// so it then covers the README's too.
    @Test(arguments: ["README.md", "README.zh-CN.md"])
    func readmeCommandsMatchTheTutorial(_ readme: String) throws {
        let commands = try Repository.text(readme).matches(
            of: #/(?m)^(rfmd (?:init|run|import|cockpit)(?: [^#\n]*[^#\s])?)/#)
        let tutorial = try Repository.text("docs/start/tutorial.md")
        let steps = tutorial.matches(of: #/(?m)^rfmd (?:init|run|import|cockpit).*/#)
        #expect(commands.map { String($0.1) } == steps.map { String($0.0) })
        #expect(commands.count == 4)
    }

    /// Returns the commands in a page's code. Within a list, an indented line is prose unless it is fenced.
    private func mentionedCommands(in page: String) -> [String] {
        var commands: [String] = []
        var (isFenced, isInList) = (false, false)
        let (listItem, mention) = (#/(?:-|\d+\.) /#, #/(?:`|    |debug/)rfmd (\w+)/#)
        for line in page.split(separator: "\n") {
            if line.trimmingCharacters(in: .whitespaces).hasPrefix("```") { isFenced.toggle() }
            if !line.hasPrefix(" ") { isInList = line.prefixMatch(of: listItem) != nil }
            let isProse = isInList && !isFenced
            for match in line.matches(of: mention) {
                if isProse && match.0.hasPrefix(" ") { continue }
                commands.append(String(match.1))
            }
        }
        return commands
    }

    @Test func commandsAreReadOnlyFromCode() {
        let page = """
            - After `rfmd inline`,
                rfmd retries.

                ```sh
                rfmd fenced
                ```

            Then run:

                rfmd indented
            """
        #expect(mentionedCommands(in: page) == ["inline", "fenced", "indented"])
    }

    @Test func everyMentionedCommandExists() throws {
        let binary = try Repository.binary()
        let overview = try Command.run(binary, ["help"]).outputText
        let commands = Set(overview.matches(of: #/(?m)^  (\w+) /#).map { String($0.1) })
        #expect(commands.contains("replay") && commands.count > 7)
        var count = 0
        for path in try Repository.files("docs", suffixes: [".md"]) + ["README.md", "Config/rfmd.yaml"] {
            for command in mentionedCommands(in: try Repository.text(path)) {
                count += 1
                #expect(
                    commands.contains(command) || ["COMMAND", "cannot"].contains(command), "\(path): rfmd \(command)")
            }
        }
        #expect(count > 8)
    }
}
