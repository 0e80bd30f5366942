// Writes what a shop's own status means into the lists of its input.
import Settings

extension ConfigurationChange {
    /// `answer` has the form NAME=MEANING. It replaces an earlier answer about that status.
    func setStatus(_ answer: String, ofInput topic: String) throws {
        // WooCommerce's database and many guides write the names with a prefix, which its API leaves out.
        guard let match = answer.wholeMatch(of: /(?:wc-)?(.+)=(\w+)/), Addition.statusMeanings.contains(String(match.2))
        else {
            throw Addition.Refusal(text: "--status expects a name and counts, gone or pending, as in shipped=counts")
        }
        let (name, field) = (String(match.1), entry(ofInput: topic) + ["fields", "status"])
        if editor.count(at: field) == 0 { editor.set(field + ["at"], to: "/status") }
        guard editor.scalar(at: field + ["at"]) == "/status" else {
            throw Addition.Refusal(text: "'\(topic)' reads its status in its own way, so list '\(name)' there by hand")
        }
        for meaning in Addition.statusMeanings {
            let list = field + [meaning]
            let names = (0..<editor.count(at: list)).compactMap { editor.scalar(at: list + [String($0)]) }
            let others = names.filter { $0.lowercased() != name.lowercased() }
            if meaning == match.2 && others == names {
                if names.isEmpty {
                    editor.set(list, to: "[\(YAMLText.word(name))]")
                } else {
                    editor.append(YAMLText.word(name), to: list)
                }
            } else if meaning != match.2 && others != names {
                editor.set(list, to: "[\(others.map(YAMLText.word).joined(separator: ", "))]")
            }
        }
    }
}
