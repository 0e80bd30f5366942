// Prompts the user for any options that an import is missing, and has them confirm what the rows mean.
import Config
import Guesser
import Import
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
        if questions.contains(where: { answers.values[$0.option] != nil && $0.text != refusal.message }) {
            terminal.show("\(refusal.message)\n")
        }
        for question in questions {
            asked.append(question)
            guard let options = ask(question) else { return false }
            answers.add(ImportAnswers.answer(options, to: question))
        }
        return true
    }

    /// Returns the options of one correction, or none once the user has confirmed. Returns nil at end of input.
    func confirm(_ importer: Importer) -> [String: String]? {
        if let doubt = importer.meaningDoubts.first(where: { !$0.questions.isEmpty }),
            let question = doubt.questions.first
        {
            terminal.show("\(doubt.message)\n")
            return ask(question)
        }
        guard let first = importer.meanings.first, !importer.hasKnownLayout else { return [:] }
        // A further table without values or numbers, such as one of refunds, has nothing to correct.
        let further = importer.meanings.dropFirst().filter { !$0.columns.isEmpty || !$0.unreadSums.isEmpty }
        let tables: [TableMeaning] = [first] + further
        for table in tables { terminal.show("\(table.name): a row's amount is \(table.amount)\n\(table.text)") }
        for doubt in importer.warnings { terminal.show("Warning: \(doubt.message)\n") }
        let columns = tables.flatMap { table in table.columns.map { (table: table, column: $0) } }
        let actions = [("yes", "go on"), ("amount", "use other columns"), ("order", "group the rows differently")]
        let changes = columns.map { ($0.column.name, "change what a value in \($0.table.name) means") }
        let orders = "\(importer.headline.orders.counted("order")) of \(importer.customerCount.counted("customer"))"
        let text = "That makes \(orders), for \(importer.total) before refunds. Is this right?"
        guard let action = pick(text, actions + changes, suggestion: "yes") else { return nil }
        switch action {
        case 0: return [:]
        case 1:
            let sum = terminal.ask("A column, or a sum such as Net + Tax - Discount:", suggestion: nil) {
                importer.problem(withAmount: $0)
            }
            return sum.map { ["amount": $0] }
        case 2: return ask(.grouping(in: first.name))
        default:
            let (table, column) = columns[action - actions.count]
            let values = column.values.map { ($0.label, "\($0.figures): \($0.meaning.rawValue)") }
            return pick("Which value?", values).flatMap { ask(table.question(about: column.values[$0], in: column)) }
        }
    }

    /// Returns the index of the chosen item. Each has a name and a detail.
    private func pick(_ text: String, _ items: [(String, String)], suggestion: String? = nil) -> Int? {
        let choices = items.indices.map {
            Question.Choice(name: items[$0].0, detail: items[$0].1, options: ["item": "\($0)"])
        }
        let answer = ask(Question(option: "item", text: text, choices: choices, suggestion: suggestion))
        return answer?["item"].flatMap { Int($0) }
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
