// Generates shell completion scripts from the option table.

package enum Completions {
    /// Returns the completion script for a shell, or nil if the shell is not supported.
    package static func text(_ shell: String) -> String? {
        switch shell {
        case "bash": bash
        case "zsh": zsh
        case "fish": fish
        default: nil
        }
    }

    private static var options: [Option] { OptionTable.commands.flatMap(\.options).filter { $0.argument != nil } }

    /// Returns an option's long form, preceded by its short form if it has one.
    private static func spellings(of option: Option) -> [String] {
        guard let letter = option.letter else { return ["--\(option.name)"] }
        return ["-\(letter)", "--\(option.name)"]
    }

    private static func names(_ options: [Option]) -> String {
        Set(options.flatMap { spellings(of: $0) }).sorted().joined(separator: "|")
    }

    private static var bash: String {
        var cases = ""
        for command in OptionTable.commands {
            let words = (command.options.flatMap { spellings(of: $0) } + ["--help"]).joined(separator: " ")
            let operands = command.operandWords.joined(separator: " ")
            let files = command.takesFiles ? "yes" : ""
            cases += "        \(command.name)) options=\"\(words)\" operands=\"\(operands)\" files=\(files) ;;\n"
        }
        return """
            # bash completion for rfmd
            _rfmd() {
                local current=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD-1]} options= operands= files=
                COMPREPLY=()
                if [ "$COMP_CWORD" -eq 1 ]; then
                    COMPREPLY=($(compgen -W "\(OptionTable.commands.map(\.name).joined(separator: " "))" -- "$current"))
                    return
                fi
                case $previous in
                    \(names(options.filter(\.takesFile)))) COMPREPLY=($(compgen -f -- "$current")); return ;;
                    \(names(options.filter { !$0.takesFile }))) return ;;
                esac
                case ${COMP_WORDS[1]} in
            \(cases)    esac
                case $current in
                    -*) COMPREPLY=($(compgen -W "$options" -- "$current")) ;;
                    *) if [ -n "$files" ]; then COMPREPLY=($(compgen -f -- "$current"))
                       else COMPREPLY=($(compgen -W "$operands" -- "$current")); fi ;;
                esac
            }
            complete -o filenames -F _rfmd rfmd

            """
    }

    private static var zsh: String {
        var text = "#compdef rfmd\n_rfmd() {\n    if (( CURRENT == 2 )); then\n        local -a subcommands=(\n"
        for command in OptionTable.commands { text += "            '\(command.name):\(quoted(command.summary))'\n" }
        text += "        )\n        _describe command subcommands\n        return\n    fi\n"
        // Drop the program name, so that `_arguments` numbers the command's operands from one.
        text += "    shift words\n    (( CURRENT-- ))\n    case $words[1] in\n"
        for command in OptionTable.commands {
            var arguments: [String] = []
            for option in command.options {
                let argument = option.argument.map { ":\($0):\(option.takesFile ? "_files" : " ")" } ?? ""
                let description = "[\(quoted(option.help))]\(argument)"
                // A value may be attached to a short option (`+`), or follow a long option after an equals sign (`=`).
                if let letter = option.letter {
                    arguments.append("'-\(letter)\(option.argument == nil ? "" : "+")\(description)'")
                }
                arguments.append("'--\(option.name)\(option.argument == nil ? "" : "=")\(description)'")
            }
            arguments.append("'--help[print help]'")
            if command.takesFiles { arguments.append("'*:file:_files'") }
            if !command.operandWords.isEmpty {
                arguments.append("'1:operand:(\(command.operandWords.joined(separator: " ")))'")
            }
            text += "        \(command.name)) _arguments \(arguments.joined(separator: " ")) ;;\n"
        }
        return text + "    esac\n}\n_rfmd \"$@\"\n"
    }

    private static var fish: String {
        var text = "# fish completion for rfmd\n"
        for command in OptionTable.commands {
            let commandPrefix = "complete -c rfmd -n '__fish_seen_subcommand_from \(command.name)'"
            let operands = command.operandWords.isEmpty ? "" : " -a '\(command.operandWords.joined(separator: " "))'"
            text += "complete -c rfmd -n __fish_use_subcommand -f -a \(command.name) -d '\(quoted(command.summary))'\n"
            if !command.takesFiles { text += "\(commandPrefix) -f\(operands)\n" }
            for option in command.options {
                let argument = option.argument == nil ? "" : option.takesFile ? " -r -F" : " -x"
                let short = option.letter.map { " -s \($0)" } ?? ""
                text += "\(commandPrefix)\(short) -l \(option.name)\(argument) -d '\(quoted(option.help))'\n"
            }
        }
        return text
    }

    private static func quoted(_ text: String) -> String {
        text.map { $0 == "'" ? "’" : $0 == "[" ? "(" : $0 == "]" ? ")" : $0 == ":" ? "," : $0 }.map(String.init)
            .joined()
    }
}
