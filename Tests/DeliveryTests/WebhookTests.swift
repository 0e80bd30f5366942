// Tests `webhook` destinations against a Standard Webhooks test vector that the official library accepts.
import Delivery
import HTTPClient
import Testing
import Webhooks

@Suite struct WebhookTests {
    @Test func requestIsSignedWithEverySecret() {
        var destination = Destination(name: "erp", kind: .webhook)
        destination.url = Secret("https://erp.example/in")
        destination.secrets = [
            Secret("whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="),
            Secret("whsec_ICEiIyQlJicoKSorLC0uLzAxMjM0NTY3"),
        ]
        let body = Array(#"{"type":"rfm.churn.warning.raised.v1","subject":"客7"}"#.utf8)
        let message = Message(number: 1, id: "5f0c7d1e9ab34c628d10f2a7be4496d3-3-1415-7", body: body)
        let (request, included) = Webhook.request(for: [message], to: destination, now: 1_767_225_600_999)
        #expect(request.url == "https://erp.example/in" && request.body == body && included == [0])
        #expect(
            request.headers.map { "\($0.name): \($0.value)" } == [
                "Content-Type: application/json", "webhook-id: \(message.id)", "webhook-timestamp: 1767225600",
                "webhook-signature: v1,RPyoCSkleDR6DcWuLh7Vsd0ayxn8N+Of2Psfaziy3ag= v1,oRJP2YijZoNHNlTkoPRWzAAIhgFrPqaLabmS5i1sFrU=",
            ])
    }

    @Test func keyIsTheDecodedSecret() {
        #expect(Signing.standardKey(of: Secret("whsec_ICEiIyQlJicoKSorLC0uLzAxMjM0NTY3")) == Array(32..<56))
        #expect(Signing.standardKey(of: Secret("whsec_AAEC")) == nil)
        #expect(Signing.standardKey(of: Secret("whsec_this is not base64, although it is long")) == nil)
    }

    @Test func eachHTTPStatusHasItsVerdict() {
        func verdict(_ status: Int, retryAfter: Int64? = nil) -> Verdict {
            Webhook.verdict(on: WebPool.Response(status: status, retryAfter: retryAfter), count: 1, now: 0)
        }
        #expect(verdict(200) == .done() && verdict(204) == .done())
        #expect(verdict(307) == .misconfigured("HTTP 307") && verdict(401) == .misconfigured("HTTP 401"))
        #expect(verdict(400) == .rejected("HTTP 400") && verdict(410) == .gone("HTTP 410"))
        #expect(verdict(429) == .slowDown(nil) && verdict(503, retryAfter: 5_000) == .slowDown(5_000))
        #expect(verdict(500) == .unavailable("HTTP 500") && verdict(504) == .unknown("HTTP 504"))
    }
}
