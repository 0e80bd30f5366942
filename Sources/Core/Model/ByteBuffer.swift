// A growable, reusable byte buffer for writing rfmd's binary formats and JSON, and a bounds-checked reader for the
// binary formats.

/// A byte buffer that writes numbers in little-endian order. It is not thread-safe: it has one owner at a time and is
/// handed over as a whole. The functions that append one number or literal are `public`, because `package` functions
/// are not inlined into other modules (docs/development/decisions/0003).
public final class ByteBuffer {
    @usableFromInline var start: UnsafeMutableRawPointer
    @usableFromInline var used = 0
    @usableFromInline var capacity: Int

    public init(capacity: Int = 256) {
        self.capacity = max(capacity, 16)
        start = .allocate(byteCount: self.capacity, alignment: 16)
    }

    deinit { start.deallocate() }

    @inlinable public var base: UnsafeMutableRawPointer { start }

    @inlinable public var count: Int { used }

    public var bytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: base, count: count) }

    public var array: [UInt8] { [UInt8](bytes) }

    public func removeAll() { used = 0 }

    /// Discards everything after the first `count` bytes.
    public func truncate(to count: Int) {
        precondition(count >= 0 && count <= used)
        used = count
    }

    @inlinable @inline(__always)
    public func reserve(_ more: Int) {
        if count + more > capacity { grow(more) }
    }

    @inline(never)
    @usableFromInline func grow(_ more: Int) {
        let newCapacity = max(capacity * 2, count + more)
        let larger = UnsafeMutableRawPointer.allocate(byteCount: newCapacity, alignment: 16)
        larger.copyMemory(from: start, byteCount: count)
        start.deallocate()
        start = larger
        capacity = newCapacity
    }

    @inlinable @inline(__always)
    public func append<T: FixedWidthInteger & BitwiseCopyable>(_ value: T) {
        reserve(MemoryLayout<T>.size)
        start.storeBytes(of: value.littleEndian, toByteOffset: count, as: T.self)
        used += MemoryLayout<T>.size
    }

    @inlinable @inline(__always)
    public func append(_ value: Digest) {
        append(value.high)
        append(value.low)
    }

    @inlinable @inline(__always)
    public func append(contentsOf more: UnsafeRawBufferPointer) {
        guard let from = more.baseAddress, more.count > 0 else { return }
        reserve(more.count)
        (start + count).copyMemory(from: from, byteCount: more.count)
        used += more.count
    }

    @inlinable
    public func append(contentsOf more: [UInt8]) {
        more.withUnsafeBytes { append(contentsOf: $0) }
    }

    /// Appends a literal. Its bytes are compiled into the binary, so there is no need to count or validate them.
    @inlinable @inline(__always)
    public func append(contentsOf text: StaticString) {
        append(contentsOf: UnsafeRawBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    public func append(text: String) {
        var copy = text
        copy.withUTF8 { append(contentsOf: UnsafeRawBufferPointer($0)) }
    }

    /// Appends a copy of a range of this buffer.
    @inlinable
    public func appendCopy(_ range: Range<Int>) {
        precondition(range.lowerBound >= 0 && range.upperBound <= count)
        let to = extend(range.count)
        to.copyMemory(from: start + range.lowerBound, byteCount: range.count)
    }

    /// Adds `more` bytes at the end and returns their address. The caller must fill them.
    @inlinable @inline(__always)
    public func extend(_ more: Int) -> UnsafeMutableRawPointer {
        precondition(more >= 0)
        reserve(more)
        used += more
        return start + (used - more)
    }

    /// Appends a number in decimal, padded with leading zeros to at least `digits` digits.
    @inlinable @inline(__always)
    public func appendDecimal(_ value: Int64, digits: Int = 1) {
        // Most numbers have a single digit.
        if value >= 0 && value < 10 && digits == 1 { return append(0x30 + UInt8(truncatingIfNeeded: value)) }
        appendMultipleDigits(value, digits)
    }

    @usableFromInline func appendMultipleDigits(_ value: Int64, _ digits: Int) {
        if value < 0 { append(UInt8(0x2D)) }
        let count = max(digits, ByteBuffer.digits(value.magnitude))
        ByteBuffer.write(value.magnitude, digits: count, to: extend(count))
    }

    /// Appends `value` × 10^-`places` with exactly `places` decimal places, such as `123.45`, `-0.05` or `7`.
    public func appendDecimal(_ value: Int64, places: Int) {
        if places == 0 { return appendDecimal(value) }
        if value < 0 { append(UInt8(0x2D)) }
        var unit: UInt64 = 1
        for _ in 0..<places { unit *= 10 }
        let (whole, fraction) = value.magnitude.quotientAndRemainder(dividingBy: unit)
        let count = ByteBuffer.digits(whole)
        let to = extend(count + 1 + places)
        ByteBuffer.write(whole, digits: count, to: to)
        to.storeBytes(of: 0x2E, toByteOffset: count, as: UInt8.self)
        ByteBuffer.write(fraction, digits: places, to: to + count + 1)
    }

    private static func digits(_ value: UInt64) -> Int {
        var (rest, count) = (value, 1)
        while rest >= 10_000 { (rest, count) = (rest / 10_000, count + 4) }
        return rest >= 1_000 ? count + 3 : rest >= 100 ? count + 2 : rest >= 10 ? count + 1 : count
    }

    /// Writes the last `digits` digits of a number, two at a time.
    static func write(_ value: UInt64, digits: Int, to: UnsafeMutableRawPointer) {
        var (rest, at) = (value, digits)
        while at >= 2 {
            at -= 2
            let (left, pair) = rest.quotientAndRemainder(dividingBy: 100)
            (to + at).copyMemory(from: pairs.utf8Start + 2 * Int(pair), byteCount: 2)
            rest = left
        }
        if at == 1 { to.storeBytes(of: 0x30 + UInt8(rest % 10), as: UInt8.self) }
    }

    /// The digit pairs "00" to "99".
    private static let pairs: StaticString = """
        00010203040506070809101112131415161718192021222324252627282930313233343536373839\
        40414243444546474849505152535455565758596061626364656667686970717273747576777879\
        8081828384858687888990919293949596979899
        """

    /// Appends a byte as two lower-case hexadecimal digits.
    public func appendHexadecimal(_ byte: UInt8) {
        for digit in [byte >> 4, byte & 15] { append(digit < 10 ? 0x30 + digit : 0x57 + digit) }
    }

    /// Appends a 4-byte length prefix, followed by the bytes.
    public func appendLengthPrefixed(_ more: UnsafeRawBufferPointer) {
        append(UInt32(more.count))
        append(contentsOf: more)
    }

    public func appendLengthPrefixed(_ text: String) {
        var copy = text
        copy.withUTF8 { appendLengthPrefixed(UnsafeRawBufferPointer($0)) }
    }

    /// Returns what `write` appends to an empty buffer, as a string.
    public static func text(_ write: (ByteBuffer) -> Void) -> String {
        let buffer = ByteBuffer(capacity: 128)
        write(buffer)
        return withExtendedLifetime(buffer) { String(decoding: buffer.bytes, as: UTF8.self) }
    }

    /// Lets `fill` write up to `limit` bytes at the end. `fill` returns the number of bytes written, and so does this
    /// function. A negative number signals an error, and nothing is appended.
    public func appendBytes(atMost limit: Int, fill: (UnsafeMutableRawPointer) -> Int) -> Int {
        reserve(limit)
        let filled = fill(base + count)
        precondition(filled <= limit)
        used += max(0, filled)
        return filled
    }

    /// Overwrites a number that was written earlier.
    public func replace<T: FixedWidthInteger & BitwiseCopyable>(at offset: Int, with value: T) {
        precondition(offset >= 0 && offset + MemoryLayout<T>.size <= count)
        start.storeBytes(of: value.littleEndian, toByteOffset: offset, as: T.self)
    }
}

/// Reads the bytes that a `ByteBuffer` wrote. The data may be corrupt, so every read is bounds-checked.
public struct ByteReader {
    /// The error for a value that is truncated or out of range.
    public struct CorruptDataError: Error {
        public var offset: Int

        @inlinable public init(offset: Int) { self.offset = offset }
    }

    public let bytes: UnsafeRawBufferPointer
    @usableFromInline var at = 0

    public init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    @inlinable public var offset: Int { at }

    @inlinable public var remaining: Int { bytes.count - at }

    @inlinable @inline(__always)
    public mutating func read<T: FixedWidthInteger & BitwiseCopyable>(_ type: T.Type = T.self) throws(CorruptDataError)
        -> T
    {
        guard remaining >= MemoryLayout<T>.size else { throw CorruptDataError(offset: offset) }
        let value = bytes.loadUnaligned(fromByteOffset: offset, as: T.self)
        at += MemoryLayout<T>.size
        return T(littleEndian: value)
    }

    public mutating func readDigest() throws(CorruptDataError) -> Digest {
        Digest(high: try read(), low: try read())
    }

    @inlinable @inline(__always)
    public mutating func readBytes(_ length: Int) throws(CorruptDataError) -> UnsafeRawBufferPointer {
        guard length >= 0, remaining >= length else { throw CorruptDataError(offset: offset) }
        defer { at += length }
        return UnsafeRawBufferPointer(rebasing: bytes[offset..<offset + length])
    }

    public mutating func readLengthPrefixed() throws(CorruptDataError) -> UnsafeRawBufferPointer {
        try readBytes(Int(try read(UInt32.self)))
    }

    public mutating func readString() throws(CorruptDataError) -> String {
        let start = offset
        guard let text = String(validating: try readLengthPrefixed(), as: UTF8.self) else {
            throw CorruptDataError(offset: start)
        }
        return text
    }
}
