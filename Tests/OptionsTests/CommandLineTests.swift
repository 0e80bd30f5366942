// Tests that the command line follows GNU conventions, and that help, the man page and completions cover every command.
import Foundation
import Options
import TestSupport
import Testing

private func parse(_ arguments: String...) throws -> Invocation { try parse(arguments: arguments) }

private func parse(arguments: [String]) throws -> Invocation {
    let result = CommandLineParser.parse(arguments)
    var found: Invocation?
    if case .run(let invocation) = result { found = invocation }
    return try #require(found, "\(arguments): \(result)")
}

private func usageError(_ arguments: String...) -> String {
    guard case .usage(let text) = CommandLineParser.parse(arguments) else { return "no usage error" }
    return String(text.prefix { $0 != "\n" })
}

/// The suite is serialised because `getopt_long` has global state.
@Suite(.serialized) struct CommandLineTests {
    @Test func acceptsValuesAfterASpaceOrAnEqualsSign() throws {
        for invocation in [
            try parse("run", "--config", "a=b"), try parse("run", "--config=a=b"),
            try parse("run", "--config", "x", "--config=a=b"),
        ] {
            #expect(invocation.command == "run")
            #expect(invocation.value("config") == "a=b")
            #expect(invocation.flags.isEmpty)
        }
        #expect(try parse("run", "--config=").value("config") == "")
        #expect(try parse("run", "--config", "--rebuild").value("config") == "--rebuild")
        #expect(try parse("run").value("config") == nil)
        #expect(try parse("run", "--rebuild").flags == ["rebuild"])
    }

    @Test func shortOptionsAreEquivalentToLongOptions() throws {
        for invocation in [
            try parse("import", "-o", "-c", "f", "-c", "x"), try parse("import", "-cx", "--output=-c", "f"),
        ] {
            #expect(invocation.values == ["output": "-c", "config": "x"])
            #expect(invocation.operands == ["f"])
        }
        #expect(try parse("import", "-o", "--help", "f").value("output") == "--help")
        #expect(usageError("import", "f", "-o") == "rfmd import: '-o' needs a value")
    }

    /// The commands that read the configuration.
    private static let configuredCommands: Set<String> = [
        "serve", "add",
        "run", "status", "top", "validate", "import", "replay", "cockpit", "query", "explain", "whatif", "fit", "dlq",
        "recount", "backtest", "suggest", "reload", "explore", "deliver", "receive", "campaigns", "report", "erase",
        "merge",
        "resume", "backup", "restore", "edits", "topic", "undo",
    ]

    @Test func everyCommandThatReadsTheConfigurationAcceptsBothSpellings() throws {
        let spellings: [[String]] = [["-c", "a.yaml"], ["-ca.yaml"], ["--config", "a.yaml"], ["--config=a.yaml"]]
        for command in OptionTable.commands {
            guard CommandLineTests.configuredCommands.contains(command.name) else {
                #expect(usageError(command.name, "-c", "a.yaml") == "rfmd \(command.name): '-c' is not a valid option")
                #expect(usageError(command.name, "--config", "a.yaml").contains("there is no option '--config'"))
                continue
            }
            let operands = [String](repeating: "operand", count: command.operandCount.lowerBound)
            for spelling in spellings {
                let invocation = try parse(arguments: [command.name] + spelling + operands)
                #expect(invocation.values == ["config": "a.yaml"], "\(command.name) \(spelling)")
                #expect(invocation.operands == operands, "\(command.name) \(spelling)")
            }
        }
    }

    @Test func dashCIsShortForConfigAndNothingElse() {
        for command in OptionTable.commands {
            let names = command.options.filter { $0.letter == "c" }.map(\.name)
            let expected: [String] = CommandLineTests.configuredCommands.contains(command.name) ? ["config"] : []
            #expect(names == expected, "\(command.name)")
        }
    }

    #if SLOW_TESTS
    @Test func helpManPageAndCompletionsShowDashC() throws {
        let sections = Help.manual(version: "1.2.3", date: "2026-11-30").components(separatedBy: ".SS ")
        let zsh = try #require(Completions.text("zsh")).components(separatedBy: "\n")
        let fish = try #require(Completions.text("fish"))
        for command in OptionTable.commands where CommandLineTests.configuredCommands.contains(command.name) {
            let name = command.name
            let section = sections.first { $0.hasPrefix("\(name)\n") } ?? ""
            let zshCase = zsh.first { $0.contains(" \(name)) _arguments ") } ?? ""
            #expect(Help.text(command).contains("\n  -c, --config FILE "), "\(name)")
            #expect(section.contains(".B \\-\\-config, \\-c FILE\n"), "\(name)")
            #expect(zshCase.contains(" '-c+["), "\(name)")
            #expect(fish.contains("from \(name)' -s c -l config -r -F "), "\(name)")
            #expect(try bashCompletions(name, "-c") == ["-c"], "\(name)")
            #expect(try bashCompletions(name, "-c", "os-rel") == ["os-release"], "\(name)")
        }
    }
    #endif

