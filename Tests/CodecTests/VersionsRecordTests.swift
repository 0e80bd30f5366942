// Tests the schema of `rfm.versions` with keys and values that are spelled out from the format pages.
import Codec
import Foundation
import Model
import Rules
import TestSupport
import Testing

@Suite struct VersionsRecordTests {
    private static let hex = "000000000000000100000000000000ff"
    private static let digest = Digest(high: 1, low: 255)

    /// 1,796,000,000,000 ms.
    private static let time = "0028f129a2010000"
    private static let emptyHistory = "01 0000000000000080"
    private static let mailRefusal = "00 04000000 6d61696c \(time)"
    private static let saleEntry = "02 04000000 73616c65 \(time)"
    /// A fit in euros of 7 customers and 100 days, without a model. Its id is 7ece7351ea74.
    private static let fit = "\(time) 0700000000000000 6400000000000000 03000000 455552 0000000000000000"
    /// Revision 2 by `li`, which removes the tag `vip`.
    private static let revision =
        "01 02000000 \(hex) 02000000 6c69 \(time) 00000000 00000000 01000000 03000000 746167 03000000 766970 01 00"

    private func bytes(_ hex: String) -> [UInt8] {
        hex.matches(of: /[0-9a-f]{2}/).compactMap { UInt8($0.0, radix: 16) }
    }

    private func record(_ key: String, _ value: [UInt8]?, group: String = "shop") -> VersionsRecord? {
        VersionsRecord(key: Array(key.utf8), value: value, group: group)
    }

    private static let keys: [(String, VersionsRecord.Key)] = [
        ("fit:GROUP:7ece7351ea74", .fit(name: "7ece7351ea74")), ("fit:GROUP:held-back", .fit(name: "held-back")),
        ("refit:GROUP:attempted", .fitMarker(.attempted)), ("refit:GROUP:outdated", .fitMarker(.outdated)),
        ("edit:GROUP:12-\(hex)", .edit(number: 12, id: hex)),
        ("contacts:GROUP:3/0c4df0f78725/\(hex)", .history(writer: "3", salt: "0c4df0f78725", person: digest)),
        ("contacts:GROUP:intake/0c4df0f78725/\(hex)", .history(writer: "intake", salt: "0c4df0f78725", person: digest)),
        ("contacts:GROUP:11/complete", .complete(shard: 11)), ("contacts:GROUP:paused", .pause(.paused)),
        ("contacts:GROUP:resumed", .pause(.resumed)), ("contacts:GROUP:restored", .pause(.restored)),
        ("restore:GROUP", .restoreMarker), ("profiles:GROUP:7", .profileMarker(shard: 7)),
        ("cockpit:GROUP:access", .accessMarker), ("undone:GROUP:5-9", .undoneImport(name: "5-9")),
        ("sender:GROUP:crm", .senderMarker(destination: "crm")), ("number:GROUP:3-\(hex)", .ruleSetNumber(3, id: hex)),
        ("origin:GROUP:\(hex)/\(hex)", .origin(version: digest, set: digest)),
    ]

