// The states of the messages in a destination's delivery queue, and the number of messages in each state. A destination
// is a webhook, chat or marketing system.

/// The state of a stored message. Messages that are done, skipped, discarded, expired or withdrawn are counted but no
/// longer stored.
package enum MessageState: Int64, Sendable {
    /// The sender has not taken the message from the queue yet, or is making its first attempt.
    case new = -1
    /// The message is next in line for its customer.
    case ready
    /// The message is waiting behind an earlier message for the same customer.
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
    /// The records that were not meant to be sent, for example because the destination's filter left them out,
    /// they are not rfmd events, or their inbox has already had the campaign.
    package var skipped: Int64 = 0
    package var waiting: Int64 = 0
    package var sending: Int64 = 0
    package var done: Int64 = 0
    package var refused: Int64 = 0
    package var inDoubt: Int64 = 0
    /// The messages that an operator deleted, and those about an erased customer.
    package var discarded: Int64 = 0
    /// The actions (automated campaign events) that expired before the receiver accepted them. Also counts erasure
    /// events that could not be delivered in time.
    package var expired: Int64 = 0
    /// The actions that were withdrawn before the receiver accepted them.
    package var withdrawn: Int64 = 0
    /// The offsets that a topic's retention deleted before they were read. This includes the offsets of transaction
    /// markers.
    package var lost: Int64 = 0

    package init() {}

    /// The number of stored messages.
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
