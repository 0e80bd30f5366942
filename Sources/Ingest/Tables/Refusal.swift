// The error that stops an import. Its message tells the user what is wrong, where, and how to fix it.

/// What is wrong with a file, and where. The page words each kind in its own language, and never shows a message.
package struct FileProblem: Equatable, Sendable {
    /// Problems share a kind if they have the same remedy. The page's catalogues have it under `fault.KIND`.
    package enum Kind: String, Sendable {
        case format, damaged, size, quotes, columns, cell, digits, swapped, currency, cents, duplicate
        case join, overlap, refunds, empty, answers, rate, shifted
    }

    package let kind: Kind
    package let table, column, cell: String?
    package let row: Int?

    package init(_ kind: Kind, _ table: String? = nil, row: Int? = nil, column: String? = nil, cell: String? = nil) {
        (self.kind, self.table, self.row, self.column, self.cell) = (kind, table, row, column, cell)
    }
}

package struct Refusal: Error, Equatable {
    package var message: String
    /// The questions to ask the user. Each answer sets a command-line option that helps to resolve the error. The list
    /// is empty if no option helps.
    package var questions: [Question] = []
    /// The list is empty if the questions say everything, or if only an administrator can help.
    package var problems: [FileProblem] = []

    package init(_ problem: FileProblem, _ message: String, asking questions: [Question] = []) {
        self.init(message, asking: questions)
        problems = [problem]
    }

    /// Refuses the value of an option, which the message names.
    package init(ofOption message: String, asking questions: [Question] = []) {
        self.init(FileProblem(.answers), message, asking: questions)
    }

    /// Creates a refusal with questions. A multiple-choice question without choices is dropped, because it cannot be
    /// answered. The time zone and the currency are entered as free text, so they need no choices.
    package init(_ message: String, asking questions: [Question] = []) {
        self.message = message
        self.questions = questions.filter { !$0.choices.isEmpty || ["zone", "currency"].contains($0.option) }
    }
}

/// Collects the refusals of one import, so that the user sees all missing options at once. After a refusal, the import
/// assumes a value and continues, but only in order to find further errors.
package final class Refusals {
    /// An option that applies to all tables, and therefore needs to be reported only once.
    package enum Option {
        case zone, currency, dates, decimal
    }

    private var messages: [String] = []
    private var questions: [Question] = []
    private var problems: [FileProblem] = []
    private var options: Set<Option> = []

    package init() {}

    package var isEmpty: Bool { messages.isEmpty }

    package func add(_ refusal: @autoclosure () -> Refusal, about option: Option? = nil) {
        if let option, !options.insert(option).inserted { return }
        let refusal = refusal()
        if messages.contains(refusal.message) { return }
        messages.append(refusal.message)
        for problem in refusal.problems where !problems.contains(problem) { problems.append(problem) }
        for question in refusal.questions
        where !questions.contains(where: { question.takesList ? $0 == question : $0.option == question.option }) {
            questions.append(question)
        }
    }

    /// Returns the result of `step`. If `step` throws, adds the refusal and returns nil.
    @discardableResult
    package func attempt<Value>(about option: Option? = nil, _ step: () throws(Refusal) -> Value) -> Value? {
        do throws(Refusal) { return try step() } catch {
            add(error, about: option)
            return nil
        }
    }

    /// Throws all refusals as one, if there are any.
    package func throwIfAny() throws(Refusal) {
        guard let first = messages.first else { return }
        let list = messages.reduce("\(messages.count) problems must be resolved first:") { "\($0)\n- \($1)" }
        var refusal = Refusal(messages.count == 1 ? first : list, asking: questions)
        refusal.problems = problems
        throw refusal
    }
}

extension String {
    /// The string quoted for a shell. Users paste suggested options into a shell, which must not interpret text that
    /// came from a file.
    package var shellQuoted: String { "'\(replacing("'", with: "'\\''"))'" }

    /// The string as a single command-line argument. It is quoted only if a shell would otherwise interpret it.
    package var commandLineWord: String {
        let isPlain = !isEmpty && allSatisfy { $0.isLetter || $0.isWholeNumber || "-_./:,+@".contains($0) }
        return isPlain ? self : shellQuoted
    }
}
