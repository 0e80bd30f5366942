// Reads a shard's customers with the segments and warnings that the daemon assigned, and adds their scores. If the
// daemon has no fit (churn model and statistics), the scores come from a fit that the query server makes for display
// only.
import Engine
import Model
import Rules
import Worker

/// A pair of readers. Scores have their own reader, because a display-only fit must not affect the segments, windows
/// and conditions shown for a customer. Both readers are valid only while the shard is being queried.
package struct ScoredReader {
    package let decisions: CustomerReader
    let scores: CustomerReader

    /// Creates the readers. `query` must be compiled against the daemon's active rules.
    package init(_ shard: ShardView, _ display: DisplayFit, _ query: Query? = nil) {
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
    package convenience init(_ shard: ShardView, _ query: Query) { self.init(shard.engine, query, at: shard.asOf ?? 0) }
}
