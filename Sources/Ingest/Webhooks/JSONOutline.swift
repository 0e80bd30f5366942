// Finds the parts of a JSON text by its brackets, commas and quotes alone. A parser would reject a whole batch because
// of one value, such as Python's `NaN` or half of an emoji.

struct JSONOutline {
    /// The text, without the white space around it.
    let bytes: ArraySlice<UInt8>

    init(_ text: ArraySlice<UInt8>) {
        var trimmed = text.drop { $0 <= UInt8(ascii: " ") }
        while let last = trimmed.last, last <= UInt8(ascii: " ") { trimmed.removeLast() }
        bytes = trimmed
    }

    var isObject: Bool { bytes.first == UInt8(ascii: "{") && bytes.last == UInt8(ascii: "}") }
    private var isArray: Bool { bytes.first == UInt8(ascii: "[") && bytes.last == UInt8(ascii: "]") }

    /// Returns the value of the first member with this name, if the text is a complete object.
    func member(_ name: String) -> JSONOutline? {
        guard isObject else { return nil }
        let quoted = Array("\"\(name)\"".utf8)
        var value: JSONOutline?
        let isComplete = forEachPart { part in
            guard value == nil, part.bytes.starts(with: quoted) else { return }
            let rest = JSONOutline(part.bytes.dropFirst(quoted.count)).bytes
            if rest.first == UInt8(ascii: ":") { value = JSONOutline(rest.dropFirst()) }
        }
        return isComplete ? value : nil
    }

    /// Returns the first `count` elements, if the text is a complete array.
    func elements(atMost count: Int) -> [JSONOutline]? {
        guard isArray else { return nil }
        var found: [JSONOutline] = []
        let isComplete = forEachPart { part in
            if found.count < count && !part.bytes.isEmpty { found.append(part) }
        }
        return isComplete ? found : nil
    }

    /// Visits what the commas separate inside the outer brackets. Returns whether all brackets and quotes pair up.
    private func forEachPart(_ visit: (JSONOutline) -> Void) -> Bool {
        let end = bytes.endIndex - 1
        var (start, index) = (bytes.startIndex + 1, bytes.startIndex + 1)
        var (depth, isInString) = (0, false)
        while index < end && depth >= 0 {
            switch bytes[index] {
            case UInt8(ascii: "\""): isInString.toggle()
            case UInt8(ascii: "\\") where isInString: index += 1
            case _ where isInString: break
            case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
            case UInt8(ascii: "}"), UInt8(ascii: "]"): depth -= 1
            case UInt8(ascii: ",") where depth == 0:
                visit(JSONOutline(bytes[start..<index]))
                start = index + 1
            default: break
            }
            index += 1
        }
        visit(JSONOutline(bytes[start..<end]))
        return depth == 0 && !isInString
    }
}
