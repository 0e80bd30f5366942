// `rfmd formats` and `rfmd presets` list the built-in files, or print one so that it can be copied and customised.
import Daemon
import Options
import Settings
import TextIO

enum EmbeddedFilesCommand<Files: EmbeddedFiles> {
    static func run(_ invocation: Invocation) -> Int32 {
        guard let name = invocation.operands.first else {
            let width = Files.names.map(\.count).max() ?? 0
            for name in Files.names { printOut("\(TextTable.padded(name, width))  \(Files.summary(name))\n") }
            let example = invocation.suggestedCommand([invocation.command] + Files.names.prefix(1))
            NextStep("print one of them, for example", example).show()
            return ExitCode.success
        }
        guard let file = Files.file(name) else {
            printError("rfmd \(invocation.command): '\(name)' is not one of \(Files.names.joined(separator: ", "))\n")
            return ExitCode.usage
        }
        printOut(String(decoding: file, as: UTF8.self))
        let key = invocation.command == "formats" ? "'format: \(name)' on an input" : "'preset: \(name)'"
        NextStep("write a configuration if you have none, and set \(key) in it", invocation.suggestedCommand(["init"]))
            .show(afterMachineOutput: true)
        return ExitCode.success
    }
}
