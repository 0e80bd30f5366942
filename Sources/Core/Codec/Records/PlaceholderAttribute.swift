// Recognises the values that forms and shops store for a missing or erased attribute (docs/rules/portraits.md).
import Model

extension PortraitValue {
    /// `date` is in the stored form, YYYYMMDD.
    package static func isPlaceholder(date: Int64) -> Bool { date == 1900_01_01 || date == 1970_01_01 }

    /// `text` is the trimmed value of a text or contact attribute.
    package static func isPlaceholder(_ text: UnsafeRawBufferPointer, of attribute: PortraitSchema.Attribute) -> Bool {
        let isContact = attribute.type == .contact
        // WordPress overwrites names and cities with `[deleted]`, in the language of the site.
        if text.first == UInt8(ascii: "[") && text.last == UInt8(ascii: "]") {
            return isContact || attribute.name == "city" || text.elementsEqual("[deleted]".utf8)
        }
        guard isContact else { return false }
        // Nan and Nil are given names.
        if text.isPlaceholderCustomer { return !text.elementsEqual("Nan".utf8) && !text.elementsEqual("Nil".utf8) }
        if text.allSatisfy({ "0 +-()./".utf8.contains($0) }) { return true }
        // Marketplaces mask contacts, as in 138****1111. A masked name still helps to recognise the customer.
        return zip(text, text.dropFirst()).contains { $0 == 0x2A && $1 == 0x2A } && attribute.name != "name"
    }
}
