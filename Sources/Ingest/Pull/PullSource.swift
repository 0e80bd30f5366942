// What the poller needs from a shop or a database. A source keeps no state on disk, and never waits to try again.

/// One order as its source has it now.
package struct PulledOrder {
    /// The source's own id of the order.
    package var id: String
    /// When the order was placed in ms, or nil if that cannot be read.
    package var placedAt: Int64?
    /// The source's time of the last change in ms, or nil if it has none.
    package var modifiedAt: Int64?
    /// The record for the input. An unchanged order must always give the same bytes.
    package var value: [UInt8]
    /// True if the source fails on this order. It then has no value, and `placedAt` is an estimate.
    package private(set) var isUnreadable = false

    /// The most unreadable orders that a pull skips. More of them mean that the source itself is broken.
    package static let maxUnreadable = 20
    /// The start of an id that rfmd has made up, because the source has given none.
    package static let unnamedPrefix = "?"

    package init(id: String, placedAt: Int64?, modifiedAt: Int64?, value: [UInt8]) {
        (self.id, self.placedAt, self.modifiedAt, self.value) = (id, placedAt, modifiedAt, value)
    }

    package init(unreadable id: String, placedAbout placedAt: Int64?) {
        self.init(id: id, placedAt: placedAt, modifiedAt: nil, value: [])
        isUnreadable = true
    }
}

/// Neither text holds a secret or a customer's data, and neither begins with a capital or ends with a full stop.
package struct PullFailure: Error, Equatable, Sendable {
    package var text: String
    package var remedy: String
    /// How long the source has asked rfmd to wait, in ms.
    package var retryAfter: Int64?
    /// Whether one order, or the number of orders in the request, may be the cause.
    package var mayConcernOneOrder = false
    package var isKeyRefused = false
    /// Whether rfmd itself has blocked an address that was entered in the cockpit.
    package var isAddressNotPublic = false
    /// The answers with which a person can let the pull continue. If there are any, the failure is a question.
    package var answers: [PullAnswer] = []
    /// Some of the known orders that have raised the question, with their former times.
    package var suspects: [String: Int64?] = [:]

    package init(_ text: String, remedy: String, retryAfter: Int64? = nil) {
        (self.text, self.remedy, self.retryAfter) = (text, remedy, retryAfter)
    }

    /// Two different rows have one id, so the order would change at every read.
    package static func repeated(_ id: String) -> PullFailure {
        PullFailure(
            "the query returns the order '\(id)' twice",
            remedy:
                "return one row for each order, with GROUP BY, or with an order_id that includes the till and the day")
    }
}

/// What becomes of the known orders that a source has lost, or has replaced by others.
package enum PullAnswer: String, CaseIterable, Sendable { case keep, drop }

/// A system from which orders are fetched. One thread uses it, and every call has a time limit.
package protocol PullSource: AnyObject {
    /// Returns the source's own time in ms. It may be slightly behind, but never ahead.
    /// It is called once before each `read` or `lookUp`, so a source may connect here.
    func now() throws(PullFailure) -> Int64
    /// Reads a part of the orders that were modified at `since` or later, or of all orders if that is nil.
    /// Returns the position of the next part, or nil after the last. An order may be passed more than once.
    /// A position is stored, so it holds no personal data, and also works in a new object.
    func read(since: Int64?, from position: String?, _ receive: (PulledOrder) throws(PullFailure) -> Void)
        throws(PullFailure) -> String?
}

/// A source that can say that an order no longer exists.
package protocol DeletingSource: PullSource {
    /// Returns the order or, if the source says that it does not exist, the record that removes it.
    func lookUp(_ id: String, placedAt: Int64?) throws(PullFailure) -> (order: PulledOrder, isRemoval: Bool)
}
