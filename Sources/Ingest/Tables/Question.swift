// A question that `rfmd import` asks the user when it cannot interpret a file, such as which column has the amount. The
// typed answer is converted to the command-line options that resolve the error (a `Refusal`).
import Intake

package struct Question: Equatable, Sendable {
    package struct Choice: Equatable, Sendable {
        /// The word that selects this choice, as an alternative to its number.
        package var name: String
        package var detail: String
        /// The value of each option that this choice sets.
        package var options: [String: String]
        /// A cell of the column, if the choice is one.
        package var example: String?

        package init(name: String, detail: String, options: [String: String], example: String? = nil) {
            self.name = name
            self.detail = detail
            self.options = options
            self.example = example
        }
    }

    /// The name of the option that the answer sets.
    package var option: String
    package var text: String
    /// The possible answers. The list is empty for the time zone and the currency, which are entered as free text.
    package var choices: [Choice] = []
    package var suggestion: String?
    /// The table, the column and the cell that the text names, so that a page can word it in another language.
    package var table, column, example: String?
    /// Further values that the text names, for the same purpose. `kind` tells the questions of one option apart.
    package var facts: [String: String] = [:]

    package init(option: String, text: String, choices: [Choice] = [], suggestion: String? = nil, table: String? = nil)
    {
        self.option = option
        self.text = text
        self.choices = choices
        self.suggestion = suggestion
        self.table = table
    }

    /// The value of `--no-sales` for the answer "none". Once that option is set, any unknown status that it omits counts
    /// as a sale, so this matches no status. The word "none" would not do, because a column may contain it.
    package static let emptyList = "unknown-ones-count"
    /// Ends a message that suggests `--no-sales` for one column, because the option applies to the others too.
    package static let unknownStatusesCount =
        "With either answer, an unknown status in any column counts as a sale unless you list it too"

    /// Whether the answer may name several choices. If there are several such questions, their answers are combined.
    package var takesList: Bool { option == "no-sales" }

    /// Returns the options that `answer` stands for. `zoneName` converts a time zone name, as the user typed it, to its
    /// exact spelling.
    package func options(for answer: String, zoneName: (String) -> String?) throws(Refusal) -> [String: String] {
        let answer = Question.trimmed(answer)
        if option == "zone" {
            let names = [ZoneNames.canonical(answer.uppercased()), ZoneNames.canonical(answer)]
            guard let name = names.compactMap(zoneName).first else {
                throw Refusal("There is no time zone '\(answer)'. Type a name such as Europe/Berlin.")
            }
            return [option: name]
        }
        if option == "currency" {
            let codes = CurrencySymbols.currencies(answer) ?? []
            if codes.count == 1 { return [option: codes[0]] }
            throw Refusal(
                codes.isEmpty
                    ? "'\(answer)' is not a currency. Type its code, such as EUR."
                    : "'\(answer)' may be \(codes.joined(separator: " or ")). Type the code of the one you mean.")
        }
        guard takesList else { return try choice(answer).options }
        let names = try choices(in: answer).map(\.name)
        return [option: names.isEmpty ? Question.emptyList : names.joined(separator: ",")]
    }

    /// Returns the choices that a list of numbers or names selects. The answer `none` selects none.
    package func choices(in answer: String) throws(Refusal) -> [Choice] {
        let answer = Question.trimmed(answer)
        if answer.lowercased() == "none" { return [] }
        let hasOnlyNumbers = answer.allSatisfy { $0.isWholeNumber || $0 == " " || $0 == "," }
        var chosen: [Choice] = []
        for part in answer.split(whereSeparator: { $0 == "," || hasOnlyNumbers && $0 == " " }) {
            chosen.append(try choice(Question.trimmed(String(part))))
        }
        if chosen.isEmpty { throw Refusal("Type numbers or names from the list, or type 'none'.") }
        return chosen
    }

    private func choice(_ answer: String) throws(Refusal) -> Choice {
        if let number = Int(answer), number > 0, number <= choices.count { return choices[number - 1] }
        let normalised = ColumnName.normalised(answer)
        let found =
            choices.first { $0.name == answer }
            ?? choices.first {
                !normalised.isEmpty && [$0.name, $0.detail].map(ColumnName.normalised).contains(normalised)
            }
        if let found { return found }
        throw Refusal("Type a number from 1 to \(choices.count), or a name from the list.")
    }

    /// Removes the spaces and quotation marks around an answer.
    private static func trimmed(_ answer: String) -> String {
        let isPadding = { (character: Character) in character.isWhitespace || "'\"".contains(character) }
        return String(answer.drop(while: isPadding).reversed().drop(while: isPadding).reversed())
    }
}
