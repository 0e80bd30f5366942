// Bounds the number of bytes to which the archives and workbooks of one import unpack.

package final class UnpackLimit {
    private let maxBytes: Int
    private var total = 0

    package init(_ maxBytes: Int? = nil) { self.maxBytes = maxBytes ?? .max }

    /// Counts the bytes of one compressed file, archive entry or sheet. They count once, however often they are read.
    package final class Meter {
        private let limit: UnpackLimit
        private let fileName: String
        private var counted = 0

        init(_ limit: UnpackLimit, _ fileName: String) { (self.limit, self.fileName) = (limit, fileName) }

        /// The largest size that `reach` accepts.
        var maxSize: Int { limit.maxBytes - limit.total + counted }

        /// Records that the content has at least `size` bytes.
        func reach(_ size: Int) throws(Refusal) {
            guard size > counted else { return }
            guard size <= maxSize else {
                let bytes = limit.maxBytes
                let amount = bytes % (1 << 20) == 0 ? "\(bytes >> 20) MiB" : "\(bytes) bytes"
                throw Refusal(
                    FileProblem(.size, fileName),
                    "\(fileName) is too large when unpacked: the files of one import may have \(amount) in all. "
                        + "Export a shorter period, or import fewer files at a time")
            }
            limit.total += size - counted
            counted = size
        }
    }
}
