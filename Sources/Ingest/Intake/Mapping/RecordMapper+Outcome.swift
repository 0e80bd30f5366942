// What the mapper made of one source record.
import Codec
import Model

extension RecordMapper {
    package enum SkipReason: Sendable {
        /// The record has no value.
        case tombstone
        /// The record matches none of the mapping's rules.
        case noMatchingRule
        /// The record matches a `skip` rule.
        case skipRule
        /// The record is a test order.
        case test
        /// The order is a basket, or is not paid yet and lacks a required field.
        case pending
        /// The customer is anonymous.
        case anonymousCustomer
        /// The row is marked as deleted, and there is no order to remove.
        case deleted
        /// The amount is zero, and the mapping skips free orders.
        case free
        /// The mapping excludes the whole amount, as in an order of gift cards only.
        case excluded
        /// The record describes a customer, but lacks a usable id or time.
        case unusableProfile
        /// The customer has been erased.
        case erased
        /// The sale counts only once the shop reports it.
        case leftToShop
        /// The record comes from a route that is limited to clicks.
        case notAClick
    }

    /// One item of a record as its source sent it, before any sales are joined. It has a time only if it is an event.
    typealias Content = (kind: SourceMapping.Kind, isBackfill: Bool, time: Int64?)

    package enum Outcome {
        /// The results are in `events`.
        case events
        case skipped(SkipReason)
        case rejected(Rejection)
        /// The record cannot be read yet and must be retried later. The string gives the reason.
        case waiting(String)
    }
}
