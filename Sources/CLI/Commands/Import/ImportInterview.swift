// Prompts the user for any options that an import is missing.
import Config
import Model
import Tables
import TextIO

struct ImportInterview {
    private let terminal: Prompt
    private var asked: [Question] = []

    init(_ terminal: Prompt) { self.terminal = terminal }

    /// Prompts for the missing options that caused `refusal`. Returns false at end of input, or if there is no new
    /// question. No question is asked twice, so an answer that does not help ends the interview.
    mutating func promptForOptions(after refusal: Refusal, into answers: inout ImportAnswers) -> Bool {
        let questions = refusal.questions.filter { !asked.contains($0) }
        if questions.isEmpty { return false }
        // When asking about an option a second time, show the reason first, or the question would be confusing.
        if questions.contains(where: { answers.values[$0.option] != nil }) { terminal.show("\(refusal.message)\n") }
        for question in questions {
            asked.append(question)
            guard let options = ask(question) else { return false }
            answers.add(ImportAnswers.answer(options, to: question))
        }
        return true
    }

    private func ask(_ question: Question) -> [String: String]? {
        var text = question.text
        if !question.choices.isEmpty {
            let lines = question.choices.enumerated().map { index, choice in
                "  \(index + 1)  \(choice.name)\(choice.detail.isEmpty ? "" : "  (\(choice.detail))")\n"
            }
            terminal.show("\(text)\n\(lines.joined())")
            text = question.takesList ? "Numbers or names, separated by commas, or none:" : "Number or name:"
        }
        var options: [String: String]?
        let suggestion = question.option == "zone" ? ZoneLoader.machineZone : question.suggestion
        _ = terminal.ask(text, suggestion: suggestion) { answer in
            do throws(Refusal) { options = try question.options(for: answer, zoneName: ImportInterview.zoneName) } catch
            {
                return error.message
            }
            return nil
        }
        return options
    }

    // MARK: Time zones

    private static let zoneFolder = "/usr/share/zoneinfo"

    /// Returns the canonical name of a time zone. `typed` is case-insensitive, and may contain spaces or omit the
    /// region before a city.
    static func zoneName(_ typed: String) -> String? {
        let parts = typed.lowercased().split(separator: "/").map { $0.split(separator: " ").joined(separator: "_") }
        let regions = ["africa", "america", "asia", "atlantic", "australia", "europe", "indian", "pacific"]
        for candidate in [parts] + regions.map({ [$0] + parts }) {
            var path: [String] = []
            for part in candidate {
                guard let name = entry(part, in: ([zoneFolder] + path).joined(separator: "/")) else { break }
                path.append(name)
            }
            if path.count == candidate.count, let zone = ZoneLoader.load(path.joined(separator: "/")) {
                return zone.name
            }
        }
        return ZoneLoader.load(typed)?.name
    }

    private static func entry(_ lowercasedName: String, in path: String) -> String? {
        Files.names(inFolder: path)?.first { $0.lowercased() == lowercasedName }
    }
}
