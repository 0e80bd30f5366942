// The size limits for one shard's state. They are part of a rules version, because rejections depend on them.

package struct StateLimits: Sendable, Equatable {
    package var customers: Int
    /// The memory budget according to the formula in docs/limits.md (see StateSize). If it is nil, only the available
    /// memory limits the state.
    package var bytes: Int?

    package init(customers: Int = Limits.customersPerShard, bytes: Int? = nil) {
        self.customers = customers
        self.bytes = bytes
    }
}
