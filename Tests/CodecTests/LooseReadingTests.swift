// Tests that placeholder email addresses count as missing ids, and that event types match regardless of case and
// surrounding whitespace. Mappings stored by earlier releases must keep the old, strict behaviour in both cases.
import Codec
import Model
import Testing

extension Mapping {
    /// The mapping as earlier releases stored it, for any format except Segment.
    var asReleased: Mapping {
        var mapping = self
        (mapping.kindsIgnoreCase, mapping.ignoresPlaceholderAddresses) = (false, false)
        mapping.triesHeaderAfterPlaceholder = false
        return mapping
    }
}

@Suite struct LooseReadingTests {
    private func record(_ type: String = "purchase", of customer: String = "c") -> String {
        #"{"type":"\#(type)","event_id":"e","order_id":"o","customer_id":"\#(customer)","amount":1,"status":"counts","occurred_at":"2026-01-01T00:00:00Z"}"#
    }

    @Test(arguments: [
        "deleted@site.invalid", " U17@Anonymized.INVALID ", "noemail@shop.de", "No-Reply@amazon.com", "n/a@na.com",
        "no_email@example.com", "anonymous@psgdpr.com", "no@email.com", "customer@noemail.com", "Invalid Request",
    ])
    func aPlaceholderAddressCountsAsAMissingID(address: String) {
        #expect(read(record(of: address)).text == "missing_field customer_id")
        #expect(read(record(of: address), Mapping.native(topic: "t").asReleased).text.hasPrefix("purchase"))
    }

    @Test(arguments: [
        "ann@example.com", "test@example.org", "a@b.example", "x7k2@marketplace.amazon.com", "na@qq.com", "@",
        "5550123@noemail.com", "noemi@mail.com", "guest42@shop.de", "ann@invalid.org",
        "17+ann@users.noreply.github.com",
    ])
    func anAddressOfOneCustomerIsAnID(address: String) {
        #expect(read(record(of: address)).text.hasPrefix("purchase \(address) "))
    }

    /// In a binary-mode CloudEvent, a `subject` member of the data is not the event's subject.
    @Test func theSubjectHeaderIsTriedAfterAPlaceholder() {
        let headers = ["ce_type": "click", "ce_id": "k1", "ce_subject": "c7", "ce_time": "2026-11-23T10:00:00Z"]
        let (mapping, data) = (Mapping.cloudEvents(topic: "t"), #"{"customer_id":"","subject":"sale"}"#)
        #expect(read(data, mapping, headers: headers).text.hasPrefix("click c7 "))
        #expect(read(#"{"customer_id":0}"#, mapping, headers: headers).text.hasPrefix("click c7 "))
        #expect(read(data, mapping.asReleased, headers: headers).text.hasPrefix("click sale "))
    }

    @Test func theNextPathIsTriedAfterAPlaceholderAddress() {
        let call =
            #"{"event":"Cart Viewed","messageId":"m","userId":"none@none.com","anonymousId":"a1","timestamp":"2026-01-01T00:00:00Z"}"#
        #expect(read(call, .segment(topic: "t")).text.hasPrefix("click a1 "))
    }

    @Test(arguments: ["purchase", "refund", "click", "order"]) func eventTypesIgnoreCaseAndWhitespace(kind: String) {
        for spelling in [kind.uppercased(), " \(kind)\\t"] {
            #expect(read(record(spelling)).text.hasPrefix(kind))
            #expect(read(record(spelling), Mapping.native(topic: "t").asReleased).text == "skipped")
        }
    }

    @Test func aCloudEventTypeMayHaveCapitals() {
        let mapping = Mapping.cloudEvents(topic: "t")
        #expect(read(record("com.shop.Purchase.V2"), mapping).text.hasPrefix("purchase"))
        #expect(read(record("com.shop.Repurchase"), mapping).text == "skipped")
        #expect(read(record("com.shop.Purchase"), mapping.asReleased).text == "skipped")
    }

    @Test func kindsThatDifferOnlyInCaseStayApart() {
        var mapping = Mapping.native(topic: "t")
        mapping.setKinds(["Sale": .purchase, "SALE": .refund])
        #expect(read(record("Sale"), mapping).text.hasPrefix("purchase"))
        #expect(read(record("SALE"), mapping).text.hasPrefix("refund"))
        mapping.setKinds(["Sale": .purchase])
        #expect(read(record("SALE"), mapping).text.hasPrefix("purchase"))
    }
}
