// Puts a count before a noun in the right number, for messages.

extension BinaryInteger {
    /// Returns text such as "1 order" or "2 orders". Give `plural` if it is not `singular` with an s.
    package func counted(_ singular: String, _ plural: String? = nil) -> String {
        if self == 1 { return "1 \(singular)" }
        let words: String = plural ?? "\(singular)s"
        return "\(self) \(words)"
    }
}
