// What the rules have decided about one customer, as opposed to what the customer has done. Everything is stored by
// name, so it stays valid when the rules change.
import Model
import Rules

struct Verdicts: Equatable {
    struct Placement: Equatable {
        var ladder: String
        var rung: String
    }

    var placements: [Placement] = []
    var tags: [String] = []
    /// The warnings with their cooldowns, and the pending downgrades.
    var entries: [Entry] = []
    /// The waits for a one-off campaign are missing, because its audience is the one that a manager has previewed.
    var waits: [PlaybookState.Step] = []

    /// Returns the verdicts without those that name something which `rules` do not have.
    func restricted(to rules: Ruleset) -> Verdicts {
        var result = self
        result.placements.removeAll { rules.position(of: $0) == nil }
        result.tags.removeAll { name in !rules.tags.contains { $0.source.name == name } }
        result.waits.removeAll { rules.hasRemoved($0) || !rules.isVerdict($0) }
        result.entries.removeAll { entry in
            entry.kind == .warning
                ? !rules.warnings.contains { $0.key == entry.key }
                : !rules.decisions.ladders.contains { $0.key == entry.key && $0.grace > 0 }
        }
        return result
    }

    // MARK: Encoding (docs/development/formats/snapshot.md)

    var encoded: [UInt8] {
        let buffer = ByteBuffer(capacity: 128)
        for count in [placements.count, tags.count, entries.count] { buffer.append(UInt8(count)) }
        for name in placements.flatMap({ [$0.ladder, $0.rung] }) + tags { buffer.appendLengthPrefixed(name) }
        entries.withUnsafeBytes { buffer.append(contentsOf: $0) }
        if !waits.isEmpty { PlaybookState(steps: waits).append(to: buffer) }
        return buffer.array
    }
}

extension Verdicts {
    /// Decodes `encoded`. Throws unless an engine could have written these bytes.
    init(encoded bytes: UnsafeRawBufferPointer) throws(ByteReader.CorruptDataError) {
        var reader = ByteReader(bytes)
        let counts = try (placements: reader.read(UInt8.self), tags: reader.read(UInt8.self))
        let entryCount = Int(try reader.read(UInt8.self))
        for _ in 0..<counts.placements {
            try placements.append(Placement(ladder: reader.readString(), rung: reader.readString()))
        }
        for _ in 0..<counts.tags { tags.append(try reader.readString()) }
        let stride = MemoryLayout<Entry>.stride
        let entryBytes = try reader.readBytes(entryCount * stride)
        entries = (0..<entryCount).map { entryBytes.loadUnaligned(fromByteOffset: $0 * stride, as: Entry.self) }
        let state = reader.remaining == 0 ? nil : try PlaybookState(encoded: reader.readBytes(reader.remaining))
        waits = state?.steps ?? []
        guard Engine.checkedUnpacked(entryBytes, rates: 0) != nil, entries.allSatisfy(\.isVerdict),
            zip(entries, entries.dropFirst()).allSatisfy({ $0.precedes($1) }),
            !waits.contains(where: \.isAction), state?.entries.isEmpty != false
        else { throw .init(offset: reader.offset) }
    }
}

extension Entry: Equatable {
    static func == (lhs: Entry, rhs: Entry) -> Bool {
        (lhs.key, lhs.timeAndFlags, lhs.value) == (rhs.key, rhs.timeAndFlags, rhs.value)
    }

    fileprivate var isVerdict: Bool { isWarningOrDowngrade && !isPendingOrder }

    fileprivate func precedes(_ other: Entry) -> Bool { (kind.rawValue, key) < (other.kind.rawValue, other.key) }
}

extension Ruleset {
    func isVerdict(_ step: PlaybookState.Step) -> Bool {
        !step.isAction && !oneOffs.contains { playbooks[$0.index].source.name == step.playbook }
    }

    func position(of placement: Verdicts.Placement) -> (ladder: Int, rung: Int)? {
        guard let ladder = ladders.firstIndex(where: { $0.source.name == placement.ladder }) else { return nil }
        return ladders[ladder].source.rungs.firstIndex { $0.name == placement.rung }.map { (ladder, $0) }
    }
}

extension Engine {
    /// Returns the verdicts of a customer whom `rules` have evaluated last. The customer's entries must be open.
    func verdicts(of ordinal: Int, under rules: Ruleset) -> Verdicts {
        var result = Verdicts()
        let (row, tags) = (table.row(ordinal), tags(of: ordinal))
        for (index, ladder) in rules.ladders.enumerated() {
            let rung = Int(row.pointee.rung(index))
            guard rung < ladder.source.rungs.count else { continue }
            result.placements.append(.init(ladder: ladder.source.name, rung: ladder.source.rungs[rung].name))
        }
        for (index, tag) in rules.tags.enumerated() where tags >> index & 1 == 1 { result.tags.append(tag.source.name) }
        for entry in store.entries(of: row) where entry.isVerdict { result.entries.append(entry) }
        result.entries.sort { $0.precedes($1) }
        if playbookStates.hasState(ordinal) { result.waits = playbookStates[ordinal].steps.filter(rules.isVerdict) }
        return result
    }

    /// Replaces a customer's verdicts, without an event. They must be restricted to the current rules, and the
    /// customer's entries must be open.
    func setVerdicts(_ verdicts: Verdicts, of ordinal: Int) {
        let row = table.row(ordinal)
        for ladder in 0..<Limits.ladders { row.pointee.setRung(ladder, CustomerRow.noRung) }
        for case (let ladder, let rung)? in verdicts.placements.map(rules.position) {
            row.pointee.setRung(ladder, UInt8(rung))
        }
        loadRungs(of: row)
        var tags: Int64 = 0
        for (index, tag) in rules.tags.enumerated() where verdicts.tags.contains(tag.source.name) { tags |= 1 << index }
        if tags != self.tags(of: ordinal) { setTags(tags, of: ordinal) }
        for index in (0..<Int(row.pointee.entryCount)).reversed() where store.first(of: row)[index].isVerdict {
            remove(index, row)
        }
        for entry in verdicts.entries { append(entry, row) }
        if playbookStates.hasState(ordinal) || !verdicts.waits.isEmpty {
            playbookStates[ordinal].steps =
                playbookStates[ordinal].steps.filter { !rules.isVerdict($0) } + verdicts.waits
        }
    }

    /// Lets rules that name a ladder read the customer's rungs, as they can after an ordinary decision.
    func loadRungs(of row: UnsafeMutablePointer<CustomerRow>) {
        for (index, ladder) in rules.decisions.ladders.enumerated() {
            let rung = Int(row.pointee.rung(index))
            rungStringIDs[index] = rung < ladder.rungCount ? ladder.stringID(ofRung: rung) : -1
        }
    }
}