    @Test func validateAlsoTakesTheConfigurationAsAnOperand() throws {
        #expect(try parse("validate").value("config") == nil)
        #expect(try parse("validate", "a.yaml").value("config") == "a.yaml")
        #expect(try parse("validate", "a.yaml", "-c", "a.yaml").value("config") == "a.yaml")
        let conflict = "rfmd validate: 'a.yaml' and --config 'b.yaml' are different configuration files; pass only one"
        #expect(usageError("validate", "a.yaml", "-c", "b.yaml") == conflict)
        #expect(usageError("validate", "--config=b.yaml", "a.yaml") == conflict)
        // The operand of `whatif` is a second configuration, so it may differ from `-c`.
        #expect(try parse("whatif", "new.yaml", "-c", "a.yaml").value("config") == "a.yaml")
    }

    /// A descending sort starts with a minus sign, and must not be read as `-c`.
    @Test func aValueThatStartsWithDashCIsNotTheConfiguration() throws {
        #expect(try parse("query", "--sort", "-clicks(30d)").values == ["sort": "-clicks(30d)"])
        #expect(try parse("explain", "--", "-c17").operands == ["-c17"])
    }

    @Test func operandsMayAppearAnywhereAndTwoDashesEndOptions() throws {
        let mixed = try parse("replay", "a", "--config", "c", "b", "--", "--config", "-x")
        #expect(mixed.operands == ["a", "b", "--config", "-x"])
        #expect(mixed.value("config") == "c")
        #expect(try parse("replay", "--config=c", "-").operands == ["-"])
        #expect(try parse("replay", "--config=c", "--", "--help").operands == ["--help"])
    }

