// Tests receiver-side verification of webhooks, using a known signature.
import Delivery
import Testing
import Webhooks

@Suite struct WebhookVerificationTests {
    @Test func onlyARecentUnchangedRequestWithTheRightSecretIsAuthentic() {
        let headers = [
            "webhook-id": "msg_p5jXN8AQM9LWM0D4loKWxJek", "webhook-timestamp": "1614265330",
            "webhook-signature": "v1,AAAA v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=",
        ]
        let (body, now) = (Array(#"{"test": 2432232314}"#.utf8), Int64(1_614_265_330_000))
        let secret = Secret("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")
        #expect(Webhook.isAuthentic(headers: headers, body: body, secret: secret, now: now))
        #expect(!Webhook.isAuthentic(headers: headers, body: body + [32], secret: secret, now: now))
        #expect(!Webhook.isAuthentic(headers: headers, body: body, secret: Webhook.newSecret(), now: now))
        #expect(!Webhook.isAuthentic(headers: headers, body: body, secret: secret, now: now + 301_000))
        #expect(!Webhook.isAuthentic(headers: [:], body: body, secret: secret, now: now))
    }
}
