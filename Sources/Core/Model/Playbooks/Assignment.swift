// Assigns customers at random to the holdout and to arms, by a hash that any other program can repeat (docs/playbooks.md).
import CXXHash

package enum Assignment {
    package enum Purpose: String { case holdout, arm, spread }

    /// The number of buckets. A share of customers is a number of buckets.
    package static let buckets = 10_000
    /// Stands for the holdout wherever an arm is named, so no arm can have this name.
    package static let holdoutName = "holdout"

    package static func bucket(_ purpose: Purpose, salt: String, customer: UnsafeRawBufferPointer) -> Int {
        let key = Array(purpose.rawValue.utf8) + [0] + salt.utf8 + [0] + customer
        return Int(rfmd_hash64(key, key.count, 0).multipliedFullWidth(by: UInt64(buckets)).high)
    }

    /// Returns the index of the customer's arm, or nil if they are held out. There must be a positive weight.
    package static func arm(of customer: UnsafeRawBufferPointer, salt: String, holdout: Int, weights: [Int]) -> Int? {
        if bucket(.holdout, salt: salt, customer: customer) < holdout { return nil }
        let drawn = bucket(.arm, salt: salt, customer: customer) * weights.reduce(0, +)
        var sum = 0
        for (arm, weight) in weights.enumerated() {
            sum += weight
            if drawn < sum * buckets { return arm }
        }
        preconditionFailure("no arm has a weight")
    }
}
