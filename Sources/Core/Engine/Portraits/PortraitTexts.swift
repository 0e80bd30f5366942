// A reference-counted pool for the strings in customer portraits, such as attribute values and product categories. A
// portrait's items refer to a string by a numeric code. A shared string is stored only once, and every string is freed
// when no item refers to it. The codes are not part of the state: a snapshot holds the strings themselves, and no
// decision depends on a code.
import Model

struct PortraitTexts {
    private struct Key: Hashable {
        let bytes: UnsafeRawBufferPointer

        static func == (one: Key, other: Key) -> Bool { one.bytes.hasSameBytes(as: other.bytes) }
        func hash(into hasher: inout Hasher) { hasher.combine(bytes: bytes) }
    }

    private var slots = UnsafeMutableBufferPointer<PortraitText>(start: nil, count: 0)
    private var usedSlots = 0
    private var freeCodes: [UInt32] = []
    private var sharedCodes: [Key: UInt32] = [:]
    /// The size of the texts according to `StateSize`.
    private(set) var size = 0

    /// All texts, indexed by code. The buffer is valid until a text is added.
    var all: UnsafeBufferPointer<PortraitText> { UnsafeBufferPointer(slots) }

    subscript(code: UInt32) -> UnsafeRawBufferPointer { slots[Int(code)].bytes }

    /// Increments a text's reference count and returns its code.
    mutating func retain(_ text: UnsafeRawBufferPointer, isShared: Bool) -> UInt32 {
        if isShared, let code = sharedCodes[Key(bytes: text)] {
            slots[Int(code)].references += 1
            return code
        }
        let copy = UnsafeMutableRawBufferPointer.allocate(byteCount: text.count, alignment: 1)
        copy.copyMemory(from: text)
        let code = freeCodes.popLast() ?? addSlot()
        slots[Int(code)] = PortraitText(
            start: UnsafeRawPointer(copy.baseAddress), references: 1, length: UInt8(text.count), isShared: isShared)
        if isShared { sharedCodes[Key(bytes: UnsafeRawBufferPointer(copy))] = code }
        size += StateSize.text(length: text.count, isShared: isShared)
        return code
    }

    mutating func release(_ code: UInt32) {
        slots[Int(code)].references -= 1
        let text = slots[Int(code)]
        if text.references > 0 { return }
        if text.isShared { sharedCodes[Key(bytes: text.bytes)] = nil }
        size -= StateSize.text(length: Int(text.length), isShared: text.isShared)
        text.start?.deallocate()
        slots[Int(code)].start = nil
        freeCodes.append(code)
    }

    private mutating func addSlot() -> UInt32 {
        if usedSlots == slots.count {
            let larger = UnsafeMutableBufferPointer<PortraitText>.allocate(capacity: max(16, 2 * usedSlots))
            _ = larger.initialize(fromContentsOf: slots)
            slots.deallocate()
            slots = larger
        }
        usedSlots += 1
        return UInt32(usedSlots - 1)
    }

    func deallocate() {
        for text in slots[..<usedSlots] { text.start?.deallocate() }
        slots.deallocate()
    }
}
