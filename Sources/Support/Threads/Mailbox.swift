// Passes a value to another thread, which collects it when convenient.
import Synchronization

/// Holds at most one value. A new value replaces one that has not been taken yet.
package final class Mailbox<Value: Sendable>: Sendable {
    private let value = Mutex<Value?>(nil)

    package init() {}

    package func put(_ new: Value) { value.withLock { $0 = new } }

    package func take() -> Value? {
        value.withLock { value in
            defer { value = nil }
            return value
        }
    }
}