    @Test(arguments: keys) func aKeyBelongsToExactlyOneGroup(pattern: String, key: VersionsRecord.Key) {
        let groups = ["shop", "shop:eu", "shop:", ":shop", "sho", "shop:7", "a/b", "店", ""]
        for writer in groups {
            let text = pattern.replacing("GROUP", with: writer)
            #expect(VersionsRecord(key, [1]).encoded(group: writer).key == Array(text.utf8))
            for reader in groups { #expect(record(text, [1], group: reader)?.key == (reader == writer ? key : nil)) }
        }
    }

    @Test(arguments: [
        "", ":", "shop", "segment:shop:1", "fit:shop", "rules:fa9178a655f4", "rules:shop:\(hex)", "edit:shop:1",
        "edit:shop:01-a", "edit:shop:x-a", "contacts:shop:", "contacts:shop:later", "contacts:shop:0/salt/xyz",
        "contacts:shop:0/a/b/\(hex)", "contacts:shop:intake/complete", "profiles:shop:x", "restore",
        "number:shop:1", "number:shop:01-a", "origin:shop:\(hex)", "origin:shop:\(hex)/x",
    ])
    func anUnknownKeyIsIgnored(key: String) { #expect(record(key, [1]) == nil) }

    @Test func eachValueIsReadAndWrittenAsDocumented() throws {
        let fit = try #require(record("fit:shop:7ece7351ea74", bytes("01 \(Self.time) ffff \(Self.fit)")))
        let published = try #require(fit.fit)
        #expect(published.fit.customers == 7 && published.publishedAt == 1_796_000_000_000)
        #expect(VersionsRecord(published) == fit)
        let held = try #require(record("fit:shop:held-back", bytes("01 \(Self.time) b80b \(Self.fit)")))
        #expect(held.fit?.heldBackShare == 3_000 && held.fit.map(VersionsRecord.init) == held)

        let edit = try #require(record("edit:shop:2-\(Self.hex)", bytes(Self.revision)))
        let revision = try #require(edit.revision)
        #expect(revision.edits == [Edit(object: .init(kind: .tag, name: "vip"), change: .remove)])
        #expect(VersionsRecord(revision, id: Self.digest) == edit)

        let history = record(
            "contacts:shop:0/s/\(Self.hex)", bytes(Self.emptyHistory + Self.mailRefusal + Self.saleEntry))
        #expect(history?.history?.statements == [.init("mail", at: 1_796_000_000_000, isRefusal: true)])
        #expect(history?.history?.entries == [.init(playbook: "sale", time: 1_796_000_000_000)])
        #expect(record("contacts:shop:paused", Array("12".utf8))?.pauseNumber == 12)
    }

    @Test func theRulesOfAnEarlierReleaseAreRead() throws {
        let text = try Repository.text("Tests/SnapshotStoreTests/Left/release-0.3.0/records.json")
        let partitions = try #require(try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [[String: Any]])
        let stored = partitions.first { $0["topic"] as? String == "released.versions" }?["records"] as? [[String: Any]]
        let value = Array(try #require(Data(base64Encoded: stored?.first?["value"] as? String ?? "")))
        let rules = try #require(record("rules:fa9178a655f45555f5be2d914cd9f33a", value, group: "any"))
        #expect(rules.version?.edition == .first && VersionsRecord(encodedVersion: value) == rules)
        let damaged = VersionsRecord(rules.key, value + [0])
        #expect(damaged.merged(with: rules) == rules && rules.merged(with: damaged) == rules)
        #expect(record("rules:\(Self.hex)", value)?.version == nil)
    }

    @Test func aDamagedValueOrATombstoneKeepsItsKey() throws {
        let fit = bytes("01 \(Self.time) ffff \(Self.fit)")
        let misplaced = [
            ("fit:shop:000000000000", fit), ("fit:shop:held-back", fit), ("edit:shop:3-a", bytes(Self.revision)),
        ]
        for (key, value) in misplaced {
            #expect(record(key, value).map { $0.fit == nil && $0.revision == nil } == true)
        }
        let longEntry = "02 00010000" + String(repeating: "61", count: 256) + Self.time
        for facts in [
            Self.saleEntry + Self.mailRefusal, longEntry, Self.saleEntry + "00", "00 01000000 ff \(Self.time)",
        ] {
            #expect(
                try #require(record("contacts:shop:0/s/\(Self.hex)", bytes(Self.emptyHistory + facts))).history == nil)
        }
        // An unknown format, and format 2 without the time of a merge.
        for header in ["03 \(Self.time)", "02 \(Self.time)", "02 \(Self.time) 0000000000000080"] {
            #expect(try #require(record("contacts:shop:0/s/\(Self.hex)", bytes(header))).history == nil)
        }
        for (pattern, key) in Self.keys {
            for value in [nil, [], [2, 0]] as [[UInt8]?] {
                let read = try #require(record(pattern.replacing("GROUP", with: "shop"), value))
                #expect(read.key == key && read.value == value)
                #expect(read.fit == nil && read.revision == nil && read.history == nil && read.pauseNumber == nil)
            }
        }
    }

    @Test func copiesAreMergedByTheirKind() {
        func merged(_ key: VersionsRecord.Key, _ one: [UInt8], preferring other: [UInt8]) -> [UInt8]? {
            VersionsRecord(key, one).merged(with: VersionsRecord(key, other)).value
        }
        let person = VersionsRecord.Key.history(writer: "0", salt: "s", person: .zero)
        let (refusal, entry) = (bytes(Self.emptyHistory + Self.mailRefusal), bytes(Self.emptyHistory + Self.saleEntry))
        let (both, nine, ten) = (refusal + bytes(Self.saleEntry), Array("9".utf8), Array("10".utf8))
        #expect(
            merged(person, refusal, preferring: entry) == both && merged(person, entry, preferring: refusal) == both)
        // A damaged history loses, even if it looks like a number.
        #expect(
            merged(person, nine, preferring: refusal) == refusal && merged(person, refusal, preferring: nine) == refusal
        )
        #expect(
            merged(.pause(.paused), nine, preferring: ten) == ten
                && merged(.pause(.paused), ten, preferring: nine) == ten)
        #expect(merged(.pause(.paused), nine, preferring: refusal) == nine)
        #expect(merged(.fit(name: "held-back"), ten, preferring: nine) == nine)
    }

    @Test func onlyAVersionWithACorrectedFeatureDiffersFromThatOfTheLastRelease() throws {
        var version = Version(
            engineNumber: 1, ladders: [], warnings: [WarningSource(name: "w", severity: .low, rule: "recency > 1")],
            halfLives: [1_000, 2_000], zone: .utc, clockMode: .wall, maxFuture: 0,
            money: MoneyRules(currency: "EUR", exponent: 2), mappings: [.native(topic: "t")])
        let (edition, corrections) = (bytes("0b00 01000000 06"), bytes("0f00 00000000"))
        version.playbooks = [PlaybookSource(name: "call", trigger: .warning("w"))]
        #expect(version.encoded.suffix(edition.count) == edition[...])
        version.playbooks.append(PlaybookSource(name: "sale", trigger: .once(1_796_000_000_000)))
        #expect(version.encoded.suffix(edition.count + corrections.count) == (edition + corrections)[...])
        #expect(
            try VersionsRecord(encodedVersion: version.encoded).version == version && version.ruleset().forgetsOneOffs)
        let released = try #require(
            VersionsRecord(encodedVersion: version.encoded.dropLast(corrections.count)).version)
        #expect(try released.playbooks == version.playbooks && !released.ruleset().forgetsOneOffs)

        (version.playbooks, version.limits) = ([], StateLimits(bytes: 1 << 20))
        #expect(version.encoded.suffix(edition.count + corrections.count) == (edition + corrections)[...])
        let limited = VersionsRecord(encodedVersion: version.encoded.dropLast(corrections.count)).version
        #expect(limited?.limits == version.limits && limited?.isUncorrected == true)
    }
}
