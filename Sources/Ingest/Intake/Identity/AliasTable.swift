// Records which customer ids have been merged into which. An id that was merged is an alias, and the id that remains is
// its survivor. A merge is "open" until the alias's state has been passed on to the survivor's shard.
import Model

package struct AliasTable: Sendable {
    package struct Alias: Equatable, Sendable {
        package var id: [UInt8]
        /// The survivor at the time of the merge. It may have become an alias since.
        package var into: [UInt8]
        /// True for an explicitly requested merge, and false for a link. A link is a merge that rfmd inferred because
        /// an event listed both ids.
        package var isExplicit: Bool
        /// True if an input's event asked for the merge, rather than `rfmd merge`. Release 0.3.0 did not record this.
        package var isFromInput = false
        /// True if `into` is an id that a payment provider has made up.
        package var isOfPayer = false
        /// True if an import has given this address to the account.
        package var isImported = false
        /// The merge number while the merge is open, or nil once it is closed.
        package var openMerge: Int64?

        package init(id: [UInt8], into: [UInt8], isExplicit: Bool, openMerge: Int64?) {
            (self.id, self.into, self.isExplicit, self.openMerge) = (id, into, isExplicit, openMerge)
        }
    }

    private var aliases: [[UInt8]: Alias] = [:]
    /// The hash of every id that is or was an alias. Most ids are none, and this shows it without copying them.
    private var hashes: Set<UInt64> = []
    /// The aliases of each survivor, including aliases inherited from earlier survivors.
    private var members: [[UInt8]: [[UInt8]]] = [:]
    /// The merge number of each open merge, keyed by alias.
    package private(set) var openMerges: [[UInt8]: Int64] = [:]

    /// Builds the table from the stored aliases.
    package init(_ stored: some Sequence<Alias> = []) {
        for alias in stored { (aliases[alias.id], openMerges[alias.id]) = (alias, alias.openMerge) }
        hashes = Set(aliases.keys.lazy.map { Digest(of: $0).low })
        for id in aliases.keys.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            members[survivor(of: id), default: []].append(id)
        }
    }

    package var count: Int { aliases.count }
    var all: some Sequence<Alias> { aliases.values }
    package var isEmpty: Bool { aliases.isEmpty }

    package subscript(id: [UInt8]) -> Alias? { aliases[id] }

    func mayContain(_ id: UnsafeRawBufferPointer) -> Bool { hashes.contains(Digest(of: id).low) }

    /// Follows the chain of merges from `id` to its current survivor. Returns `id` itself if it is not an alias.
    package func survivor(of id: [UInt8]) -> [UInt8] {
        guard id.withUnsafeBytes({ mayContain($0) }) else { return id }
        var current = id
        // The loop is bounded in case another program has written a cycle to the topic that stores the aliases.
        for _ in 0..<2 * Limits.idsPerCustomer {
            guard let next = aliases[current]?.into else { break }
            current = next
        }
        return current
    }

    package func aliases(of survivor: [UInt8]) -> [[UInt8]] { members[survivor] ?? [] }

    /// Returns true if merging one survivor into another stays within `identity.max_ids`.
    package func hasRoom(for id: [UInt8], in survivor: [UInt8], isExplicit: Bool, _ policy: IdentityPolicy?) -> Bool {
        guard let policy else { return false }
        let count = aliases(of: id).count + aliases(of: survivor).count + 2
        if count <= policy.maxIDs { return true }
        let at = UInt8(ascii: "@")
        guard policy.keepsRoomForAddresses, isExplicit || id.contains(at), count <= 2 * policy.maxIDs else {
            return false
        }
        let all = aliases(of: id) + aliases(of: survivor)
        return all.count { $0.contains(at) || aliases[$0]?.isExplicit == true } + 2 <= policy.maxIDs
    }

    /// Adds an alias. Neither `alias.id` nor `alias.into` may already be an alias.
    mutating func add(_ alias: Alias) {
        (aliases[alias.id], openMerges[alias.id]) = (alias, alias.openMerge)
        hashes.insert(Digest(of: alias.id).low)
        let moved = (members.removeValue(forKey: alias.id) ?? []) + [alias.id]
        members[alias.into, default: []] += moved
    }

    mutating func closeMerge(of id: [UInt8]) {
        aliases[id]?.openMerge = nil
        openMerges[id] = nil
    }

    /// Removes all aliases of a survivor, and returns them in byte order.
    mutating func removeAliases(of survivor: [UInt8]) -> [[UInt8]] {
        let removed = members.removeValue(forKey: survivor) ?? []
        for id in removed { (aliases[id], openMerges[id]) = (nil, nil) }
        return removed.sorted { $0.lexicographicallyPrecedes($1) }
    }
}
