// Tests that effects round-trip and that truncated effects are rejected. An effect is an engine decision that is later
// written as an output event.
import Model
import Testing

@Suite struct EffectTests {
    private static func texts(_ texts: [String]) -> [UnsafeRawBufferPointer] {
        texts.map { text in
            let copy = UnsafeMutableRawBufferPointer.allocate(byteCount: text.utf8.count, alignment: 1)
            copy.copyBytes(from: text.utf8)
            return UnsafeRawBufferPointer(copy)
        }
    }

    private static let conditions = [
        EffectCondition(holds: true, value: .max, threshold: -1),
        EffectCondition(holds: false, value: nil, threshold: 0),
        EffectCondition(holds: true, value: 0, threshold: nil),
        EffectCondition(holds: false, value: nil, threshold: nil),
    ]

    private static func write(_ kind: EffectKind, hasScores: Bool = false, to buffer: ByteBuffer) {
        let start = buffer.count
        let texts = texts(["tier", "low", "high", "客", "e1"])
        defer { for text in texts { text.deallocate() } }
        [(orders: Int64(3), spend: Int64(-7))].withUnsafeBufferPointer {
            buffer.appendEffect(
                kind, cause: .event, rung: 1, decidedAt: 5, raisedAt: 4, recency: -1, windows: $0, name: texts[0],
                from: texts[1], to: texts[2], customer: texts[3], event: texts[4])
        }
        if hasScores { buffer.appendScores(toEffectAt: start) { $0 == .pAlive ? nil : Int64($0.rawValue) } }
        guard kind == .rungChanged || kind == .downgradePending else { return }
        buffer.appendConditionCount(1)
        buffer.append(conditions[0])
        buffer.appendConditionCount(3)
        for condition in conditions.dropFirst() { buffer.append(condition) }
    }

    /// When a customer changes segment, the effect's `distance` lists the conditions that separate them from the
    /// segments above and below.
    @Test func distanceSurvivesARoundTrip() throws {
        let buffer = ByteBuffer()
        EffectTests.write(.warningRaised, to: buffer)
        EffectTests.write(.rungChanged, to: buffer)
        EffectTests.write(.rungChanged, to: buffer)
        var reader = ByteReader(buffer.bytes)
        let warning = try reader.readEffect()
        #expect(warning.distance.next.isEmpty && warning.distance.previous.isEmpty)
        for _ in 0..<2 {
            let change = try reader.readEffect()
            #expect(String(decoding: change.customer, as: UTF8.self) == "客")
            #expect(change.recency == nil && change.windows[0] == (3, -7))
            #expect(Array(change.distance.next) == [EffectTests.conditions[0]])
            #expect(Array(change.distance.previous) == Array(EffectTests.conditions.dropFirst()))
        }
        #expect(reader.remaining == 0)
    }

    @Test(arguments: [EffectKind.rungChanged, .warningRaised, .downgradePending, .downgradeWithdrawn])
    func scoresSurviveARoundTrip(kind: EffectKind) throws {
        let buffer = ByteBuffer()
        EffectTests.write(kind, to: buffer)
        EffectTests.write(kind, hasScores: true, to: buffer)
        var reader = ByteReader(buffer.bytes)
        let (plain, scored) = (try reader.readEffect(), try reader.readEffect())
        #expect(plain.scores == nil && scored.kind == kind && reader.remaining == 0)
        #expect(Score.allCases.map { scored.scores?[$0] } == [0, 1, nil, 3, 4, 5, 6, 7, 8, 9])
        #expect(Array(scored.distance.next) == Array(plain.distance.next))
    }

    @Test(arguments: [EffectKind.rungChanged, .warningResolved, .downgradePending], [false, true])
    func truncatedEffectIsRejected(kind: EffectKind, hasScores: Bool) {
        let buffer = ByteBuffer()
        EffectTests.write(kind, hasScores: hasScores, to: buffer)
        for length in 0..<buffer.count {
            var reader = ByteReader(UnsafeRawBufferPointer(rebasing: buffer.bytes[..<length]))
            #expect(throws: ByteReader.CorruptDataError.self, "truncated at \(length)") { _ = try reader.readEffect() }
        }
    }
}
