// Tests that the preview of an undo says whether it restores the customers, and otherwise gives the true reason.
import Codec
import Engine
import Foundation
import HTTPServer
import Model
import Rules
import Testing
import Worker

@testable import Cockpit
@testable import Reporting

@Suite struct UndoPreviewTests {
    private let shop: EditedShop

    init() throws { shop = try EditedShop() }

    /// Returns the reason that the preview gives, or "restores".
    private func outlook(ofUndoing revision: Int, _ shards: FollowedShards? = nil) throws -> String? {
        let body = Array(#"{"revision":\#(shop.head),"undo":\#(revision)}"#.utf8)
        let cockpit = Cockpit(shards ?? shop.shards, shop.cockpit.options)
        let response = try cockpit.previewEdits(HTTPRequest("/v1/edits/preview", [:], post: body))
        guard case .whole(let bytes) = response.body else { throw CancellationError() }
        let preview = try JSONSerialization.jsonObject(with: Data(bytes)) as? [String: Any]
        let undo = try #require(preview?["undo"] as? [String: Any])
        return undo["restores"] as? Bool == true ? "restores" : undo["reason"] as? String
    }

    #if SLOW_TESTS
    @Test func anEditIsLateOnlyAfterTheShardsHaveRunItForADay() throws {
        let shards = FollowedShards()
        shards.start([try EditedShop.replay(EditedShop.text)])
        try shop.post(tier(7))
        #expect(try outlook(ofUndoing: 1, shards) == "unknown")

        let state = try shop.cockpit.editState()
        let rules = try state.inForce.version(with: state.published.fits).ruleset()
        shards.query { $0.engine.install(rules, limits: StateLimits()) }
        for (hours, expected) in [(Int64(23), "restores"), (26, "late")] {
            shards.query { shard in
                let time = (shard.engine.undoPeriod(of: 1)?.lowerBound ?? shard.asOf ?? 0) + hours * 3_600_000
                repeat { shard.engine.finishSlice(advancingTo: time) } while !shard.engine.isSettled
            }
            #expect(try outlook(ofUndoing: 1, shards) == expected)
        }
    }
    #endif

    @Test func theLogExplainsTheOtherReasons() throws {
        let renamed = #"{"trigger":{"ladder":"tier","to":"top"},"to":"crm","label":"VIP","cost":"2"}"#
        for draft in [tier(7), change("playbook", "back", renamed)] { try shop.post(draft) }
        #expect(try [1, 2].map { try outlook(ofUndoing: $0) } == ["older", "nothing_to_restore"])
        for draft in [tier(9), #""undo":3"#] { try shop.post(draft) }
        #expect(try outlook(ofUndoing: 4) == "rules_only")
    }
}
