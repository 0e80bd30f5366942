// Reads a shard's customers as the rules in force decided them, together with the scores of the display fit.
import Engine
import Model
import Rules
import Worker

/// A private fit must not change which rungs, windows and conditions a customer is shown with, so it has a reader of its
/// own. Both readers are only valid while the shard is being queried.
struct ScoredReader {
    let decisions: CustomerReader
    let scores: CustomerReader

    /// `query` must use the rules in force.
    init(_ shard: ShardView, _ display: DisplayFit, _ query: Query? = nil) {
        decisions = CustomerReader(shard, query ?? Query(against: shard.engine.rules))
        let rules = display.rules(for: shard)
        scores = rules === shard.engine.rules ? decisions : CustomerReader(shard, Query(against: rules))
    }

    func withCustomer(_ ordinal: Int, _ body: (CustomerView) -> Void) {
        decisions.withCustomer(ordinal) { customer in
            var customer = customer
            if scores !== decisions { customer.scores = Score.allCases.map(scores.features(ordinal).score) }
            body(customer)
        }
    }
}

extension CustomerReader {
    /// Creates a reader that evaluates customers at the shard's time.
    convenience init(_ shard: ShardView, _ query: Query) { self.init(shard.engine, query, at: shard.asOf ?? 0) }
}
