// Suggests the intended name for a misspelt one.

package enum Spelling {
    /// Returns the closest candidate within two edits of `text`. Fewer edits are allowed for a short name. If no
    /// candidate is that close, returns the shortest one that starts with `text`, provided that `text` has at least
    /// four characters. Otherwise returns nil.
    package static func nearest(_ text: String, among candidates: [String]) -> String? {
        let near = candidates.map { ($0, distance(text, $0)) }.filter { $0.1 <= min(2, text.count / 2) }
        if let nearest = near.min(by: { $0.1 < $1.1 }) { return nearest.0 }
        // For example, suggest `customer_id` for `customer`.
        return text.count < 4 ? nil : candidates.filter { $0.hasPrefix(text) }.min { $0.count < $1.count }
    }

    /// Returns ` (did you mean 'that'?)` for the end of a message, or an empty string if no candidate is close.
    package static func hint(_ text: String, among candidates: [String]) -> String {
        nearest(text, among: candidates).map { " (did you mean '\($0)'?)" } ?? ""
    }

    /// Returns the edit distance, which counts insertions, deletions, substitutions and swaps of adjacent characters.
    private static func distance(_ a: String, _ b: String) -> Int {
        let (left, right) = (Array(a), Array(b))
        var before: [Int] = []
        var row = Array(0...right.count)
        for i in left.indices {
            var next = [i + 1]
            for j in right.indices {
                var cost = min(row[j] + (left[i] == right[j] ? 0 : 1), row[j + 1] + 1, next[j] + 1)
                if i > 0, j > 0, left[i] == right[j - 1], left[i - 1] == right[j] {
                    cost = min(cost, before[j - 1] + 1)
                }
                next.append(cost)
            }
            (before, row) = (row, next)
        }
        return row[right.count]
    }
}
