// Unit tests for parsing amounts, times, record paths and patterns from strings.
import Model
import Testing

@testable import Intake

@Suite struct TextTests {
    private func amount(_ text: String, _ sign: Character? = nil) -> String {
        Array(text.utf8).withUnsafeBytes { bytes in
            do throws(AmountText.Problem) {
                let amount = try AmountText(bytes, decimalSeparator: sign?.asciiValue)
                let buffer = ByteBuffer()
                guard let units = try? amount.number.minorUnits(exponent: 4) else { return "digits" }
                buffer.appendDecimal(units, places: 4)
                var number = String(decoding: buffer.bytes, as: UTF8.self)
                while number.last == "0" { number.removeLast() }
                if number.last == "." { number.removeLast() }
                return ([number] + amount.currencies.prefix(1)).joined(separator: " ")
            } catch { return "\(error)" }
        }
    }

    @Test(arguments: [
        ("12.50", "12.5"), ("1,234.50", "1234.5"), ("1.234,50", "1234.5"), ("59,90", "59.9"), ("59,9", "59.9"),
        ("1,234,567", "1234567"), ("1.234.567", "1234567"), ("1'234.50", "1234.5"), ("1 234,50", "1234.5"),
        ("1\u{202F}234,50 €", "1234.5 EUR"), ("€ 59.90", "59.9 EUR"), ("12.00 EUR", "12 EUR"), ("-$5.00", "-5 USD"),
        ("(5.00)", "-5"), ("5.00-", "-5"), ("\u{2212}5,00", "-5"), ("59,-", "59"), ("CHF 12.\u{2013}", "12 CHF"),
        ("1.500 €", "ambiguous"), ("1.500,00 €", "1500 EUR"), ("¥268.00", "268 CNY"),
        ("268元", "268 CNY"), ("1,23,456.78", "123456.78"), ("0,123", "0.123"), (" 7 ", "7"),
        ("US$ 1,000.00", "1000 USD"),
        ("1,234", "ambiguous"), ("12,34,5", "noAmount"), ("1.2.3", "noAmount"), ("abc", "noAmount"), ("", "noAmount"),
        ("12 apples", "noAmount"), ("1,234.5.6", "noAmount"), ("12%", "noAmount"), ("--", "noAmount"),
        ("99999999999999999999", "tooLarge"),
    ])
    func parsesHumanFormattedAmounts(text: String, expected: String) { #expect(amount(text) == expected, "\(text)") }

    @Test(arguments: [
        ("(5.00) EUR", "-5 EUR"), ("(1.234,56) €", "-1234.56 EUR"), ("($5.00)", "-5 USD"), ("€ (5.00)", "-5 EUR"),
        ("(59,-)", "-59"), ("12.50 (EUR)", "12.5 EUR"), ("(EUR) 12.50", "12.5 EUR"), ("-12.50 (EUR)", "-12.5 EUR"),
        ("(EUR) -12.50", "-12.5 EUR"),
    ])
    func onlyParenthesesAroundTheDigitsMeanANegativeAmount(text: String, expected: String) {
        #expect(amount(text) == expected, "\(text)")
    }

    @Test func explicitDecimalSeparatorResolvesAmbiguity() {
        #expect(amount("1,234", ",") == "1.234")
        #expect(amount("1,234", ".") == "1234")
        #expect(amount("1.234", ",") == "1234")
        #expect(amount("59.90", ",") == "noAmount")
    }

    private func time(_ text: String) -> String {
        describe(Array(text.utf8).withUnsafeBytes { TimeText($0) })
    }

    private func describe(_ time: TimeText?) -> String {
        switch time {
        case nil: "none"
        case .timestamp(let instant)?: CivilTime.text(instant)
        case .local(let local)?: "local \(CivilTime.text(local))"
        case .date(let day)?: "date \(CivilTime.text(day).prefix(10))"
        }
    }

    @Test(arguments: [
        ("2025-09-14T10:12:31+02:00", "2025-09-14T08:12:31.000Z"),
        ("2025-09-14 08:12:31 UTC", "2025-09-14T08:12:31.000Z"),
        ("2025-09-14 10:12:31.5 +0200", "2025-09-14T08:12:31.500Z"),
        ("2025-09-14 16:12:31", "local 2025-09-14T16:12:31.000Z"),
        ("2025-09-14T16:12", "local 2025-09-14T16:12:00.000Z"), ("2025/9/4 8:05:00", "local 2025-09-04T08:05:00.000Z"),
        ("20250914161231", "local 2025-09-14T16:12:31.000Z"), ("20250914", "date 2025-09-14"),
        ("2025-09-14", "date 2025-09-14"),
        ("2025-09-14T16:12:31.123456", "local 2025-09-14T16:12:31.123Z"),
        ("14.09.2025", "none"), ("09/14/2025", "none"), ("2025-13-01", "none"), ("2025-02-30", "none"),
        ("yesterday", "none"),
        ("2025-09-14 25:00:00", "none"), ("2025-09-14 10:00:00 CEST", "none"), ("", "none"), ("2025", "none"),
        ("2025-09-14 10:00:00 +02:00x", "none"),
    ])
    func parsesMachineFormattedTimestamps(text: String, expected: String) { #expect(time(text) == expected, "\(text)") }

    @Test(arguments: [
        ("14.09.2025", "date 2025-09-14"), ("3.4.2025 10:12", "local 2025-04-03T10:12:00.000Z"),
        ("14.09.2025 10:12:31 +02:00", "2025-09-14T08:12:31.000Z"), ("09.14.2025", "none"), ("14.09.25", "none"),
        ("14/09/2025", "none"), ("12.50", "none"),
    ])
    func dottedDatesAreDayFirst(text: String, expected: String) {
        #expect(describe(Array(text.utf8).withUnsafeBytes { TimeText(dotted: $0) }) == expected, "\(text)")
    }

    @Test(arguments: [
        ("/a b/~1~0", nil), ("/a/*/b", nil), ("/a/[k=v/w][x=y]/b", nil), ("record/a", nil), ("header/X-Topic", nil),
        ("key", nil),
        ("timestamp", nil), ("record", nil),
        ("a/b", 0), ("", 0), ("header", 0), ("headers/x", 0), ("/a~2", 2), ("/a/[k]", 3), ("/a[k=v]", 2),
        ("/a/[k=v", 3),
        ("/a/[k=v]b", 8),
    ])
    func pathIsParsedOrItsErrorIsLocated(text: String, offset: Int?) {
        do throws(RecordPath.Problem) {
            _ = try RecordPath(text)
            #expect(offset == nil, "\(text)")
        } catch { #expect(error.offset == offset, "\(text): \(error)") }
    }

    @Test(arguments: [
        ("paid", " PAID ", true), ("paid", "unpaid", false), ("test*", "Test order", true),
        ("*.created", "order.created", true),
        ("*.created", "created", false), ("a*b*c", "a-b-b-c", true), ("a*b*c", "ac", false), ("*", "x", true),
        ("20", "20", true),
        ("Заказ", "ЗАКАЗ", true), ("a*a", "a", false), ("", "", true), ("", "x", false),
    ])
    func patternIgnoresCaseAndSurroundingSpaces(pattern: String, text: String, shouldMatch: Bool) {
        let matches = Array(text.utf8).withUnsafeBytes { TextPattern(pattern).matches($0) }
        #expect(matches == shouldMatch, "pattern \(pattern), text \(text)")
    }
}
