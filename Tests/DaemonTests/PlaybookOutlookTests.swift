// Tests what `rfmd restore` and `rfmd resume` say about the playbooks that will run.
import Config
import Settings
import Testing
import Worker

@testable import Commands

@Suite struct PlaybookOutlookTests {
    @Test(arguments: [("2020", true), ("2099", false)])
    func aPastCampaignIsNotSaidToStartAgain(year: String, isPast: Bool) throws {
        let text = """
            kafka: { bootstrap: b }
            inputs: [{ topic: t }]
            playbooks: [{ name: sale, trigger: { once: \(year)-06-01T09:00:00Z } }]

            """
        let file = try Configuration.load(text: Array(text.utf8), file: "f", origin: .operatorFile, usesTopics: false)
        let lines = PlaybookOutlook(file, PublishedState(group: "rfmd")).playbooks
        #expect(lines.contains { $0.contains("reaches only those who still wait") } == isPast)
    }
}
