// Checks what `rfmd receive` writes to a real broker. Tests/Receive/service.py has the faults and limits.
import Foundation
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct Receive {
        private let token = "token-0123456789abcdef"

        private func yaml(_ fixture: DaemonFixture) -> String {
            """
            kafka: { bootstrap: "\(fixture.cluster.bootstrap)", group: \(fixture.group) }
            inputs: [{ topic: \(fixture.inputs[0]), format: segment, intake: true }]
            receive:
              listen: "127.0.0.1:0"
              monitor: "127.0.0.1:0"
              routes: [{ path: /hook, topic: \(fixture.inputs[0]), kind: bearer, secrets: [\(token)] }]
            """
        }

        @Test func aBatchIsAcknowledgedOnlyIfAllOfItIsStored() throws {
            let fixture = try DaemonFixture("receive")
            let log = fixture.folder.url("log")
            let config = try fixture.folder.write(yaml(fixture), to: "rfmd.yaml")
            let receiver = try BackgroundProcess(
                Repository.binary(), ["receive", "-c", config], environment: [:], log: log)
            func logged() -> String { (try? String(contentsOf: log, encoding: .utf8)) ?? "" }
            try wait(for: "the receiver", context: logged()) { logged().contains("code=ready") }
            let address = try #require(logged().firstMatch(of: /http:[\/\d.:]+/)).0
            func post(_ events: [String]) throws -> String {
                let body = try fixture.folder.write("[\(events.joined(separator: ","))]", to: "body")
                let arguments = [
                    "-s", "-H", "Authorization: Bearer \(token)", "--data-binary", "@\(body)", "\(address)/hook",
                ]
                return try Command.run("curl", arguments).outputText
            }
            // The broker accepts the first event, but the second is too large even when compressed.
            let noise = (0..<45_000).map { _ in UUID().uuidString }.joined()
            #expect(try post(["{}", "{\"a\":\"\(noise)\"}"]) == "unavailable\n")
            let events = (0..<100).map { "{ \"messageId\": \($0) }" }
            try wait(for: "an acknowledgement", context: logged()) { try post(events) == "stored\n" }
            receiver.signal(SIGKILL)
            let stored = try fixture.read(fixture.inputs[0])
            #expect(Array(stored.map(\.valueText).suffix(100)) == events)
            #expect(Set(stored.map(\.key)).count == stored.count, "compaction would delete webhooks")
        }
    }
}
