// The states of the messages in the delivery queue of a destination (a webhook, chat or marketing system), and how many
// messages are in each.

/// The state of a message that is stored. A message that is done, skipped, discarded, expired or withdrawn is only counted.
package enum MessageState: Int64, Sendable {
    /// The sender has not taken the message from the queue yet, or is making its first attempt.
    case new = -1
    /// The message is the first of its customer that still has to be sent.
    case ready
    /// The message waits for an earlier message of its customer.
    case blocked
    /// The message is part of a request that must not be repeated.
    case sending
    /// The receiver will never accept the message unchanged.
    case refused
    /// The message may or may not have arrived, and the receiver cannot deduplicate it if it is sent again.
    case inDoubt

    /// The name that commands and metrics use.
    package var name: String { ["waiting", "sending", "refused", "in_doubt"][max(0, Int(rawValue) - 1)] }
}

/// The number of a queue's messages in each state. `read` is the sum of all other counts except `lost`.
package struct QueueCounts: Sendable, Equatable {
    /// The records read from Kafka, and the profiles that `rfmd deliver sync` added.
    package var read: Int64 = 0
    /// The records that the destination's filter left out, or that are not events of rfmd.
    package var skipped: Int64 = 0
    package var waiting: Int64 = 0
    package var sending: Int64 = 0
    package var done: Int64 = 0
    package var refused: Int64 = 0
    package var inDoubt: Int64 = 0
    /// The messages that an operator deleted, and those about an erased customer.
    package var discarded: Int64 = 0
    /// The actions (events of automated campaigns) that expired before the receiver had accepted them, and the events
    /// that announce an erasure and could not be delivered in time.
    package var expired: Int64 = 0
    /// The actions that were withdrawn before the receiver had accepted them.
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
