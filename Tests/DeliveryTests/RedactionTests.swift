// Tests that a receiver's error loses the destination's secrets, and stays readable.
import Delivery
import Testing
import Webhooks

@Suite struct RedactionTests {
    private func redacted(_ text: String, _ kind: KindName, url: String) -> String {
        var destination = Destination(name: "a", kind: kind)
        destination.url = Secret(url)
        return destination.redacted(text)
    }

    @Test func aDatabaseHidesOnlyItsPasswords() {
        let url = "postgresql://sender:p%40ss@db.example/orders?sslmode=require&sslpassword=key"
        let plain = #"at "db.example": SSL was required for "sender" in "orders"; no keyword"#
        #expect(redacted(plain, .postgres, url: url) == plain)
        #expect(redacted("p@ss, key, \(url)", .postgres, url: url) == "***, ***, ***")
    }

    @Test func parameterNamesAndLongerWordsAreKept() {
        let url = "https://chat.example/webhook/hushhush/QUJDRA==?access_token=0a1b2c3d"
        let plain = "access_token is not valid for webhooks"
        #expect(redacted(plain, .dingtalk, url: url) == plain)
        #expect(redacted("%2fhushhush%2FQUJDRAx 0a1b2c3dx", .dingtalk, url: url) == "%2f***%2F***x ***x")
    }
}
