// `rfmd undo` takes back the latest import. A running `rfmd serve` does the work, and otherwise the command itself.
import Cockpit
import Config
import Folders
import Import
import ImportSending
import LocalLog
import Model
import Options
import Repairs
import Settings
import TextIO
import Worker

enum UndoCommand {
    static func run(_ invocation: Invocation) throws {
        let configuration = try invocation.configuration()
        let (undo, point) = (ImportUndo(configuration), UndoPoint(configuration.settings))
        guard let log = undo.log else {
            throw invocation.failure(
                "this needs a data folder, and 'identity' or 'erasure'. On Kafka, use 'rfmd restore --without-imports'")
        }
        if invocation.flags.contains("scheduled") { return try undo.run(.terminal) }
        guard let latest = point.latest else { throw invocation.failure(UndoPoint.absence) }
        let files = latest.files.map { $0 == "-" ? "standard input" : $0 }.joined(separator: ", ")
        printOut("The latest import is \(files), from \(CivilTime.text(latest.time)).\n\(ImportUndo.whatStays)\n")
        try invocation.confirm("Take it back?", risk: "taking it back changes the shop's data")
        if log.isServed { printError("Waiting for the running rfmd.\n") }
        defer {
            let losses = point.losses.map { "  \($0)\n" }.joined()
            if !losses.isEmpty { printError("Warning: other records are missing after the undo:\n\(losses)") }
        }
        try undo.takeBack(latest, .terminal)
        if log.isServed { return printOut("The import is taken back.\n") }
        printOut("The import is taken back. rfmd corrects its subscribers after its next start.\n")
        invocation.startStep(configuration.settings).show()
    }
}

extension ImportedFiles {
    /// Sends the files so that they can be taken back, and returns the number of events.
    func send(
        with sender: ImportSender, to destination: ImportSender.Destination, _ configuration: Configuration,
        report: @escaping (String) -> Void
    ) throws -> Int {
        let paths = try invocation.operands.flatMap { try DiskFile.paths(at: $0).tables } + invocation.customerFiles
        // These answers are not remembered for the next export, but they change what this one does.
        var particular = ["earlier", "column", "exported"].flatMap { invocation.all($0) }
        if invocation.flags.contains("named-once") { particular.append("named-once") }
        return try ImportUndo(configuration).backUpAndSend(
            files: paths, answers: ImportAnswers.remembered(from: self) + particular,
            hasOnlyRefusals: importer.hasOnlyRefusals, .terminal, report: report,
            send: { try sender.send(importer, to: destination, report: report) })
    }
}
