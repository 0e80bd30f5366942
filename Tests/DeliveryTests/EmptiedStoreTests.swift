// Tests that an SQLite file which has lost its contents does not pass for a new one.
import Delivery
import Foundation
import History
import TestSupport
import Testing

@Suite struct EmptiedStoreTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    @Test(arguments: ["", "\n"])
    func anEmptiedFileIsDamagedAndStaysAsItIs(contents: String) throws {
        let path = try folder.write(contents, to: "emptied.db")
        let stores: [() throws -> Any] = [
            { try DeliveryQueue(path) }, { try CampaignStore(path) }, { try AlertStore(path) },
            { try FollowUpStore(path) },
        ]
        for open in stores {
            let failure = #expect(throws: DatabaseFailure.self) { _ = try open() }
            #expect(failure?.isCorrupt == true)
        }
        #expect(try String(contentsOfFile: path, encoding: .utf8) == contents)
    }

    @Test func aFileWhoseCreatorWasKilledBeforeItsFirstTableOpens() throws {
        let path = folder.url("new.db").path
        _ = try Database(store: path)
        #expect(try AlertStore(path).openAlerts() == [])
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder.url.path) == ["new.db"])
    }

    @Test func aVanishedCampaignStoreIsNoticed() throws {
        let path = folder.url("campaigns.db").path
        #expect(!CampaignStore.noticeLoss(at: path))
        try CampaignStore(path).record([], offsets: [0: 1], of: "t", playbooks: [], window: 1)
        #expect(!CampaignStore.noticeLoss(at: path))
        unlink(path)
        #expect(CampaignStore.noticeLoss(at: path))
    }

    @Test func aNewQueueHasItsLayout() throws {
        let database = try Database(DeliveryQueue(folder.url("erp.db").path).path)
        #expect(try [database.number("PRAGMA page_size"), database.number("PRAGMA auto_vacuum")] == [16_384, 2])
    }
}
