// Tests that each service writes its log as the section `log` says.
import Foundation
import TestSupport
import Testing

@Suite struct LogSettingsTests {
    /// Returns the log of a service that cannot listen, and therefore ends by itself.
    private func log(of command: String, _ section: String) throws -> [Substring] {
        let folder = try TemporaryFolder()
        let yaml = """
            data: \(folder.url("data").path)
            inputs: [{ topic: t }]
            http: { listen: "192.0.2.1:9469" }
            deliver: { listen: "192.0.2.1:9471" }
            cockpit: { socket: /proc/none/socket }
            \(section)
            """
        let arguments = [try Repository.binary(), command, "--config", try folder.write(yaml, to: "rfmd.yaml")]
        return try Command.run("timeout", ["2"] + arguments).errorText.split(separator: "\n")
    }

    #if SLOW_TESTS
    @Test(arguments: ["run", "cockpit", "deliver", "serve"]) func everyLineIsJSON(command: String) throws {
        let lines = try log(of: command, "log: { format: json }").filter { $0.contains("code") }
        #expect(!lines.isEmpty)
        for line in lines {
            let entry = try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any]
            #expect(entry?["code"] is String, "\(line)")
        }
    }
    #endif

    @Test func theLevelLeavesOutWhatIsLessUrgent() throws {
        #expect(try log(of: "run", "").contains { $0.contains(" NOTICE ") })
        let urgent = try log(of: "run", "log: { level: error }")
        #expect(!urgent.isEmpty && urgent.allSatisfy { $0.contains(" ERROR ") }, "\(urgent)")
    }
}