    @Test func usageErrorsDescribeTheProblem() {
        #expect(usageError("run", "--confg", "x") == "rfmd run: there is no option '--confg'; did you mean '--config'?")
        #expect(usageError("run", "--xyzzy") == "rfmd run: there is no option '--xyzzy'")
        #expect(
            usageError("run", "--conf=x") == "rfmd run: there is no option '--conf'; did you mean '--config'?",
            "abbreviations are not accepted")
        #expect(usageError("run", "--rebuil") == "rfmd run: there is no option '--rebuil'; did you mean '--rebuild'?")
        #expect(usageError("run", "--config") == "rfmd run: '--config' needs a value")
        #expect(usageError("run", "--rebuild=yes") == "rfmd run: '--rebuild=yes' is not a valid option")
        #expect(usageError("run", "-x") == "rfmd run: '-x' is not a valid option")
        #expect(usageError("run", "extra") == "rfmd run: takes no operands, but got 'extra'")
        #expect(usageError("formats", "a", "b") == "rfmd formats: expected [NAME]")
        #expect(usageError("completion") == "rfmd completion: expected bash|zsh|fish")
        #expect(usageError("rnu") == "rfmd: there is no command 'rnu'; did you mean 'run'?")
        #expect(usageError("frobnicate") == "rfmd: there is no command 'frobnicate'")
        #expect(usageError("--config") == "rfmd: there is no command '--config'")
        #expect(usageError() == String(Help.overview.prefix { $0 != "\n" }))
    }

    /// The last three begin with the letter of a short option.
    @Test(arguments: [
        ("query", "-json", "json"), ("run", "-rebiuld", "rebuild"), ("run", "-config=a.yaml", "config"),
        ("fit", "-output", "output"), ("backtest", "-horizon", "horizon"),
    ])
    func aLongOptionWithOneDashIsNamedInTheError(command: String, argument: String, name: String) {
        #expect(
            usageError(command, argument)
                == "rfmd \(command): '\(argument)' is not a valid option; did you mean '--\(name)'?")
    }

    /// If an option takes a value, the next argument is that value, even if it looks like an option.
    @Test func aValueIsNotMistakenForAnOption() throws {
        #expect(try parse("replay", "--config", "--input", "f").value("config") == "--input")
        #expect(try parse("run", "--config", "--weird-file").value("config") == "--weird-file")
        #expect(try parse("run", "--config", "--help").value("config") == "--help")
    }

    @Test func helpOptionWorksInAnyPosition() {
        for command in OptionTable.commands {
            for arguments in [[command.name, "--help"], [command.name, "-h"], [command.name, "operand", "--help"]] {
                guard case .help(let text) = CommandLineParser.parse(arguments) else {
                    Issue.record("expected help for \(arguments)")
                    continue
                }
                #expect(text == Help.text(command))
                for option in command.options { #expect(text.contains("--\(option.name)"), "\(command.name)") }
            }
        }
        guard case .help = CommandLineParser.parse(["--help"]),
            case .run(let version) = CommandLineParser.parse(["--version"])
        else {
            Issue.record("--help and --version must work without a command")
            return
        }
        #expect(version.command == "version")
    }

    @Test func helpManPageAndCompletionsCoverEveryCommandAndOption() throws {
        let completions = try ["bash", "zsh", "fish"].map { try #require(Completions.text($0)) }
        #expect(Completions.text("tcsh") == nil)
        let manual = Help.manual(version: "1.2.3", date: "2026-11-30")
        for command in OptionTable.commands {
            #expect(Help.overview.contains("  \(command.name) "))
            #expect(manual.contains(".SS \(command.name)\n"))
            for text in completions { #expect(text.contains(command.name)) }
            for option in command.options {
                #expect(manual.contains(".B \\-\\-\(option.name)"))
                #expect(completions[0].contains("--\(option.name)"))
                #expect(completions[1].contains("--\(option.name)"))
                #expect(completions[2].contains("-l \(option.name)"))
            }
        }
        #expect(Set(OptionTable.commands.map(\.name)).count == OptionTable.commands.count)
    }

    /// A leading space makes roff break the line, so no line may be indented.
    @Test func manPageHasADateAndNoIndentedLines() {
        let manual = Help.manual(version: "1.2.3", date: "2026-11-30")
        #expect(manual.hasPrefix(".TH RFMD 8 \"2026-11-30\" \"rfmd 1.2.3\" "))
        let synopsis = manual.components(separatedBy: ".SH ")[2]
        #expect(
            synopsis.contains(".B rfmd run\n[\\-c|\\-\\-config FILE] [\\-\\-rebuild]\n.br\n.B rfmd cockpit\n"),
            "\(synopsis)")
        for line in manual.split(separator: "\n") { #expect(!line.hasPrefix(" "), "\(line)") }
    }

    /// `--help` collapses spaces when it wraps a line, but the man page and the completions keep them.
    @Test func manPageHasNoDoubleSpaces() {
        let manual = Help.manual(version: "1.2.3", date: "2026-11-30")
        for line in manual.split(separator: "\n") { #expect(!line.contains("  "), "\(line)") }
    }

    /// Returns the completions that bash offers for the last word of `rfmd WORDS`.
    private func bashCompletions(_ words: String...) throws -> Set<String> {
        let script = try #require(Completions.text("bash"))
        let list = (["rfmd"] + words).map { "'\($0)'" }.joined(separator: " ")
        let driver =
            "\nCOMP_WORDS=(\(list)); COMP_CWORD=\(words.count); cd /usr/lib; _rfmd; printf '%s\\n' \"${COMPREPLY[@]}\""
        let result = try Command.run("bash", ["-c", script + driver])
        #expect(result.status == 0 && result.errors.isEmpty, "\(result.errorText)")
        return Set(result.outputText.split(separator: "\n").map(String.init))
    }

    @Test func completionsOfferCommandsOptionsAndOperands() throws {
        #expect(try bashCompletions("repl") == ["replay"])
        #expect(try bashCompletions("erase", "--v") == ["--verify"])
        #expect(try !bashCompletions("merge", "").contains("OLD"))
        #expect(try bashCompletions("completion", "") == ["bash", "zsh", "fish"])
        #expect(
            try bashCompletions("help", "r").sorted() == [
                "receive", "recount", "reload", "replay", "report", "restore", "resume", "run",
            ])
        #expect(
            try bashCompletions("bench", "") == [
                "engine", "decode", "workers", "snapshot", "restore", "deadlines", "questions", "exports", "fit",
                "deliver", "intake", "ledger", "end-to-end", "latency", "asked", "visitors", "backup", "failover",
                "edit", "orders",
            ])
        #expect(try bashCompletions("dlq", "") == ["list", "show", "replay", "dismiss"])
        #expect(try bashCompletions("run", "") == [])
        #expect(try bashCompletions("run", "--") == ["--config", "--rebuild", "--help"])
        #expect(try bashCompletions("demo", "--duration", "") == [])
        #expect(try bashCompletions("replay", "--until", "") == [])
        #expect(try bashCompletions("replay", "os-rel") == ["os-release"])
        #expect(try bashCompletions("run", "--config", "os-rel") == ["os-release"])
        let (zsh, fish) = (try #require(Completions.text("zsh")), try #require(Completions.text("fish")))
        #expect(zsh.contains("completion) _arguments '--help[print help]' '1:operand:(bash zsh fish)' ;;"))
        #expect(
            zsh.contains(
                "run) _arguments '-c+[the configuration file]:FILE:_files' '--config=[the configuration file]:FILE:_files' '--rebuild["
            ))
        #expect(zsh.contains("]:RFC3339: '"))
        #expect(fish.contains("'__fish_seen_subcommand_from completion' -f -a 'bash zsh fish'\n"))
        #expect(fish.contains("from replay' -l until -x -d") && fish.contains("from run' -s c -l config -r -F -d"))
    }

    @Test func allBenchmarksMayBeNamedAtOnce() throws {
        let names = try bashCompletions("bench", "").sorted()
        #expect(try parse(arguments: ["bench"] + names).operands == names)
    }

    @Test func parsesDurations() {
        #expect(CommandLineParser.duration("20s") == 20_000)
        #expect(CommandLineParser.duration("2m") == 120_000)
        #expect(CommandLineParser.duration("500ms") == 500)
        for bad in ["", "s", "0s", "-1s", "20", "20 s", "1.5s", "99999999s", "٣s"] {
            #expect(CommandLineParser.duration(bad) == nil, "\(bad)")
        }
    }
}
