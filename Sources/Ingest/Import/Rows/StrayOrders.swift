// Finds the last few orders of a file if they follow a pause that is unusual for the shop, as a test sale or a mistyped
// date does. Such stray orders count, but they do not show how recent the file is.

enum StrayOrders {
    private static let (maxCount, ordersBeforePause) = (5, 10)

    /// Returns the number of stray orders at the end of the sorted `times`. A pause of up to `maxPause` is ordinary.
    static func count(in times: some BidirectionalCollection<Int64>, maxPause: Int64) -> Int {
        let times = Array(times.suffix(maxCount + ordersBeforePause))
        // The stray orders must be fewer than the others.
        let first = times.indices.dropFirst(max(times.count - maxCount, times.count / 2 + 1)).first {
            let usualSpan = times[$0 - 1] - times[max(0, $0 - ordersBeforePause)]
            return times[$0] - times[$0 - 1] > max(maxPause, usualSpan)
        }
        return times.count - (first ?? times.count)
    }
}
