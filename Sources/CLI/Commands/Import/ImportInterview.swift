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
        for question in questions where !asked.contains(question) {
            let group = questions.filter { $0 == question || $0.sharesColumn(with: question) }
            asked += group
            guard let options = ask(group) else { return false }
            answers.add(ImportAnswers.answer(options, to: question))
        }
        return true
    }

    /// Returns the options of one correction, or none once the user has confirmed. Returns nil at end of input.
    func confirm(_ importer: Importer) -> [String: String]? {
        // In a vendor's own export, these are only warnings, so that a script with a terminal is not held up.
        let unasked: [Doubt.Kind] = importer.hasKnownLayout ? [.omitted, .subtotals] : []
        if let doubt = importer.meaningDoubts.first(where: { !$0.questions.isEmpty && !unasked.contains($0.kind) }),
            let question = doubt.questions.first
        {
            terminal.show("\(doubt.message)\n")
            return ask(doubt.questions.filter { $0 == question || $0.sharesColumn(with: question) })
        }
        guard !importer.meanings.isEmpty, !importer.hasKnownLayout else { return [:] }
        let tables = importer.meanings.filter { !$0.mainColumns.isEmpty }
        terminal.show(Self.summary(of: tables, importer))
        let columns = tables.flatMap { table in table.columns.map { (table: table, column: $0) } }
        let (statuses, others) = (columns.filter(\.column.isStatus), columns.filter { !$0.column.isStatus })
        var actions: [(name: String, detail: String, run: () -> [String: String]?)] = [("yes", "go on", { [:] })]
        for main in tables.first?.mainColumns ?? [] {
            actions.append((Self.label(of: main), "use another column", { change(main.role, in: tables, importer) }))
        }
        for (table, column) in statuses {
            actions.append((column.name, "change what a value in \(table.name) means", { change(column, in: table) }))
        }
        if !others.isEmpty {
            let names = others.map { ($0.column.name, $0.table.name) }
            let run = {
                terminal.pick("Which column?", names).flatMap { change(others[$0].column, in: others[$0].table) }
            }
            actions.append(("other", "let another column say which rows count", run))
        }
        if case let candidates = tables.filter({ $0.asRefunds != nil }), !candidates.isEmpty {
            let run = {
                terminal.pick("Which table?", candidates.map { ($0.name, "") }).flatMap { candidates[$0].asRefunds }
            }
            actions.append(("refunds", "subtract a table of credit notes from the others", run))
        }
        let orders = "\(importer.headline.orders.counted("order")) of \(importer.customerCount.counted("customer"))"
        let text = "That makes \(orders), for \(importer.totalAfterRefunds) after refunds. Is this right?"
        return terminal.pick(text, actions.map { ($0.name, $0.detail) }, suggestion: "yes").flatMap {
            actions[$0].run()
        }
    }

    private static func label(of column: MainColumn) -> String {
        column.role == .buyer ? "customer" : column.role.rawValue
    }

    private static func summary(of tables: [TableMeaning], _ importer: Importer) -> String {
        func lines(_ doubts: [Doubt]) -> String { doubts.map { "Warning: \($0.message)\n" }.joined() }
        let warnings = importer.warnings
        var text = lines(warnings.filter { $0.kind == .omitted })
        for table in tables {
            text += "\(table.name)\n"
            for column in table.mainColumns {
                // A choice without an example is no column, so its name needs the explanation.
                let grouping = column.question.choices.first { $0.name == column.value && $0.example == nil }
                text += "  \(label(of: column).padded(8))  \(column.value)\(grouping.map { " (\($0.detail))" } ?? "")\n"
            }
            text += table.text
        }
        for rival in importer.rivals {
            if let total = rival.totalAfterRefunds { text += "The amount '\(rival.formula)' would give \(total).\n" }
        }
        if let top = importer.topCustomer {
            text += "The customer with the most orders is '\(top.id)', with \(top.orders).\n"
        }
        return text + lines(warnings.filter { $0.kind != .omitted })
    }

    /// An option applies to every table that has its column, so the choices are the columns of all tables.
    private func change(_ role: ImportChoices.Role, in tables: [TableMeaning], _ importer: Importer) -> [String:
        String]?
    {
        let questions = tables.flatMap(\.mainColumns).filter { $0.role == role }.map(\.question)
        var (question, names) = (questions[0], Set<String>())
        question.choices = questions.flatMap(\.choices).filter { names.insert($0.name).inserted }
        guard role == .amount else { return terminal.ask(question) }
        terminal.list(question)
        var options: [String: String]?
        let answer = terminal.ask("Number or name, or a sum such as Net + Tax - Discount:", suggestion: nil) {
            options = try? question.options(for: $0, zoneName: Self.zoneName)
            return options == nil ? importer.problem(withAmount: $0) : nil
        }
        return answer.map { options ?? ["amount": $0] }
    }

    private func change(_ column: TableMeaning.Column, in table: TableMeaning) -> [String: String]? {
        let values = column.values.map { ($0.label, "\($0.figures): \($0.meaning.rawValue)") }
        return terminal.pick("Which value?", values).flatMap {
            terminal.ask(table.question(about: column.values[$0], in: column))
        }
    }

    /// Asks one question, or about several values of one column at once. The values that the user does not list get the
    /// last meaning that is on offer.
    private func ask(_ questions: [Question]) -> [String: String]? {
        guard questions.count > 1, let column = questions[0].column else { return terminal.ask(questions[0]) }
        let values = questions.enumerated().map { index, question in
            let figures = [question.facts["rows"].flatMap { Int($0)?.counted("row") }, question.facts["total"]]
            return Question.Choice(
                name: question.example.flatMap { $0.isEmpty ? nil : $0 } ?? "(empty)",
                detail: figures.compactMap(\.self).joined(separator: ", "), options: ["item": "\(index)"])
        }
        let listed = Question(option: "item", text: "'\(column)' has these values:", choices: values)
        terminal.list(listed)
        let meanings = questions[0].choices
        var chosen: [Int: Int] = [:]
        for (meaning, choice) in meanings.enumerated().dropLast() where chosen.count < questions.count {
            let text = "For which is it true that \(choice.detail)? Numbers or names, separated by commas, or none:"
            var picked: [Question.Choice] = []
            let answer = terminal.ask(text, suggestion: meaning == 0 ? nil : "none") { answer in
                do throws(Refusal) { picked = try listed.choices(in: answer) } catch { return error.message }
                return nil
            }
            if answer == nil { return nil }
            for index in picked.compactMap(values.firstIndex) { chosen[index] = meaning }
        }
        let entries = questions.indices.compactMap {
            questions[$0].choices[chosen[$0] ?? meanings.count - 1].options["meaning"]
        }
        return ["meaning": entries.joined(separator: "\n")]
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

extension Question {
    /// Returns whether both ask what a value of one column means, with the same choices.
    fileprivate func sharesColumn(with other: Question) -> Bool {
        option.hasPrefix("meaning ") && other.option.hasPrefix("meaning ") && column == other.column
            && choices.map(\.name) == other.choices.map(\.name)
    }
}
