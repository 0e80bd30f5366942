// A slow, simple JSON validator (RFC 8259). It is the reference for what the real parser must accept and reject.

struct StrictJSON {
    private let bytes: UnsafeRawBufferPointer
    private let maxDepth: Int
    private var cursor = 0

    /// Returns true if `bytes` is a single JSON object in valid UTF-8, with values nested at most `depth` levels deep.
    static func isObject(_ bytes: UnsafeRawBufferPointer, depth: Int) -> Bool {
        guard String(validating: bytes, as: UTF8.self) != nil else { return false }
        var reader = StrictJSON(bytes, depth)
        reader.skipWhitespace()
        guard reader.peek == 0x7B, reader.value(depth: 1) else { return false }
        reader.skipWhitespace()
        return reader.cursor == bytes.count
    }

    private init(_ bytes: UnsafeRawBufferPointer, _ maxDepth: Int) {
        self.bytes = bytes
        self.maxDepth = maxDepth
    }

    private var peek: UInt8? { cursor < bytes.count ? bytes[cursor] : nil }

    private mutating func take(_ byte: UInt8) -> Bool {
        guard peek == byte else { return false }
        cursor += 1
        return true
    }

    private mutating func take(_ word: StaticString) -> Bool {
        let length = word.utf8CodeUnitCount
        guard bytes.count - cursor >= length,
            bytes[cursor..<cursor + length].elementsEqual(
                UnsafeBufferPointer(start: word.utf8Start, count: length))
        else { return false }
        cursor += length
        return true
    }

    private mutating func skipWhitespace() {
        while let byte = peek, [0x20, 0x09, 0x0A, 0x0D].contains(byte) { cursor += 1 }
    }

    /// Parses one value. `depth` is the value's nesting level, starting at 1.
    private mutating func value(depth: Int) -> Bool {
        switch peek {
        case 0x7B:
            return collection(close: 0x7D, depth: depth) { reader in
                reader.skipWhitespace()
                guard reader.string() else { return false }
                reader.skipWhitespace()
                return reader.take(0x3A)
            }
        case 0x5B: return collection(close: 0x5D, depth: depth) { _ in true }
        case 0x22: return string()
        case 0x74: return take("true")
        case 0x66: return take("false")
        case 0x6E: return take("null")
        default: return number()
        }
    }

    private mutating func collection(close: UInt8, depth: Int, readKey: (inout StrictJSON) -> Bool) -> Bool {
        cursor += 1
        skipWhitespace()
        if take(close) { return true }
        if depth >= maxDepth { return false }
        while true {
            guard readKey(&self) else { return false }
            skipWhitespace()
            guard value(depth: depth + 1) else { return false }
            skipWhitespace()
            if take(close) { return true }
            guard take(0x2C) else { return false }
        }
    }

    private mutating func string() -> Bool {
        guard take(0x22) else { return false }
        while let byte = peek {
            cursor += 1
            switch byte {
            case 0x22: return true
            case 0..<0x20: return false
            case 0x5C: guard escape() else { return false }
            default: break
            }
        }
        return false
    }

    /// Parses an escape sequence. It rejects an unpaired surrogate, because a string must be valid Unicode.
    private mutating func escape() -> Bool {
        guard let byte = peek else { return false }
        cursor += 1
        guard byte == 0x75 else { return [0x22, 0x5C, 0x2F, 0x62, 0x66, 0x6E, 0x72, 0x74].contains(byte) }
        guard let first = hexadecimal() else { return false }
        switch first {
        case 0xDC00...0xDFFF: return false
        case 0xD800...0xDBFF:
            guard take(0x5C), take(0x75), let second = hexadecimal() else { return false }
            return (0xDC00...0xDFFF).contains(second)
        default: return true
        }
    }

    private mutating func hexadecimal() -> Int? {
        guard bytes.count - cursor >= 4 else { return nil }
        defer { cursor += 4 }
        var value = 0
        for byte in bytes[cursor..<cursor + 4] {
            guard let digit = Character(UnicodeScalar(byte)).hexDigitValue else { return nil }
            value = value * 16 + digit
        }
        return value
    }

    private mutating func digits() -> Int {
        let start = cursor
        while let byte = peek, byte >= 0x30, byte <= 0x39 { cursor += 1 }
        return cursor - start
    }

    private mutating func number() -> Bool {
        _ = take(0x2D)
        let start = cursor
        let whole = digits()
        guard whole > 0, whole == 1 || bytes[start] != 0x30 else { return false }
        if take(0x2E), digits() == 0 { return false }
        if take(0x65) || take(0x45) {
            if !take(0x2B) { _ = take(0x2D) }
            return digits() > 0
        }
        return true
    }
}
