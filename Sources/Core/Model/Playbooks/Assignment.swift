// Assigns each customer to the holdout (control group) or to one of the arms (variants) of a campaign. The assignment
// is a hash of the customer id, so it is pseudorandom and any other program can reproduce it
// (docs/development/details/campaigns.md).
import CXXHash

package enum Assignment {
    /// What a hash is used for. `spread` selects the customer's offset into the hour, which spreads actions over time.
    package enum Purpose: String { case holdout, arm, spread }

    /// The number of buckets that customers are hashed into. A percentage of customers is expressed in buckets, so 20%
    /// is 2,000.
    package static let buckets = 10_000
    /// The arm name that represents the holdout. No real arm may have this name.
    package static let holdoutName = "holdout"

    package static func bucket(_ purpose: Purpose, salt: String, customer: UnsafeRawBufferPointer) -> Int {
        let key = Array(purpose.rawValue.utf8) + [0] + salt.utf8 + [0] + customer
        return Int(rfmd_hash64(key, key.count, 0).multipliedFullWidth(by: UInt64(buckets)).high)
    }

    /// Returns the index of the customer's arm, or nil if they are in the holdout. `holdout` is the size of the holdout
    /// in buckets. At least one weight must be positive.
    package static func arm(of customer: UnsafeRawBufferPointer, salt: String, holdout: Int, weights: [Int]) -> Int? {
        if bucket(.holdout, salt: salt, customer: customer) < holdout { return nil }
        let drawn = bucket(.arm, salt: salt, customer: customer) * weights.reduce(0, +)
        var sum = 0
        for (arm, weight) in weights.enumerated() {
            sum += weight
            if drawn < sum * buckets { return arm }
        }
        preconditionFailure("at least one arm must have a positive weight")
    }
}
