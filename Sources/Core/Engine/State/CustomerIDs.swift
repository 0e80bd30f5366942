// Looks up a customer's id by ordinal, which is the index of their row in the customer table.
import CXXHash
import Model

/// The ids of a `CustomerTable`. An id of up to 16 bytes is stored in the row. Longer ids are stored back to back in
/// separate segments.
struct CustomerIDs {
    static let longIDShift = 21

    let rows: SegmentedArray<CustomerRow>
    let longIDs: SegmentedArray<UInt8>
    let seed: UInt64

    @inline(__always)
    func withID<Result>(_ ordinal: Int, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        let row = rows.pointer(ordinal)
        let length = Int(row.pointee.idLength)
        // `id0` and `id1` are the first fields of the row.
        if length <= 16 { return body(UnsafeRawBufferPointer(start: row, count: length)) }
        return body(UnsafeRawBufferPointer(start: longIDs.pointer(Int(row.pointee.id0)), count: length))
    }

    @inline(__always)
    func hash(_ id: UnsafeRawBufferPointer) -> UInt64 { rfmd_hash64(id.baseAddress, id.count, seed) }

    func hash(of ordinal: Int) -> UInt64 { withID(ordinal) { hash($0) } }

    func areSame(_ one: Int, _ other: Int) -> Bool {
        withID(one) { id in withID(other) { id.hasSameBytes(as: $0) } }
    }

    /// Returns a view that another thread can read while the table grows. Release it with `endView`.
    func view() -> CustomerIDs { CustomerIDs(rows: rows.view(), longIDs: longIDs.view(), seed: seed) }

    func endView() {
        rows.endView()
        longIDs.endView()
    }
}
