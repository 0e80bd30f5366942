// The error that stops an import. Its message tells the user what is wrong, where, and how to fix it.

package struct Refusal: Error, Equatable {
    package var message: String

    package init(_ message: String) { self.message = message }
}

/// Collects the refusals of one import, so that the user learns of all missing options at once. After a refusal, the
/// import continues on an assumption only to find the others.
final class Refusals {
    /// An option that applies to all tables, so that one refusal about it is enough.
    enum Option {
        case zone, currency, dates, decimal
    }

    private var messages: [String] = []
    private var options: Set<Option> = []

    func add(_ refusal: @autoclosure () -> Refusal, about option: Option? = nil) {
        if let option, !options.insert(option).inserted { return }
        let message = refusal().message
        if !messages.contains(message) { messages.append(message) }
    }

    /// Returns the result of `step`. If it throws, this adds the refusal and returns nil.
    @discardableResult
    func attempt<Value>(about option: Option? = nil, _ step: () throws(Refusal) -> Value) -> Value? {
        do throws(Refusal) { return try step() } catch {
            add(error, about: option)
            return nil
        }
    }

    /// Throws all refusals as one, if there are any.
    func throwIfAny() throws(Refusal) {
        guard let first = messages.first else { return }
        if messages.count == 1 { throw Refusal(first) }
        throw Refusal(messages.reduce("\(messages.count) things must be settled first:") { "\($0)\n- \($1)" })
    }
}

extension String {
    /// The string quoted for a shell. Users copy suggested options, and text from a file must not be interpreted there.
    var shellQuoted: String { "'\(replacing("'", with: "'\\''"))'" }
}
