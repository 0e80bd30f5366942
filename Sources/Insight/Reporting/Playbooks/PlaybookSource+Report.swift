// Writes the trigger and the settings of a playbook (an automated campaign) as JSON, for the rules report.
import Model
import Rules

extension PlaybookSource {
    package static func days(_ milliseconds: Int64) -> Double {
        Double(milliseconds) / Double(CivilTime.millisecondsPerDay)
    }

    package func writeTrigger(to json: JSONWriter) {
        json.object("trigger") {
            switch trigger {
            case .warning(let name): json.string("warning", name)
            case .tag(let name): json.string("tag", name)
            case .once(let time): json.timestamp("once", time)
            case .ladder(let name, let from, let to):
                json.string("ladder", name)
                json.strings("from", from)
                json.strings("to", to)
            }
        }
    }

    func writeSettings(to json: JSONWriter) {
        writeTrigger(to: json)
        json.measurement("wait_days", PlaybookSource.days(wait))
        json.measurement("again_days", PlaybookSource.days(again))
        json.decimal("holdout", Int128(holdout), digits: 4)
        json.strings("arms", arms.map(\.name))
    }
}
