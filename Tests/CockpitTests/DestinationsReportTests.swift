// Tests how the status of the sender, `rfmd deliver`, is reported in the `delivery` field of `/v1/operations`.
import Codec
import Model
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct DestinationsReportTests {
    private func report(_ status: Result<String, TextFailure>) -> String {
        let json = JSONWriter()
        DestinationsReport(status: status).write(to: json)
        return String(decoding: json.out.array, as: UTF8.self)
    }

    @Test func everyFieldIsCopied() {
        let list = """
            "destinations":[{"name":"erp","kind":"webhook","state":"failing","reason":"<b>\\"no\\"","counts":{"read":28,\
            "skipped":1,"waiting":2,"sending":3,"done":4,"refused":5,"in_doubt":6,"discarded":7,"lost":8},"lag":null,\
            "oldest_seconds":1.5,"is_full":true}]
            """
        #expect(report(.success("{\(list)}")) == #""delivery":{"problem":null,\#(list)}"#)
    }

    @Test func theCountsOfStaleAndSkippedActionsAreCopied() {
        let counts = """
            "counts":{"read":3,"skipped":0,"waiting":0,"sending":0,"done":0,"refused":0,"in_doubt":0,"discarded":0,\
            "lost":0,"expired":1,"withdrawn":2}
            """
        let actions = #""actions":[{"playbook":"sale","arm":"A","skipped_again":2,"skipped_cap":7}]"#
        let status = #"{"destinations":[{"name":"erp","kind":"webhook","state":"ok",\#(counts),\#(actions)}]}"#
        #expect([counts, actions].allSatisfy(report(.success(status)).contains))
    }

    @Test func orphanedMessagesAreCopied() {
        let members = """
            "destinations":[],"orphaned":[{"name":"crm","first_expires_at":"2026-01-02T00:00:00.000Z",\
            "last_expires_at":"2026-01-03T00:00:00.000Z","moves_to":null,"messages":5,"actions":4}]
            """
        #expect(report(.success("{\(members)}")) == #""delivery":{"problem":null,\#(members)}"#)
    }

    @Test func anUnreachableSenderIsAProblem() {
        #expect(report(.failure(.init(text: "refused"))) == #""delivery":{"problem":"refused","destinations":[]}"#)
    }

    @Test(arguments: ["", "<html>", "[1]", #"{"destinations":7}"#, #"{"destinations":[{"name":"a"},3]}"#])
    func anotherProgramsResponseIsAProblem(body: String) {
        #expect(report(.success(body)).hasSuffix(#"is listening at deliver.listen","destinations":[]}"#))
    }
}
