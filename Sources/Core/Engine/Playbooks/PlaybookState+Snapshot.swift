// Writes a customer's playbook state to a snapshot and restores it (docs/development/formats/snapshot.md). A playbook
// is an automated campaign. The state lists the customer's past entries into playbooks, and their current steps (waits
// and open actions).
import Model

extension PlaybookState {
    func append(to buffer: ByteBuffer) {
        buffer.append(UInt32(entries.count))
        for entry in entries {
            buffer.appendLengthPrefixed(entry.playbook)
            buffer.append(entry.time)
        }
        if let inheritedUntil {
            // No step has an empty name.
            buffer.appendLengthPrefixed("")
            buffer.append(inheritedUntil)
        }
        for step in steps {
            for name in [step.playbook, step.arm] { buffer.appendLengthPrefixed(name) }
            for time in [step.since, step.until, step.lastOrder] { buffer.append(time) }
        }
    }

    /// Decodes the output of `append`. Throws unless an engine could have written these bytes.
    init(encoded bytes: UnsafeRawBufferPointer) throws(ByteReader.CorruptDataError) {
        self.init()
        var reader = ByteReader(bytes)
        for _ in 0..<(try reader.read(UInt32.self)) {
            entries.append(Entry(playbook: try reader.readString(), time: try reader.read()))
        }
        while reader.remaining > 0 && steps.count < 2 * Limits.playbooks {
            let playbook = try reader.readString()
            if playbook.isEmpty {
                inheritedUntil = try reader.read(Int64.self)
                continue
            }
            steps.append(
                Step(
                    playbook: playbook, arm: try reader.readString(), since: try reader.read(),
                    until: try reader.read(), lastOrder: try reader.read()))
        }
        let encoded = ByteBuffer()
        append(to: encoded)
        guard isValid, encoded.bytes.hasSameBytes(as: bytes) else { throw .init(offset: reader.offset) }
    }

    var isValid: Bool {
        let names = entries.map(\.playbook) + steps.map(\.playbook) + steps.filter(\.isAction).map(\.arm)
        let times = entries.map(\.time) + steps.flatMap { [$0.since, $0.until] }
        return !isEmpty && names.allSatisfy { (1...Limits.campaignNameBytes).contains($0.utf8.count) }
            && times.allSatisfy(PackedTimestamp.canRepresent)
            && zip(entries, entries.dropFirst()).allSatisfy { $0.time <= $1.time }
            && steps.indices.allSatisfy { step(of: steps[$0].playbook, isAction: steps[$0].isAction) == $0 }
    }
}
