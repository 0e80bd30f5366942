// Hands what the search for earlier orders has loaded to the later steps of the same import. They then read only the
// records that have been written since.

package final class LoadedState {
    var intake: StoredIntake?
    /// The shop's only shard, and the offset up to which it has read the imports' topic. Several shards are not kept,
    /// because they need not fit into memory together.
    var shard: (ShardCopy, Int64)?

    package init() {}
}
