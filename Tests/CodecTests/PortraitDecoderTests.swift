// Tests how portrait data is read from a record, and which values are dropped. Portrait data consists of customer
// attributes, order dimensions and click actions.
import Codec
import Model
import Testing

@Suite struct PortraitDecoderTests {
    private static let schema = PortraitSchema(
        attributes: [.init("region", .text), .init("born", .date), .init("marketing", .consent)],
        dimensions: ["product"], actions: ["view", "cart"])

    /// Returns each value in the form "kind field content". If any values were dropped, a final entry gives their
    /// count.
    private func values(
        _ type: String, _ members: String, change: (inout PortraitMapping) -> Void = { _ in }
    ) -> [String] {
        var mapping = Mapping.native(topic: "t").readingNativePortraits(PortraitDecoderTests.schema)
        change(&mapping.portrait)
        let decoder = RecordDecoder(
            mapping, money: MoneyRules(currency: "EUR", exponent: 2), schema: PortraitDecoderTests.schema)
        let record =
            #"{"type":"\#(type)","event_id":"e","customer_id":"c","order_id":"o","amount":"1","occurred_at":"2025-09-01T10:00:00Z",\#(members)}"#
        return Array(record.utf8).withUnsafeBytes { bytes in
            guard case .event = decoder.decode(bytes) else { return ["no event"] }
            let found = PortraitUpdate(decoder.event.pointee.portrait).map { value in
                let text = value.kind == .integer ? String(value.integer) : String(decoding: value.bytes, as: UTF8.self)
                return "\(value.kind) \(value.field) \(text)"
            }
            return found + (decoder.droppedPortraitValues > 0 ? ["dropped \(decoder.droppedPortraitValues)"] : [])
        }
    }

    @Test func attributesAreReadByTheirType() {
        #expect(
            values("profile", #""attributes":{"region":" 华东 ","born":"1980/5/17","marketing":false,"other":1}"#)
                == ["text 0 华东", "integer 1 19800517", "integer 2 0"])
    }

    @Test func onlyAProfileEventClearsAttributes() {
        let members = #""attributes":{"region":"","born":null}"#
        #expect(values("profile", members) == ["cleared 0 ", "cleared 1 "])
        #expect(values("purchase", members).isEmpty)
    }

    @Test func unusableValuesAreDroppedWithoutRejectingTheEvent() {
        let (longest, tooLong) = (String(repeating: "x", count: 255), String(repeating: "x", count: 256))
        let members =
            #""attributes":{"region":{},"born":"soon","marketing":"maybe"},"product":["\#(tooLong)",{},"\#(longest)"]"#
        #expect(values("purchase", members) == ["dimension 0 \(longest)", "dropped 5"])
    }

    @Test func aDimensionIsOneValueOrAList() {
        #expect(values("purchase", #""product":17"#) == ["dimension 0 17"])
        #expect(values("purchase", #""product":["a",null," ",["b"]]"#) == ["dimension 0 a", "dimension 0 b"])
        #expect(values("refund", #""product":"a""#).isEmpty)
    }

    @Test func aWildcardSelectsAMemberOfEachElementAtTheFirstPointerWithValues() {
        let found = values("purchase", #""lines":[{"a/b":{"id":1}},{},{"a/b":{"id":"x"}}],"product":"z""#) {
            $0.dimensions["product"] = .pointers(["/lines/*/name", "/lines/*/a~1b/id", "/product"])
        }
        #expect(found == ["dimension 0 1", "dimension 0 x"])
    }

    @Test func onlyClicksHaveADeclaredAction() {
        #expect(values("click", #""action":"CART""#) == ["action 1 "])
        #expect(
            values("click", #""action":"Product Viewed""#) { $0.actionWords = ["product viewed": "view"] } == [
                "action 0 "
            ])
        #expect(values("click", #""action":"share""#).isEmpty)
        #expect(values("purchase", #""action":"cart""#).isEmpty)
    }

    @Test func constantsApplyToEveryRecord() {
        let found = values("purchase", #""a":1"#) {
            ($0.attributes["region"], $0.dimensions["product"]) = (.constant("north"), .constant("tea"))
        }
        #expect(found == ["text 0 north", "dimension 0 tea"])
    }

    // MARK: Values

    private func integers(_ texts: [String], _ type: PortraitSchema.AttributeType) -> [Int64?] {
        texts.map { Array($0.utf8).withUnsafeBytes { PortraitValue.integer($0, as: type) } }
    }

    @Test func dates() {
        let forms = ["1980-05-17", "1980/5/17", "1980.5.17", "19800517", "1980-05-17T23:00:00Z", "1980-05-17 08:00"]
        #expect(integers(forms, .date).allSatisfy { $0 == 19_800_517 })
        #expect(integers(["1900-01-01", "2000-02-29", "2199-12-31"], .date) == [19_000_101, 20_000_229, 21_991_231])
        let invalid = [
            "1899-12-31", "2200-01-01", "1900-02-29", "1980-13-01", "1980-05", "1980", "17.05.1980", "0000-00-00",
        ]
        #expect(integers(invalid, .date).allSatisfy { $0 == nil })
        #expect(PortraitValue.text(ofDate: 19_800_517) == "1980-05-17")
    }

    @Test func numbersAreRoundedHalfToEven() {
        #expect(
            integers(["-1.5", "1234e-2", "0.0000005", "0.0000015", "999999999999"], .number)
                == [-1_500_000, 12_340_000, 0, 2, 999_999_999_999_000_000])
        #expect(integers(["1000000000000", "-1e12", "1e99", "many"], .number).allSatisfy { $0 == nil })
    }

    @Test func flags() {
        #expect(integers(["TRUE", "Y", "1", "Opted_In", "同意"], .consent).allSatisfy { $0 == 1 })
        #expect(
            integers(["false", "No", "0", "unsubscribed", "否", "Opt-Out", "opted out"], .flag).allSatisfy { $0 == 0 })
        #expect(integers(["implied", "Pending", "confirmed"], .consent) == [2, 3, 4])
        #expect(integers(["not_subscribed", "2"], .consent) + integers(["pending"], .flag) == [nil, nil, nil])
    }
}
