// Formats a count with the singular or plural form of a noun, for messages.

extension BinaryInteger {
    /// Returns text such as "1 order" or "2 orders". Pass `plural` if it is not simply `singular` plus "s".
    package func counted(_ singular: String, _ plural: String? = nil) -> String {
        if self == 1 { return "1 \(singular)" }
        let words: String = plural ?? "\(singular)s"
        return "\(self) \(words)"
    }
}
