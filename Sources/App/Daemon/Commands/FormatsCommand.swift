// `rfmd formats` lists the built-in input formats, or prints one so that it can be copied and customised.
import Options
import Settings

enum FormatsCommand {
    static func run(_ invocation: Invocation) -> Int32 {
        guard let name = invocation.operands.first else {
            let width = ReadyFormats.names.map(\.count).max() ?? 0
            for name in ReadyFormats.names {
                let padding = String(repeating: " ", count: width - name.count)
                printOut("\(name)\(padding)  \(ReadyFormats.summary(name))\n")
            }
            return ExitCode.success
        }
        guard let file = ReadyFormats.file(name) else {
            printError("rfmd formats: '\(name)' is not one of \(ReadyFormats.names.joined(separator: ", "))\n")
            return ExitCode.usage
        }
        printOut(String(decoding: file, as: UTF8.self))
        return ExitCode.success
    }
}
