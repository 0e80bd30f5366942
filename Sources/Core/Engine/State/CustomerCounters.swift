// Counts the customers in each segment, and the customers who have a timer set. A segmentation is called a ladder, and
// its segments are called rungs. The counts are updated whenever the rules are evaluated, so reading them does not
// require a scan.
import Model
import Rules

/// The counts are derived from the rows and are not part of the state.
struct CustomerCounters {
    private static let rungsPerLadder = Int(UInt8.max) + 1
    /// Customer counts by ladder and rung. They include only customers who have been evaluated under the current rules
    /// version. Rung numbers that this version does not use also have counters, but those are never read.
    private let rungs = UnsafeMutableBufferPointer<Int>.allocate(capacity: Limits.ladders * rungsPerLadder)
    private(set) var deadlines = 0

    init() { rungs.initialize(repeating: 0) }

    func deallocate() { rungs.deallocate() }

    @inline(__always)
    private(set) subscript(ladder: Int, rung: UInt8) -> Int {
        get { rungs[ladder &* CustomerCounters.rungsPerLadder &+ Int(rung)] }
        nonmutating set { rungs[ladder &* CustomerCounters.rungsPerLadder &+ Int(rung)] = newValue }
    }

    /// Resets the counts for a new rules version, which numbers its rungs differently.
    func resetRungs() { rungs.update(repeating: 0) }

    func addRungs(of row: UnsafeMutablePointer<CustomerRow>) {
        for ladder in 0..<Limits.ladders { self[ladder, row.pointee.rung(ladder)] &+= 1 }
    }

    func removeRungs(of row: UnsafeMutablePointer<CustomerRow>) {
        for ladder in 0..<Limits.ladders { self[ladder, row.pointee.rung(ladder)] &-= 1 }
    }

    @inline(__always)
    func move(on ladder: Int, from: UInt8, to: UInt8) {
        self[ladder, from] &-= 1
        self[ladder, to] &+= 1
    }

    @inline(__always)
    mutating func moveDeadline(from: Int64, to: Int64) {
        deadlines &+= (from == CustomerRow.never ? 1 : 0) &- (to == CustomerRow.never ? 1 : 0)
    }
}

extension Engine {
    /// The number of customers whose rungs or warnings may change without an event.
    package var pendingDeadlines: Int { customerCounters.deadlines }

    /// Returns the number of customers by rung name. Returns nil if there is no such ladder, or while customers are
    /// still being re-evaluated under a new rules version.
    package func customers(on ladder: String) -> [String: Int]? {
        guard sweep == nil, let index = rules.ladders.firstIndex(where: { $0.source.name == ladder }) else {
            return nil
        }
        let rungs = rules.ladders[index].source.rungs.enumerated()
        return Dictionary(rungs.map { ($1.name, customerCounters[index, UInt8($0)]) }, uniquingKeysWith: +)
    }
}
