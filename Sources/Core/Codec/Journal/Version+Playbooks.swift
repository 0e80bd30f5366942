// Encodes the playbook section of a rules version, the stored form of the configured rules. The section holds the
// playbooks (automated campaigns) and the contact policy, which limits how customers are contacted.
// docs/development/formats/version.md describes the format. `Ruleset` checks the values.
import Model
import Rules

extension Version {
    func appendPlaybooks(to buffer: ByteBuffer) {
        buffer.appendIntegers(contact.cap.map { [Int64($0.times), $0.period] } ?? [])
        buffer.appendIntegers(contact.quiet.map { [Int64($0.start), Int64($0.end)] } ?? [])
        buffer.appendOptional(contact.consent)
        for flag in [contact.requiresConsent, contact.readsFeedback] { buffer.append(UInt8(flag ? 1 : 0)) }
        buffer.append(UInt32(playbooks.count))
        for playbook in playbooks { playbook.append(to: buffer) }
        guard playbooks.contains(where: { $0.onOrder != nil || !$0.destinations.isEmpty }) else { return }
        for playbook in playbooks { buffer.appendOptional(playbook.onOrder?.rawValue) }
        for destination in playbooks.flatMap(\.destinations) { buffer.appendOptional(destination) }
    }

    mutating func readPlaybooks(_ reader: inout ByteReader) throws(ByteReader.CorruptDataError) {
        let (cap, quiet) = (try reader.readIntegers(), try reader.readIntegers())
        contact.cap = cap.count == 2 ? .init(times: Int(cap[0]), period: cap[1]) : nil
        contact.quiet = quiet.count == 2 ? .init(start: Int(quiet[0]), end: Int(quiet[1])) : nil
        contact.consent = try reader.readStrings().first
        contact.requiresConsent = try reader.read(UInt8.self) == 1
        contact.readsFeedback = try reader.read(UInt8.self) == 1
        for _ in 0..<(try reader.read(UInt32.self)) { playbooks.append(try PlaybookSource(&reader)) }
        if reader.remaining == 0 { return }
        for index in playbooks.indices {
            playbooks[index].onOrder = try reader.readStrings().first.flatMap(OrderReaction.init)
        }
        if reader.remaining == 0 { return }
        for index in playbooks.indices {
            for _ in playbooks[index].arms { playbooks[index].destinations.append(try reader.readStrings().first) }
        }
    }
}

extension ByteBuffer {
    fileprivate func appendOptional(_ text: String?) { appendStrings(text.map { [$0] } ?? []) }
}

extension PlaybookSource {
    fileprivate func append(to buffer: ByteBuffer) {
        buffer.appendLengthPrefixed(name)
        switch trigger {
        case .warning(let name): buffer.appendStrings(["warning", name])
        case .tag(let name): buffer.appendStrings(["tag", name])
        case .once(let time): buffer.appendStrings(["once", String(time)])
        case .ladder(let name, let from, let to):
            for texts in [["ladder", name], from, to] { buffer.appendStrings(texts) }
        }
        for number in [wait, again, expires, window, Int64(holdout)] { buffer.append(number) }
        buffer.appendLengthPrefixed(salt)
        for text in [condition, favourite, consent] { buffer.appendOptional(text) }
        buffer.append(UInt32(arms.count))
        for arm in arms {
            buffer.appendLengthPrefixed(arm.name)
            buffer.append(Int64(arm.weight))
            buffer.appendStrings(arm.parameters.sorted { $0.key < $1.key }.flatMap { [$0.key, $0.value] })
        }
    }

    fileprivate init(_ reader: inout ByteReader) throws(ByteReader.CorruptDataError) {
        let (name, words) = (try reader.readString(), try reader.readStrings())
        guard words.count == 2 else { throw .init(offset: reader.offset) }
        let trigger: Trigger =
            switch words[0] {
            case "warning": .warning(words[1])
            case "tag": .tag(words[1])
            case "once": .once(Int64(words[1]) ?? .min)
            default: .ladder(words[1], from: try reader.readStrings(), to: try reader.readStrings())
            }
        self.init(name: name, trigger: trigger)
        (wait, again, expires, window) = (try reader.read(), try reader.read(), try reader.read(), try reader.read())
        (holdout, salt) = (Int(try reader.read(Int64.self)), try reader.readString())
        condition = try reader.readStrings().first
        (favourite, consent) = (try reader.readStrings().first, try reader.readStrings().first)
        arms = []
        for _ in 0..<(try reader.read(UInt32.self)) {
            var arm = Arm(name: try reader.readString(), weight: Int(try reader.read(Int64.self)))
            let texts = try reader.readStrings()
            for index in stride(from: 1, to: texts.count, by: 2) { arm.parameters[texts[index - 1]] = texts[index] }
            arms.append(arm)
        }
    }
}
