// The states of a destination's messages, and how many are in each.

/// The state of a message that is stored. A message that is done, skipped, discarded, expired or withdrawn is only counted.
package enum MessageState: Int64, Sendable {
    /// The sender has not looked at it yet, or has it in hand for its first attempt.
    case new = -1
    /// The first open message of its customer.
    case ready
    /// It waits for an earlier message of its customer.
    case blocked
    /// It is part of a request that must not be repeated.
    case sending
    case refused
    /// It may or may not have arrived, and the receiver cannot drop a repeat.
    case inDoubt

    /// The name that commands and metrics use.
    package var name: String { ["waiting", "sending", "refused", "in_doubt"][max(0, Int(rawValue) - 1)] }
}

/// `read` is the sum of all other counts but `lost`.
package struct QueueCounts: Sendable, Equatable {
    /// The records read from Kafka, and the profiles that `rfmd deliver sync` added.
    package var read: Int64 = 0
    /// Those that the filter left out, or that are not events of rfmd.
    package var skipped: Int64 = 0
    package var waiting: Int64 = 0
    package var sending: Int64 = 0
    package var done: Int64 = 0
    package var refused: Int64 = 0
    package var inDoubt: Int64 = 0
    /// Those that a person deleted, and those about an erased customer.
    package var discarded: Int64 = 0
    /// The actions that became stale before the receiver had accepted them, and the erased events that were given up.
    package var expired: Int64 = 0
    package var withdrawn: Int64 = 0
    /// The offsets that a topic's retention deleted before they were read. Some of them were transaction markers.
    package var lost: Int64 = 0

    package init() {}

    /// The number of messages that are stored.
    package var stored: Int64 { waiting + sending + refused + inDoubt }

    /// Every count with its name, which is also its column in the queue's file.
    package static var all: [(name: String, count: WritableKeyPath<QueueCounts, Int64>)] {
        [
            ("read", \.read), ("skipped", \.skipped), ("waiting", \.waiting), ("sending", \.sending), ("done", \.done),
            ("refused", \.refused), ("in_doubt", \.inDoubt), ("discarded", \.discarded), ("expired", \.expired),
            ("withdrawn", \.withdrawn), ("lost", \.lost),
        ]
    }

    subscript(state: MessageState) -> Int64 {
        get {
            switch state {
            case .new, .ready, .blocked: waiting
            case .sending: sending
            case .refused: refused
            case .inDoubt: inDoubt
            }
        }
        set {
            switch state {
            case .new, .ready, .blocked: waiting = newValue
            case .sending: sending = newValue
            case .refused: refused = newValue
            case .inDoubt: inDoubt = newValue
            }
        }
    }
}
