// Tests the advice that `rfmd validate` prints about valid configurations.
import Foundation
import TestSupport
import Testing

#if SLOW_TESTS
@Suite struct AdviceTests {
    private static let consent = "attributes: { marketing: consent }\n"
    private static let list = consent + "cockpit:\n  lists:\n  - name: calls\n"
    private static let klaviyo = "attributes: { email: contact }\ndestinations:\n- name: k\n  kind: klaviyo\n  key: k\n"

    @Test(
        arguments: [
            ("  format: rudderstack\n", "add visitors:", "visitors: { keep: 30d }"),
            ("  format: sensors\n", "add visitors:", "visitors: { keep: 30d }"),
            (consent, "by address needs 'identity'", "identity: {}"),
            ("attributes: { mail: consent, sms: consent }\n", "refusing any one consent", "contact: { consent: mail }"),
            (list, "'calls' includes customers who have opted out", "    contactable: false"),
            (klaviyo, "Klaviyo gets only the customer id", "  contact: email"),
            (klaviyo, "Klaviyo gets only the customer id", "  id_is: external_id"),
            (klaviyo, "no rule limits how often", "contact: { at_most: { times: 2, in: 7d } }"),
            (klaviyo + "contact:\n  quiet: 21:00-09:00\n", "no rule limits", "  at_most: { times: 2, in: 7d }"),
            (klaviyo + "  id_is: email\n", "the customer id itself is sent as 'email'", "  contact: email"),
        ] as [(String, String, String)])
    func adviceEndsWithItsRemedyAndKeepsTheExitCode(settings: String, advice: String, remedy: String) throws {
        let folder = try TemporaryFolder()
        let start = "kafka: { bootstrap: b }\nsnapshots: { folder: \"\(folder.url.path)\" }\ninputs:\n- topic: in\n"
        for added in ["", remedy] {
            let path = try folder.write(start + settings + added, to: "rfmd.yaml")
            let result = try Command.run(try Repository.binary(), ["validate", path])
            #expect(result.status == 0 && result.errorText.contains(advice) == added.isEmpty, "\(result.errorText)")
        }
    }
}
#endif
