// The error that stops an import. Its message tells the user what is wrong, where, and how to fix it.

package struct Refusal: Error, Equatable {
    package var message: String
    /// The questions to ask the user. Each answer sets a command-line option that helps to resolve the error. The list
    /// is empty if no option helps.
    package var questions: [Question] = []

    package init(_ message: String) { self.message = message }

    /// Creates a refusal with questions. A multiple-choice question without choices is dropped, because it cannot be
    /// answered. The time zone and the currency are entered as free text, so they need no choices.
    package init(_ message: String, asking questions: [Question]) {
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
    private var options: Set<Option> = []

    package init() {}

    package var isEmpty: Bool { messages.isEmpty }

    package func add(_ refusal: @autoclosure () -> Refusal, about option: Option? = nil) {
        if let option, !options.insert(option).inserted { return }
        let refusal = refusal()
        if messages.contains(refusal.message) { return }
        messages.append(refusal.message)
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
        if messages.count == 1 { throw Refusal(first, asking: questions) }
        throw Refusal(
            messages.reduce("\(messages.count) problems must be resolved first:") { "\($0)\n- \($1)" },
            asking: questions)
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
