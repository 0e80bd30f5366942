// Parses the command line with getopt_long, driven by the option table.
import CGetopt
import Glibc
import Model

package struct Invocation: Sendable {
    package var command: String
    /// The value of each option. If an option was given more than once, this is its last value.
    package var values: [String: String] = [:]
    package var repeated: [String: [String]] = [:]
    package var flags: Set<String> = []
    package var operands: [String] = []

    /// The names of all options that were given.
    package var givenOptions: Set<String> { flags.union(values.keys) }

    package func value(_ option: String) -> String? { values[option] }

    /// Returns all values of an option, in command-line order.
    package func all(_ option: String) -> [String] { repeated[option] ?? [] }

    fileprivate mutating func add(_ value: String, of option: String) {
        values[option] = value
        repeated[option, default: []].append(value)
    }
}

package enum ParseResult: Sendable {
    case run(Invocation)
    /// Text to print to standard output before exiting with status 0.
    case help(String)
    /// Text to print to standard error before exiting with status 64.
    case usage(String)
}

package enum CommandLineParser {
    /// Parses the arguments that follow the program name. It is not thread-safe, because getopt_long has global state.
    package static func parse(_ arguments: [String]) -> ParseResult {
        guard let name = arguments.first else { return .usage(Help.overview) }
        if name == "--help" || name == "-h" { return .help(Help.overview) }
        if name == "--version" { return .run(Invocation(command: "version")) }
        guard let command = OptionTable.commands.first(where: { $0.name == name }) else {
            let hint =
                Spelling.nearest(name, among: OptionTable.commands.map(\.name)).map { "; did you mean '\($0)'?" } ?? ""
            return .usage("rfmd: there is no command '\(name)'\(hint)\nTry 'rfmd help'.\n")
        }
        return parse(command, Array(arguments.dropFirst()))
    }

    private static func parse(_ command: CommandSpec, _ arguments: [String]) -> ParseResult {
        let options = command.options
        // Check the names first. getopt_long would accept abbreviated long options, and would read a long option with
        // one dash as a series of letters.
        var expectsValue = false
        for argument in arguments {
            if expectsValue {
                expectsValue = false
                continue
            }
            if argument == "--" { break }
            if let option = options.first(where: { $0.letter.map { "-\($0)" } == argument }) {
                expectsValue = option.argument != nil
                continue
            }
            guard argument.hasPrefix("--") else {
                if let problem = shortOptionProblem(argument, options) { return usage(command, problem) }
                continue
            }
            let name = String(argument.dropFirst(2).prefix { $0 != "=" })
            if name == "help" { return .help(Help.text(command)) }
            guard let option = options.first(where: { $0.name == name }) else {
                return usage(command, "there is no option '--\(name)'\(hint(name, options))")
            }
            expectsValue = option.argument != nil && !argument.contains("=")
        }
        var invocation = Invocation(command: command.name)
        var strings: [UnsafeMutablePointer<CChar>?] = (["rfmd " + command.name] + arguments).map { strdup($0) }
        strings.append(nil)
        var names = options.map { strdup($0.name) }
        defer { for string in strings + names { free(string) } }
        names.append(strdup("help"))
        var table = options.enumerated().map { index, option in
            CGetopt.option(
                name: names[index], has_arg: option.argument == nil ? no_argument : required_argument, flag: nil,
                val: Int32(256 + index))
        }
        table.append(CGetopt.option(name: names[options.count], has_arg: no_argument, flag: nil, val: 104))
        table.append(CGetopt.option())
        rfmd_getopt_reset()
        let letters = options.compactMap { option in
            option.letter.map { "\($0)\(option.argument == nil ? "" : ":")" }
        }
        while true {
            var code = getopt_long(Int32(strings.count - 1), &strings, ":h" + letters.joined(), table, nil)
            if code == -1 { break }
            if let index = options.firstIndex(where: { $0.letter?.asciiValue.map(Int32.init) == code }) {
                code = 256 + Int32(index)
            }
            switch code {
            case 104: return .help(Help.text(command))
            case 256...:
                let option = options[Int(code) - 256]
                if option.argument == nil {
                    invocation.flags.insert(option.name)
                } else {
                    invocation.add(String(cString: rfmd_getopt_argument()), of: option.name)
                }
            case 58:
                return usage(command, "'\(String(cString: strings[Int(rfmd_getopt_index()) - 1]!))' needs a value")
            default:
                return usage(
                    command, "'\(String(cString: strings[Int(rfmd_getopt_index()) - 1]!))' is not a valid option")
            }
        }
        invocation.operands = (Int(rfmd_getopt_index())..<strings.count - 1).map { String(cString: strings[$0]!) }
        guard command.operandCount.contains(invocation.operands.count) else {
            if invocation.operands.count > command.operandCount.upperBound, invocation.value("state") == nil,
                command.options.contains(where: { $0.name == "state" })
            {
                return usage(command, "expected \(command.operands)\n\(OptionTable.stateAdvice)")
            }
            return usage(
                command,
                command.operands.isEmpty
                    ? "takes no operands, but got '\(invocation.operands[0])'" : "expected \(command.operands)")
        }
        if command.operandIsConfig, let operand = invocation.operands.first {
            if let path = invocation.value("config"), path != operand {
                return usage(
                    command, "'\(operand)' and --config '\(path)' are different configuration files; pass only one")
            }
            invocation.add(operand, of: "config")
        }
        return .run(invocation)
    }

    /// Returns the problem with an argument that starts with a single dash, or nil if it is a valid short option or an
    /// operand. The full name of a long option is refused, because `-output` would otherwise mean `-o utput`.
    private static func shortOptionProblem(_ argument: String, _ options: [Option]) -> String? {
        guard argument.hasPrefix("-"), let letter = argument.dropFirst().first else { return nil }
        let name = String(argument.dropFirst().prefix { $0 != "=" })
        let isKnownLetter = letter == "h" || options.contains(where: { $0.letter == letter })
        if isKnownLetter && !options.contains(where: { $0.name == name }) { return nil }
        return "'\(argument)' is not a valid option\(hint(name, options))"
    }

    /// Suggests the long option that is closest to `name`. Returns an empty string if none is close.
    private static func hint(_ name: String, _ options: [Option]) -> String {
        Spelling.nearest(name, among: options.map(\.name)).map { "; did you mean '--\($0)'?" } ?? ""
    }

    private static func usage(_ command: CommandSpec, _ message: String) -> ParseResult {
        .usage("rfmd \(command.name): \(message)\n\(Help.usageLine(command))Try 'rfmd \(command.name) --help'.\n")
    }

    /// Parses a duration such as `20s`, `2m`, `500ms` or `1h` into milliseconds. Returns nil if the text is invalid.
    package static func duration(_ text: String) -> Int64? {
        let digits = text.prefix { $0.isASCII && $0.isNumber }
        let units: [Substring: Int64] = ["ms": 1, "s": 1_000, "m": 60_000, "h": 3_600_000]
        guard let count = Int64(digits), count > 0, count < 1_000_000, let unit = units[text.dropFirst(digits.count)]
        else { return nil }
        return count * unit
    }
}
