// Removes contacts (personal data such as email addresses and phone numbers) from a receiver's response. A receiver may
// quote a contact with different capitalisation, escaping or formatting, so the mask hides every word that could be
// part of one.
import Webhooks

package struct ContactMask {
    /// The lowercased alphanumeric runs in the contacts.
    private var parts: Set<String> = []
    private var hasNonASCII = false
    private var hasPhoneNumber = false

    init(_ contacts: [Secret]) {
        for text in contacts.map({ $0.revealed() }) {
            parts.formUnion(ContactMask.parts(of: text))
            if text.utf8.contains(where: { $0 >= 0x80 }) { hasNonASCII = true }
            if !text.contains("@") && text.contains(where: \.isNumber) { hasPhoneNumber = true }
        }
    }

    private static func parts(of text: String) -> [String] {
        text.lowercased().split { !$0.isLetter && !$0.isNumber }.map(String.init)
    }

    /// Replaces each word that could be part of a contact with three asterisks. A leading HTTP status is preserved.
    func applied(to text: String) -> String {
        let status = text.prefixMatch(of: /HTTP \d{3}:?/)?.output ?? ""
        var (masked, word) = (String(status), "")
        for scalar in text.unicodeScalars.dropFirst(status.unicodeScalars.count) {
            guard scalar.properties.isWhitespace || "\",()[]{}<>".unicodeScalars.contains(scalar) else {
                word.unicodeScalars.append(scalar)
                continue
            }
            masked += (hides(word) ? "***" : word) + String(scalar)
            word = ""
        }
        return masked + (hides(word) ? "***" : word)
    }

    private func hides(_ word: String) -> Bool {
        // These characters mark an email address, or start a URL, JSON or HTML escape sequence.
        word.utf8.contains { "@%\\&".utf8.contains($0) || hasNonASCII && $0 >= 0x80 }
            || hasPhoneNumber && word.contains(where: \.isNumber)
            || ContactMask.parts(of: word).contains(where: parts.contains)
    }
}
