// Prefaults the memory that the state will grow into, so that the engine does not stall on page faults.
import CMemory

/// A set of unused pages to prefault. Touching them does not change the state, so any thread may do it. Touching them
/// late, or never, is harmless.
///
/// A request is safe to send to another thread because it neither reads nor modifies the engine. It retains the engine
/// only to keep the pages mapped.
package struct PrefaultRequest: @unchecked Sendable {
    private let engine: Engine
    private let pages: [UnsafeRawBufferPointer]

    /// Determines how much memory is prefaulted ahead of its use. The amount is limited so that little memory sits
    /// idle.
    struct Policy {
        /// The memory in use is divided by this to get the amount to prefault, so that a small state stays small.
        var divisor: Int
        /// The maximum number of bytes to prefault for each large array.
        var maxBytes: Int

        /// Returns how many bytes to prefault beyond `used`, or 0 if that would be less than a huge page.
        func bytes(beyond used: Int) -> Int {
            let bytesAhead = min(used / divisor, maxBytes)
            return bytesAhead < HugePage.bytes ? 0 : bytesAhead
        }

        static let normal = Policy(divisor: 16, maxBytes: 16 << 20)
        /// The policy during a snapshot restore, when the state grows by gigabytes within seconds.
        static let restoring = Policy(divisor: 4, maxBytes: 64 << 20)
    }

    fileprivate init(_ engine: Engine, _ pages: [UnsafeRawBufferPointer]) {
        self.engine = engine
        self.pages = pages
    }

    /// Touches the pages. This blocks for 0.2 ms or more per huge page.
    package func touch() { for part in pages { rfmd_pages_touch(part.baseAddress, part.count) } }
}

extension Engine {
    /// Returns the pages to prefault next. Usually returns nil.
    package func takePrefaultRequest() -> PrefaultRequest? {
        let policy = restoring == nil ? PrefaultRequest.Policy.normal : .restoring
        var pages: [UnsafeRawBufferPointer] = []
        table.takePagesToPrefault(policy, into: &pages)
        store.takePagesToPrefault(policy, into: &pages)
        return pages.isEmpty ? nil : PrefaultRequest(self, pages)
    }
}
