// Finds out whether a directly read record marks its customer id as anonymous (docs/people/identity.md).
import CSimdJSON
import Model

struct AnonymousMark {
    /// The pointers of the customer id that hold anonymous ids.
    private let ids: RecordDecoder.SlotRange
    private let flags: RecordDecoder.SlotRange
    private let isAlwaysSet: Bool

    /// Returns nil if the mapping marks nothing. `slots` adds pointers to the decoder's plan.
    init?(_ mapping: Mapping, slots: (Mapping.Source?) -> RecordDecoder.SlotRange) {
        if mapping.anonymous == .pointers([]) { return nil }
        let own: [String] = if case .pointers(let list)? = mapping.fields[.customerID] { list } else { [] }
        let marks: [String] = if case .pointers(let list) = mapping.anonymous { list } else { [] }
        ids = slots(.pointers(marks.filter(own.contains)))
        flags = slots(.pointers(marks.filter { !own.contains($0) }))
        isAlwaysSet = if case .constant(let text) = mapping.anonymous { text.isTrueFlag } else { false }
    }

    @inline(never)
    func isSet(in decoder: RecordDecoder) -> Bool {
        // Equal pointers share a slot, so the address shows where the id was read.
        if let id = decoder.first(ids), RecordDecoder.text(id).baseAddress == decoder.event.pointee.customer.baseAddress
        {
            return true
        }
        guard let flag = decoder.first(flags), flag.type != CSJ_CONTAINER.rawValue else { return isAlwaysSet }
        return RecordDecoder.text(flag).isTrueFlag
    }
}

extension RecordDecoder {
    /// True if the customer id of the event that has just been decoded is anonymous.
    @inline(__always)
    package var isAnonymous: Bool { anonymousMark?.isSet(in: self) ?? false }
}

extension UnsafeRawBufferPointer {
    fileprivate var isTrueFlag: Bool { PortraitValue.integer(PortraitValue.trimmed(self), as: .flag) == 1 }
}

extension String {
    /// True for the words that set a flag attribute, such as `true`, `yes` and `1`.
    package var isTrueFlag: Bool { Array(utf8).withUnsafeBytes(\.isTrueFlag) }
}
