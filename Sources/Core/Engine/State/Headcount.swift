// How many customers stand on each rung, and how many have a deadline: carried on with every decision, so that nobody has to go through them.
import Model
import Rules

/// No part of the state: it follows from the rows.
struct Headcount {
    private static let rungsPerLadder = Int(UInt8.max) + 1
    /// Of those whom the version in force has decided. What stands for no rung of it has a place too, which nobody reads.
    private let rungs = UnsafeMutableBufferPointer<Int>.allocate(capacity: Limits.ladders * rungsPerLadder)
    private(set) var deadlines = 0

    init() { rungs.initialize(repeating: 0) }

    func deallocate() { rungs.deallocate() }

    @inline(__always)
    private(set) subscript(ladder: Int, rung: UInt8) -> Int {
        get { rungs[ladder &* Headcount.rungsPerLadder &+ Int(rung)] }
        nonmutating set { rungs[ladder &* Headcount.rungsPerLadder &+ Int(rung)] = newValue }
    }

    /// With a new version, whose rungs have other numbers.
    func forgetRungs() { rungs.update(repeating: 0) }

    func addRungs(of row: UnsafeMutablePointer<CustomerRow>) {
        for ladder in 0..<Limits.ladders { self[ladder, row.pointee.rung(ladder)] &+= 1 }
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
    /// Customers about whom something may change by time alone.
    package var pendingDeadlines: Int { headcount.deadlines }

    /// By the names of the rungs. nil if there is no such ladder, and while a new version has not reached everybody.
    package func customers(on ladder: String) -> [String: Int]? {
        guard sweep == nil, let place = rules.ladders.firstIndex(where: { $0.source.name == ladder }) else {
            return nil
        }
        let rungs = rules.ladders[place].source.rungs.enumerated()
        return Dictionary(rungs.map { ($1.name, headcount[place, UInt8($0)]) }, uniquingKeysWith: +)
    }
}
