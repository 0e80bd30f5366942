// Turns the options of an import into `SendingOptions`, and shows its progress on the terminal or as JSON lines.
import Config
import ImportSending
import LocalLog
import Options
import Processes
import Reporting
import Settings
import TextIO

extension Invocation {
    func sendingOptions(for imported: ImportedFiles, _ configuration: Configuration) -> SendingOptions {
        var options = SendingOptions(.terminal)
        (options.layout, options.loaded) = (imported.layout, imported.loaded)
        options.reading = imported.readingToRemember(configuration.settings)
        options.shop = value("shop")
        options.fitsFirst = flags.contains("fit")
        options.announces = flags.contains("announce")
        // The cockpit compares in order to send, so it needs a refusal before its user confirms.
        options.onlyCompares = flags.contains("compare") && !flags.contains("send") && !printsImportAsJSON
        options.progress = importProgress()
        options.configOption = configOption
        let isServe = installation(configuration.settings).isServe
        options.startCommand = isServe ? startCommand(configuration.settings) : "rfmd run\(configOption)"
        return options
    }

    /// On Kafka, reading the state needs further permissions and the snapshots, so only --compare and --earlier do it.
    func importMayReadState(_ configuration: Configuration) -> Bool {
        // `rfmd serve` reads its files before its first start has created the log.
        if command == "serve" && configuration.localLog()?.exists == false { return false }
        let sends = flags.contains("send") && !flags.contains("dry-run")
        return sends && (configuration.settings.ownsAllTopics || value("earlier") != nil) || flags.contains("compare")
    }

    func importProgress() -> ImportProgress {
        var progress = ImportProgress()
        if printsImportAsJSON {
            progress.show = { stage, table, rows, total in
                ImportJSON.print("progress") { json in
                    json.string("stage", stage.rawValue)
                    if let table { json.string("table", table) }
                    json.number("rows", Int64(rows))
                    if let total { json.number("total", Int64(total)) }
                }
            }
        } else {
            let line = ProgressLine()
            progress.show = { stage, table, rows, _ in line.update(table ?? stage.rawValue, rows) }
            progress.end = line.end
        }
        return progress
    }
}
