// Tests how `rfmd erase` and `rfmd merge` interpret the response when they look up a customer in the cockpit.
import Foundation
import HTTPServer
import Settings
import TestSupport
import Testing

@testable import Config
@testable import Identity
@testable import Queries

@Suite struct LiveCustomerTests {
    /// The wording of a problem may change, so only the presence of its detail counts.
    @Test func aCustomerIsAbsentOnlyIfEveryShardResponded() throws {
        let folder = try TemporaryFolder()
        let socket = folder.url("socket").path
        let server = try HTTPServer(socket: socket) { request in
            let detail = request.parameters["id"] == "ann" ? #","detail":"unavailable shards: 1 of 4""# : ""
            return HTTPResponse(404, #"{"title":"there is no customer","status":404\#(detail)}"#)
        }
        defer { withExtendedLifetime((server, folder)) {} }
        let text = "kafka: { bootstrap: b }\ninputs: [{ topic: t }]\ncockpit: { socket: \(socket) }\n"
        let cockpit = CockpitClient(
            try Configuration.load(text: Array(text.utf8), file: "test", origin: .operatorFile, usesTopics: false))
        #expect(LiveCustomer.find("bo", cockpit) == .absent(similar: nil))
        #expect(
            LiveCustomer.find("ann", cockpit) == .unknown(reason: "the cockpit cannot read all customers at the moment")
        )
    }
}
