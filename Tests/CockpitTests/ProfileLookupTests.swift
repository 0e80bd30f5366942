// Tests whom a profile lookup finds, and what it says while shards are loading or behind.
import HTTPServer
import Testing
import Worker

@testable import Cockpit
@testable import Reporting

@Suite struct ProfileLookupTests {
    /// The customers of `NamedShop`, which were last known to be current at `confirmedAt`.
    private struct Replica: ShardProvider {
        var status = FollowerStatus()
        let shards: FollowedShards
        let shardCount = 1

        init(confirmedAt: Int64? = 60_000) throws {
            shards = try NamedShop.make().cockpit.shards
            status.shards = [.init(index: 0, millisecondsSinceCaughtUp: 0, confirmedAt: confirmedAt)]
        }

        func start() {}
        func stop() {}
        func queryShards(
            _ visit: @escaping @Sendable (ShardView) -> Void, finally: @escaping @Sendable ([Int32]) -> Void
        ) {
            shards.query(visit)
            finally([])
        }
    }

    /// Returns the status and the caveats for a known id, an unknown id and an address.
    private func outcomes(_ providers: any ShardProvider..., canEdit: Bool = true) -> [String] {
        let shards = FollowedShards()
        shards.start(providers)
        return ["007", "nobody", "marker@x.org"].map { id in
            do throws(Problem) {
                let response = try ProfileLookup(shards).response(
                    id, Principal(name: nil, role: canEdit ? .editor : .viewer), now: 60_000)
                return (["200"] + response.headers.map(\.value)).joined(separator: " ")
            } catch { return String(error.status) }
        }
    }

    @Test(arguments: ["007", "007.0", "marker@x.org", "Marker@X.org"]) func aProfileHasTheCurrentState(id: String)
        throws
    {
        let text = try NamedShop.make().text("/v1/profiles/\(id)")
        #expect(text.hasPrefix(#"{"customer_id":"007","tier":"top","warnings":["quiet"],"tags":["regular","east"],"#))
        #expect(text.contains(#""orders_total":3,"spend_total":"60.50""#) && !text.contains("arker"))
    }

    @Test(arguments: ["", "arker@x.org", "Zoë Marker", String(repeating: "7", count: 300)])
    func otherTextFindsNobody(id: String) throws {
        #expect(try NamedShop.make().cockpit.handle(HTTPRequest("/v1/profiles/\(id)")).status == 404)
    }

    @Test func anAddressNeedsAnEditorAndASingleOwner() throws {
        #expect(try outcomes(Replica()) == ["200", "404", "200"])
        #expect(try outcomes(Replica(), canEdit: false) == ["200", "404", "404"])
        #expect(try outcomes(Replica(), Replica()) == ["200", "404", "409"])
    }

    @Test func nobodyIsUnknownWhileAShardIsLoadingOrBehind() throws {
        var ofLaggingDaemon = try Replica()
        ofLaggingDaemon.status.shards[0].lagMilliseconds = 60_000
        #expect(outcomes(ofLaggingDaemon) == ["200", "503", "503"])
        #expect(outcomes() == ["503", "503", "503"])
        #expect(try outcomes(Replica(confirmedAt: nil)) == ["503", "503", "503"])
        #expect(try outcomes(Replica(), LoadingShard()) == ["200", "503", "503"])
        #expect(try outcomes(Replica(confirmedAt: 0)) == ["200 changes of the last 60 s may be missing", "503", "503"])
    }
}
