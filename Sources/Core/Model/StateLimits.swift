// The size limits for the state of one shard, which holds the customers of one partition. The limits are versioned
// together with the rules, because they determine which records are rejected.

package struct StateLimits: Sendable, Equatable {
    package var customers: Int
    /// The memory budget according to the formula in docs/development/details/limits.md (see StateSize). If nil, the
    /// state is limited only by available memory.
    package var bytes: Int?

    package init(customers: Int = Limits.customersPerShard, bytes: Int? = nil) {
        self.customers = customers
        self.bytes = bytes
    }
}
