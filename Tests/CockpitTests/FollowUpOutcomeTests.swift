// Tests how follow-up outcomes and notes are stored, entered and shown. A user of the cockpit (rfmd's web dashboard)
// contacts a customer and marks the follow-up as done. The mark can carry an outcome, such as `no_answer`, and a note.
import Foundation
import HTTPServer
import History
import TestSupport
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct FollowUpOutcomeTests {
    private let folder: TemporaryFolder
    private static let mark = FollowUpMark(reason: "overdue", episode: 7, by: "梅", at: 1)
    private static let notedMark = FollowUpMark(
        reason: "overdue", episode: 7, by: nil, at: 2, outcome: .willOrder, note: "下周\n'again'")
    // The SQL statements from releases that predate outcomes.
    private static let oldSchema = """
        CREATE TABLE ticks (customer BLOB, reason TEXT, episode INTEGER, by TEXT, at INTEGER,
            PRIMARY KEY (customer, reason, episode)) WITHOUT ROWID;
        """
    private static let oldInsert = "INSERT OR REPLACE INTO ticks VALUES (x'01', 'overdue', 7, '梅', 1)"

    init() throws { folder = try TemporaryFolder() }

    private func runAsOlderRelease(_ statement: String) throws {
        let database = try Database(folder.url("ticks.db").path)
        try database.prepareSchema(Self.oldSchema, version: 1, purpose: "follow-up marks")
        try database.execute(statement)
    }

    @Test func anOlderFileOpensIntactAndAnOlderReleaseCanStillChangeIt() throws {
        let path = folder.url("ticks.db").path
        try runAsOlderRelease(Self.oldInsert)
        #expect(try FollowUpStore(path).marks == [[1]: [Self.mark]])
        for customer: UInt8 in [1, 2, 3] { try FollowUpStore(path).add(Self.notedMark, of: [customer]) }
        try runAsOlderRelease(Self.oldInsert + "; DELETE FROM ticks WHERE customer = x'02'")
        #expect(try FollowUpStore(path).marks == [[1]: [Self.mark], [3]: [Self.notedMark]])
        #expect(try Database(path).number("SELECT count(*) FROM outcomes") == 1)
    }

    @Test func aSecondCallKeepsTheOlderReleasesMarkUnderItsKey() throws {
        let path = folder.url("ticks.db").path
        try runAsOlderRelease(Self.oldInsert)
        try FollowUpStore(path).add(Self.notedMark, of: [1], keepsEarlier: true)
        try runAsOlderRelease(Self.oldInsert)
        #expect(try FollowUpStore(path).marks[[1]]?.map(\.note) == [nil, Self.notedMark.note])
        #expect(try FollowUpStore(path).marks[[1]]?.map(\.reason) == ["overdue", "overdue"])
    }

    /// Returns a cockpit that stores marks, and a customer on its follow-up list.
    private func makeCockpit() throws -> (Cockpit, String) {
        let shop = try NamedShop.make()
        let id = try #require(try shop.json("/v1/follow-up").objects("rows").first?.string("customer_id"))
        let store = try FollowUpStore(Database.inMemory)
        return (Cockpit(shop.cockpit.shards, shop.cockpit.options, followUpStore: store), id)
    }

    private func mark(_ cockpit: Cockpit, _ id: String, _ members: String) -> Int {
        Int(
            cockpit.handle(HTTPRequest("/v1/follow-up", ["id": id], post: Array(#"{"done":true\#(members)}"#.utf8)))
                .status)
    }

    private func done(_ cockpit: Cockpit, _ format: RowFormat = .json, canEdit: Bool = true) throws -> String {
        let request = HTTPRequest("/v1/follow-up", ["reason": "done"])
        let response = try cockpit.followUp(request, Principal(name: "mei", role: canEdit ? .editor : .viewer), format)
        guard case .whole(let bytes) = response.body else { throw CancellationError() }
        return String(decoding: bytes, as: UTF8.self)
    }

    @Test func onlyEditorsGetTheNoteAndItStaysText() throws {
        let (cockpit, id) = try makeCockpit()
        #expect(mark(cockpit, id, #","outcome":"no_answer","note":"=SUM(\"x\")""#) == 204)
        #expect(try done(cockpit).contains(#""outcome":"no_answer","note":"=SUM(\"x\")""#))
        let viewed = try done(cockpit, canEdit: false)
        #expect(viewed.contains(#""outcome":"no_answer"}"#) && !viewed.contains("SUM"))
        let file = try done(cockpit, .csv)
        #expect(file.contains(",done_outcome,done_note") && file.contains(#",no_answer,"'=SUM(""x"")""#), "\(file)")
        #expect(mark(cockpit, id, #","outcome":"","note":null"#) == 204)
        #expect(try done(cockpit).contains(#""outcome":null,"note":null"#))
    }

    @Test func anInvalidOutcomeOrNoteMarksNothing() throws {
        let (cockpit, id) = try makeCockpit()
        let longest = String(repeating: "é", count: 1_000)
        for members in [#","outcome":"maybe""#, #","outcome":[]"#, #","note":7"#, #","note":"\#(longest)x""#] {
            #expect(mark(cockpit, id, members) == 400)
        }
        #expect(cockpit.followUpStore?.marks.isEmpty == true)
        #expect(mark(cockpit, id, #","note":"\#(longest)""#) == 204)
    }
}
