// Tests the spelling of log codes, and that each message keeps its `MESSAGE_ID` in the systemd journal.
import Model
import Telemetry
import Testing

@Suite struct LogCodeTests {
    private func messageID(_ code: LogCode, _ text: String) -> String? {
        let entry = LogEntry(level: .warning, code: code, message: text, fields: [], timestamp: 0)
        let prefix = "MESSAGE_ID="
        let fields = entry.journalFields.map { String(decoding: $0, as: UTF8.self) }
        guard let field = fields.first(where: { $0.hasPrefix(prefix) }) else { return nil }
        return String(field.dropFirst(prefix.count))
    }

    private func digest(of text: String) -> String { Digest(of: Array(text.utf8)).description }

    @Test func codesAreSnakeCase() {
        for code in LogCode.allCases {
            let isSnakeCase = code.rawValue.wholeMatch(of: /[a-z][a-z_]+/) != nil
            #expect(isSnakeCase, "\(code.rawValue)")
        }
    }

    /// Earlier releases derived each id from the message's text. Those ids must survive any change of wording.
    @Test func aRewordedMessageKeepsItsReleasedID() {
        let released: [(code: LogCode, text: String, id: String)] = [
            (.starting, "rfmd starts", "06ad0c86e23f1d11948c12126913fc7d"),
            (.ready, "ready: records flow", "ecb187492321c57369b1dcb0abf24fc5"),
            (.fatalError, "rfmd cannot go on", "5783325f44ff5dc1cdaed2e1e03f193e"),
            (.librdkafka, "librdkafka", "cfaf9aa8f18a082dcfc802b70de847ce"),
            (.shardRebuilt, "state given up and begun anew", "17eb1fdea9d16f744fda8730ece80666"),
            (.followerReplayMismatch, "the daemon's batch came out otherwise here", "7813a0092e91769437f87109ffdf1647"),
        ]
        for message in released {
            #expect(digest(of: message.text) == message.id)
            #expect(messageID(message.code, "any other wording") == message.id)
        }
    }

    @Test func aNewCodeDerivesItsIDFromTheCode() {
        #expect(messageID(.configWarning, "any wording") == "c0014df9d64549e4fa7f73446fa70ae7")
        #expect(messageID(.configWarning, "any other wording") == digest(of: "config_warning"))
    }

    /// Some messages contain topic names or numbers, which must not affect the message id.
    @Test func noIDDependsOnTheText() {
        for code in LogCode.allCases {
            #expect(messageID(code, "one wording") == messageID(code, "another wording"), "\(code.rawValue)")
        }
    }
}
