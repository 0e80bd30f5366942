// A place where one thread leaves a value for another, who takes it when it has time.
import Synchronization

/// What one thread leaves for another: what was not taken yet gives way to what comes later.
final class Mailbox<Value: Sendable>: Sendable {
    private let value = Mutex<Value?>(nil)

    func leave(_ new: Value) { value.withLock { $0 = new } }

    func take() -> Value? {
        value.withLock { value in
            defer { value = nil }
            return value
        }
    }
}
