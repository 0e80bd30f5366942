// One customer's progress through the playbooks, which are automated campaigns. After a trigger the customer waits,
// then enters the playbook, and gets the action of one of its arms (variants). Playbooks and arms are stored by name,
// so the state stays valid when the rules change.
import Model

package struct PlaybookState: Equatable, Sendable {
    package typealias Entry = ContactHistory.Entry

    /// A wait before an entry, or an action that can still be withdrawn.
    package struct Step: Equatable, Sendable {
        package var playbook: String
        /// The arm of an action. It is empty for a wait.
        package var arm: String
        /// For a wait, the time at which the trigger fired. For an action, the time at which the customer entered.
        package var since: Int64
        /// For a wait, the time at which the customer is due to enter. For an action, the time at which it expires.
        package var until: Int64
        /// The time of the customer's last order before the trigger fired, or `.min` if there was none. It is `.max`
        /// if no order ends the step.
        var lastOrder: Int64

        package var isAction: Bool { !arm.isEmpty }
    }

    /// The customer's past entries, oldest first.
    package var entries: [Entry] = []
    /// The current waits and actions. Each playbook has at most one wait and one action.
    package var steps: [Step] = []
    /// The time of the latest entry that a merge has brought from another id. The sender counts by id, so it cannot tell
    /// whether such an entry led to a message, and no pause releases the entries up to this time. The undo of an import
    /// keeps the entries that it does not withdraw counting in the same way.
    var inheritedUntil: Int64?

    package var isEmpty: Bool { entries.isEmpty && steps.isEmpty }

    func step(of playbook: String, isAction: Bool) -> Int? {
        steps.firstIndex { $0.isAction == isAction && $0.playbook == playbook }
    }
}

/// Holds the playbook states of one engine's customers, by ordinal (row number). It allocates no slots until a state is
/// first assigned.
struct PlaybookStore {
    private final class Box {
        var state = PlaybookState()
    }

    private var boxes = SegmentedArray<Unmanaged<Box>?>(shift: 18)
    /// Only the customers below this ordinal can have a state.
    private(set) var ordinalLimit = 0
    /// The size of all states according to `StateSize`.
    private(set) var size = 0

    @inline(__always)
    func hasState(_ ordinal: Int) -> Bool { ordinal < ordinalLimit && boxes.pointer(ordinal).pointee != nil }

    subscript(ordinal: Int) -> PlaybookState {
        get { hasState(ordinal) ? boxes.pointer(ordinal).pointee?.takeUnretainedValue().state ?? .init() : .init() }
        set {
            size += StateSize.playbooks(newValue) - StateSize.playbooks(self[ordinal])
            if ordinal >= ordinalLimit {
                ordinalLimit = ordinal + 1
                boxes.grow(toHold: ordinalLimit)
            }
            let slot = boxes.pointer(ordinal)
            if newValue.isEmpty { return exchange(&slot.pointee, with: nil)?.release() ?? () }
            if slot.pointee == nil { slot.pointee = .passRetained(Box()) }
            slot.pointee?.takeUnretainedValue().state = newValue
        }
    }

    func deallocate() {
        for ordinal in 0..<ordinalLimit { boxes.pointer(ordinal).pointee?.release() }
        boxes.deallocate()
    }
}
