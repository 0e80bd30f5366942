// Tests that help and the man page group the commands, and that help fits a 100-column terminal.
import Foundation
import Options
import Testing

private func lines(of text: String) -> [String] { text.components(separatedBy: "\n") }

private func words(of text: String) -> [String] {
    text.split(whereSeparator: { $0 == " " || $0 == "\n" }).map { String($0) }
}

private func helpText(for name: String) throws -> String {
    let command = OptionTable.commands.first { $0.name == name }
    return Help.text(try #require(command))
}

@Suite struct HelpLayoutTests {
    @Test(arguments: CommandGroup.allCases)
    func commandsAreListedUnderTheHeadingOfTheirGroup(group: CommandGroup) throws {
        let expected = OptionTable.commands.filter { $0.group == group }.map(\.name)
        #expect(!expected.isEmpty)

        let paragraph = Help.overview.components(separatedBy: "\n\n").first { $0.hasPrefix("\(group.heading):\n") }
        let rows = lines(of: try #require(paragraph)).dropFirst()
        let namesInHelp = rows.compactMap { words(of: $0).first }
        #expect(namesInHelp == expected, "each command has exactly one line")

        let sections = Help.manual(version: "1.2.3", date: "2026-11-30").components(separatedBy: ".SH ")
        let section = sections.first { $0.hasPrefix("COMMANDS: \(group.heading.uppercased())\n") }
        let subheadings = lines(of: try #require(section)).filter { $0.hasPrefix(".SS ") }
        let namesInManual = subheadings.map { String($0.dropFirst(".SS ".count)) }
        #expect(namesInManual == expected)
    }

    @Test func helpFitsInOneHundredColumns() {
        let texts = [Help.overview] + OptionTable.commands.map { Help.text($0) }
        for line in texts.flatMap({ lines(of: $0) }) {
            #expect(line.count <= 100, "\(line)")
            #expect(!line.hasSuffix(" "), "\(line)")
        }
    }

    @Test func wrappingLosesNoWords() {
        for command in OptionTable.commands {
            let help = words(of: Help.text(command)).joined(separator: " ")
            let parts = [command.details, command.operands] + command.options.map(\.help)
            for part in parts where !part.isEmpty {
                let expected = words(of: part).joined(separator: " ")
                #expect(help.contains(expected), "\(command.name)")
            }
        }
    }

    @Test func longUsageLinesSummariseTheOptionalOptions() throws {
        #expect(try helpText(for: "version").hasPrefix("Usage: rfmd version\n"))
        #expect(
            try helpText(for: "demo").hasPrefix(
                "Usage: rfmd demo [--duration TIME] [--listen ADDRESS] [--stay] [--json]\n"))
        #expect(try helpText(for: "import").hasPrefix("Usage: rfmd import [OPTIONS] [FILE...|-]\n"))
        #expect(try helpText(for: "replay").hasPrefix("Usage: rfmd replay [OPTIONS] [FILE...|-]\n"))
        #expect(try helpText(for: "bench").hasPrefix("Usage: rfmd bench [OPTIONS] [BENCHMARK...]\n"))
    }
}
