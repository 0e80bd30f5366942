// The one table of a pull's legal transitions. A pull goes through three stages:
//
//     history --historyEnded--> firstPoll --pollEnded--> polling --pollEnded--> polling ...
//
// `sourceChanged` leads from any stage back to the first. These invariants hold:
// - At most one pass over all orders is running. In the stage `history` it is the history, and in the others a reread.
// - No poll ends during the history, so `polledAt` proves that the input has all orders up to a poll.
// - A reread that is owed stays owed until one has ended, or until a history has begun on an empty input.

extension PullMark {
    /// All times are in ms.
    package enum Event: Equatable, Sendable {
        /// The address, the query or the mapping is another one. The cursor stays, so that the orders since the last poll
        /// are live.
        case sourceChanged
        /// The poller's file does not cover the mark.
        case fileLost
        /// A clock was ahead, so the polls may have missed orders.
        case clockWasAhead
        /// `reread` is owed unless the input is empty.
        case historyBegan(at: Int64, reread: Reread)
        case rereadBegan(at: Int64)
        /// The running pass has written a part, and continues at this position.
        case partRead(next: String)
        case historyEnded(at: Int64)
        case rereadEnded(at: Int64)
        case pollEnded(at: Int64)
    }

    /// Applies the event. Returns false, and changes nothing, if the event is illegal in this state.
    @discardableResult
    package mutating func apply(_ event: Event) -> Bool {
        switch (stage, pass, event) {
        case (_, _, .sourceChanged):
            (stage, pass) = (.history, nil)
        case (_, _, .fileLost):
            (pass, reread) = (nil, .owed)
        case (_, _, .clockWasAhead):
            reread = .owed
        case (_, .some, .partRead(let position)):
            pass?.position = position

        case (.history, nil, .historyBegan(let time, let newReread)):
            (pass, reread) = (Pass(beganAt: time), newReread)
        case (.history, .some, .historyEnded(let time)):
            (stage, pass, reread) = (.firstPoll, nil, reread == .owed ? .owed : .done(at: time))

        case (.firstPoll, _, .pollEnded(let time)), (.polling, _, .pollEnded(let time)):
            stage = .polling(polledAt: time)
        case (.firstPoll, nil, .rereadBegan(let time)), (.polling, nil, .rereadBegan(let time)):
            pass = Pass(beganAt: time)
        case (.firstPoll, .some, .rereadEnded(let time)), (.polling, .some, .rereadEnded(let time)):
            (pass, reread) = (nil, .done(at: time))

        default: return false
        }
        return true
    }
}
