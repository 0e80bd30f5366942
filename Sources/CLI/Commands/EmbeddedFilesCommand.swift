// `rfmd formats` and `rfmd presets` list the built-in files, or print one so that it can be copied and customised.
import Options
import Settings
import TextIO

enum EmbeddedFilesCommand<Files: EmbeddedFiles> {
    static func run(_ invocation: Invocation) throws {
        guard let name = invocation.operands.first else {
            let width = Files.names.map(\.count).max() ?? 0
            for name in Files.names { printOut("\(TextTable.padded(name, width))  \(Files.summary(name))\n") }
            let example = invocation.suggestedCommand([invocation.command] + Files.names.prefix(1))
            NextStep("print one of them, for example", example).show()
            return
        }
        guard let file = Files.file(name) else {
            throw invocation.usageError("'\(name)' is not one of \(Files.names.joined(separator: ", "))")
        }
        printOut(String(decoding: file, as: UTF8.self))
        let key = invocation.command == "formats" ? "'format: \(name)' on an input" : "'preset: \(name)'"
        NextStep("write a configuration if you have none, and set \(key) in it", invocation.suggestedCommand(["init"]))
            .show(afterMachineOutput: true)
    }
}
