// Tests what becomes of an edit once the configuration file changes its object.
import Codec
import Foundation
import Model
import Queries
import Rules
import TestSupport
import Testing
import Threads
import Worker

@testable import Cockpit
@testable import Config
@testable import Reporting

@Suite final class OverriddenEditTests {
    private let shop: EditedShop
    private let snapshots: TemporaryFolder
    private let discard = #""discard":"overridden""#
    private let hello = change("playbook", "hello", #"{"trigger":{"ladder":"tier","to":"rest"},"to":"crm"}"#)
    private let movedHello = EditedShop.text.replacing(
        "crm }]", with: "crm }, { name: hello, trigger: { ladder: tier, to: rest }, to: crm }]")

    init() throws {
        (shop, snapshots) = (try EditedShop(), try TemporaryFolder())
        try reload(EditedShop.text)
    }

    /// Changes the file on disk, which the cockpit notices at once.
    @discardableResult
    private func write(_ text: String) throws -> Configuration {
        try shop.rewriteFile(text + "snapshots: { folder: \(snapshots.url.path) }\n")
        return try #require(shop.file as? LiveConfiguration).file
    }

    /// Changes the file, and saves what a daemon saves once it has loaded it.
    @discardableResult
    private func reload(_ text: String) throws -> Configuration {
        let file = try write(text)
        try LoadedFile.save(file)
        return file
    }

    private func file(threshold: Int) -> String { EditedShop.text.replacing(">= 8", with: ">= \(threshold)") }
    private func overridden() throws -> [String?] { try shop.list().rows("overridden").map { $0["name"] as? String } }
    private func changes(under text: String) throws -> OverrideChanges {
        OverrideChanges(try #require(shop.published).edits, under: try write(text))
    }

    @Test func aCockpitOnAnotherMachineOnlyPauses() throws {
        let machine = try TemporaryFolder()
        try shop.rewriteFile(EditedShop.text + "snapshots: { folder: \(machine.url.path), in_kafka: true }\n")
        #expect(try shop.post(tier(7), expecting: 409)["title"] as? String == "this cockpit cannot check edits")
        try shop.post(change("pause", "back", "{}"))
        try LoadedFile.save(try #require(shop.file as? LiveConfiguration).file)
        try shop.post(tier(7))
        #expect(shop.head == 2)
    }

    #if SLOW_TESTS
    @Test func aCopiedEditOutlastsAForgottenReload() throws {
        try shop.post(tier(7))
        shop.shards.start([try EditedShop.replay(file(threshold: 7))])
        try write(file(threshold: 7))
        var options = Cockpit.Options()
        options.editor = shop
        options.now = { TrustedClock.systemClocks().real + 2 * CivilTime.millisecondsPerDay }
        Cockpit(shop.shards, options).retireFinishedCampaigns()
        #expect(try overridden().isEmpty)
        try shop.post(discard, expecting: 422)
        try shop.post(tier(9), expecting: 409)
        try shop.post(tag("unrelated"))
        // The daemon still has the first file.
        try write(EditedShop.text)
        #expect(shop.threshold == "orders_total >= 7")
    }

    /// With 7, the engineer has copied the edit into the file.
    @Test(arguments: [6, 7]) func aManagerDiscardsOnlyTheOverriddenEdits(threshold: Int) throws {
        for draft in [tier(7), tag("kept"), change("pause", "back", "{}")] { try shop.post(draft) }
        try reload(file(threshold: threshold))
        let running = shop.version
        shop.cockpit.retireFinishedCampaigns()
        #expect(try overridden() == ["tier"] && shop.states() == ["in_force", "in_force", "overridden"])
        try shop.post(discard, as: .editor, expecting: 403)
        try shop.post(#""discard":"all""#, expecting: 422)
        try shop.post(discard)
        #expect(try overridden().isEmpty && shop.version == running)
        #expect(
            try shop.list().rows("history").map { $0["discards_overridden"] as? Bool } == [true, nil, nil, nil])

        #expect(try changes(under: EditedShop.text).returning.isEmpty)
        try reload(EditedShop.text)
        #expect(shop.threshold == "orders_total >= 8")
        try shop.post(#""undo":4"#)
        #expect(shop.threshold == "orders_total >= 7")
    }
    #endif

    @Test func restoringTheFileBringsALadderBackAndSaysSo() throws {
        try shop.post(tier(7))
        #expect(try changes(under: file(threshold: 6)).overridden.map(\.object.name) == ["tier"])
        try reload(file(threshold: 6))
        let restored = try changes(under: EditedShop.text)
        #expect(restored.refusal == nil && restored.notices.count == 1)
        #expect(restored.notices.first?.contains("the ladder 'tier' applies again") == true)
        #expect(shop.threshold == "orders_total >= 7")
    }

    @Test func aMovedPlaybookDoesNotReturnWhenItIsDeleted() throws {
        try shop.post(hello)
        let moved = try reload(movedHello)
        #expect(!LoadedFile(comparedTo: moved).mayBringBackEdits)
        #expect(try LoadedFile(comparedTo: write(EditedShop.text)).mayBringBackEdits)
        #expect(try changes(under: EditedShop.text).refusal?.contains("the campaign 'hello'") == true)
        // The remedy works although the file on disk no longer overrides the edit.
        try shop.post(discard)
        #expect(try changes(under: EditedShop.text).refusal == nil && shop.version.playbooks.map(\.name) == ["back"])
    }

    @Test func aChangedPlaybookDoesNotReturnWhenTheFileChangesBack() throws {
        try shop.post(change("playbook", "back", #"{"trigger":{"ladder":"tier","to":"top"},"to":"falls"}"#))
        try reload(EditedShop.text.replacing("to: crm", with: "to: falls"))
        #expect(try changes(under: EditedShop.text).refusal?.contains("the campaign 'back'") == true)
    }

    @Test func theListOfThePreviousReleaseStillGuardsItsEdits() throws {
        for draft in [hello, tier(7), tag("later")] { try shop.post(draft) }
        let file = try write(EditedShop.text)
        let nonces = try #require(shop.published).edits.revisions.map(\.nonce)
        let path = "\(file.portraitNamesPath).\(Digest(of: Array(file.instance.utf8)).short).edits"
        // The last line is about an earlier edit of that tag.
        let list = "\(nonces[0]) playbook hello\n\(nonces[1]) ladder tier\n\(Digest.zero) tag later\n"
        try list.write(toFile: path, atomically: true, encoding: .utf8)
        try FileManager.default.removeItem(atPath: file.loadedDigestsPath)
        #expect(try LoadedFile(comparedTo: file).mayBringBackEdits && changes(under: EditedShop.text).refusal != nil)
        #expect(try overridden() == ["hello", "tier"])
        try reload(movedHello)
        #expect(try !FileManager.default.fileExists(atPath: path) && overridden() == ["hello"])
    }

    @Test func overriddenEditsTakeNoRoom() throws {
        func playbooks(_ prefix: String) -> String {
            let changes = (1..<Limits.playbooks).map {
                #"{"kind":"playbook","name":"\#(prefix)\#($0)","definition":{"trigger":{"ladder":"tier","to":"top"}}}"#
            }
            return #""changes":[\#(changes.joined(separator: ","))]"#
        }
        try shop.post(playbooks("p"))
        try shop.post(hello, expecting: 422)
        let moved = (1..<Limits.playbooks).map { "{ name: p\($0), trigger: { ladder: tier, to: top } }" }
        try reload(EditedShop.text.replacing(/playbooks: .*/, with: "playbooks: [\(moved.joined(separator: ", "))]"))
        try shop.post(hello)
        #expect(try overridden().count == Limits.playbooks - 1 && shop.version.playbooks.count == Limits.playbooks)
    }

    #if SLOW_TESTS
    @Test func anOverriddenEditStaysListedWhenItsRevisionIsOld() throws {
        try shop.post(tier(7))
        try reload(file(threshold: 6))
        for number in 0..<50 { try shop.post(change("pause", "back", number % 2 == 0 ? "{}" : "null")) }
        #expect(try !shop.states().contains("overridden") && overridden() == ["tier"])
    }
    #endif
}
