// The binary encoding of a backup's values. A type lists its fields once, and that list both writes and reads them.
import Model

protocol FieldCodable {
    /// The value that decoding fills in.
    static var blank: Self { get }
    mutating func code(_ coder: inout FieldCoder)
}

struct FieldCoder {
    /// Nil while decoding.
    var output: ByteBuffer?
    var input = ByteReader(UnsafeRawBufferPointer(start: nil, count: 0))
    var isCorrupt = false
    /// Whether everything has been decoded. The fields that a later release has added then keep their defaults.
    var isAtEnd: Bool { output == nil && input.remaining == 0 }

    mutating func code<Root, each Field: FieldCodable>(
        _ root: inout Root, _ fields: repeat WritableKeyPath<Root, each Field>
    ) {
        for field in repeat each fields { root[keyPath: field].code(&self) }
    }

    /// Encodes and returns `value`, or returns the next decoded value.
    mutating func coded<Value: FieldCodable>(_ value: Value = .blank) -> Value {
        var value = value
        value.code(&self)
        return value
    }
}

extension FieldCodable where Self: FixedWidthInteger & BitwiseCopyable {
    static var blank: Self { 0 }
    mutating func code(_ coder: inout FieldCoder) {
        if let output = coder.output { return output.append(self) }
        do { self = try coder.input.read() } catch { coder.isCorrupt = true }
    }
}

extension UInt8: FieldCodable {}
extension Int32: FieldCodable {}
extension UInt32: FieldCodable {}
extension Int: FieldCodable {}
extension Int64: FieldCodable {}
extension UInt64: FieldCodable {}

extension Bool: FieldCodable {
    static var blank: Self { false }
    mutating func code(_ coder: inout FieldCoder) { self = coder.coded(UInt8(self ? 1 : 0)) != 0 }
}

extension Digest: FieldCodable {
    static var blank: Self { .zero }
    mutating func code(_ coder: inout FieldCoder) { coder.code(&self, \.high, \.low) }
}

extension String: FieldCodable {
    static var blank: Self { "" }
    mutating func code(_ coder: inout FieldCoder) { self = String(decoding: coder.coded(Array(utf8)), as: UTF8.self) }
}

extension Optional: FieldCodable where Wrapped: FieldCodable {
    static var blank: Self { nil }
    mutating func code(_ coder: inout FieldCoder) {
        if coder.coded(UInt8(self == nil ? 0 : 1)) != 0 { self = .some(coder.coded(self ?? Wrapped.blank)) }
    }
}

extension Array: FieldCodable where Element: FieldCodable {
    static var blank: Self { [] }
    mutating func code(_ coder: inout FieldCoder) {
        let count = Int(coder.coded(UInt32(count)))
        // Keys and values of records are copied in one piece.
        if Element.self == UInt8.self {
            if let output = coder.output { return withUnsafeBytes { output.append(contentsOf: $0) } }
            if let bytes = try? coder.input.readBytes(count) {
                self += bytes.bindMemory(to: Element.self)
                return
            }
        }
        if coder.output != nil {
            self = map { coder.coded($0) }
            return
        }
        while self.count < count && !coder.isCorrupt { append(coder.coded()) }
    }
}

extension Dictionary: FieldCodable where Key == String, Value: FieldCodable {
    static var blank: Self { [:] }
    mutating func code(_ coder: inout FieldCoder) {
        for key in coder.coded(keys.sorted()) { self[key] = .some(coder.coded(self[key] ?? Value.blank)) }
    }
}
