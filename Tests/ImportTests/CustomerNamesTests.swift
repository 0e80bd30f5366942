// Tests that the import notices when the files and the live topic use different kinds of customer id. The live topic is
// the Kafka topic that rfmd already reads.
import Import
import Testing

@Suite struct CustomerNamesTests {
    @Test func idsOfTheSameKindMatch() {
        #expect(CustomerNames.mismatch(["17", "a@x.de"], ["a@x.de", "17", "18"]) == nil)
        #expect(CustomerNames.mismatch([], ["a@x.de"]) == nil)
        #expect(CustomerNames.mismatch(["17", "18"], ["21"]) == nil)
        // Guests have no customer number.
        #expect(CustomerNames.mismatch(["17", "18"], ["21", "a@x.de"]) == nil)
    }

    @Test func emailAddressesDoNotMatchCustomerNumbers() throws {
        let message = try #require(CustomerNames.mismatch(["17", "18", "19"], ["a@x.de", "b@x.de"]))
        #expect(
            message.hasPrefix(
                "customers are identified by e-mail address in the files, such as 'a@x.de', and by number"))
        #expect(message.contains("--customers FILE") && message.contains("--buyer COLUMN"))
    }

    @Test func aSingleCustomerIsDescribedInTheSingular() throws {
        let alone = try #require(CustomerNames.mismatch(["17", "18"], ["a@x.de"]))
        #expect(alone.contains("The only customer in the files is not in the live records, and would become two"))
        let shared = try #require(CustomerNames.mismatch(["Ann_W", "zoe"], ["ann_w", "zoe"]))
        #expect(shared.contains("Of the 2 customers in the files, 1 is in the live records, and the other one would"))
    }

    /// A single guest who appears in both the files and the live topic proves nothing about customers who have a
    /// customer number.
    @Test func oneSharedGuestDoesNotHideAMismatch() {
        #expect(CustomerNames.mismatch(["17", "18", "guest@x.de"], ["guest@x.de", "b@x.de", "c@x.de"]) != nil)
    }

    private static let numbers = Set((0..<40).map { "\(482_211 + 17 * $0)" })

    @Test(arguments: [
        (0..<40).map { "+49 170 12345\(10 + $0)" }, (0..<40).map { "017012345\(10 + $0)" },
        (0..<40).map { "138001380\(10 + $0)" }, (0..<40).map { "21255512\(10 + $0)" },
    ])
    func phoneNumbersDoNotMatchCustomerNumbers(phoneNumbers: [String]) throws {
        let message = try #require(CustomerNames.mismatch(Self.numbers, Set(phoneNumbers)))
        #expect(message.contains("by telephone number in the files, such as '\(phoneNumbers[0])'"), "\(message)")
        #expect(
            message.contains(
                "by number in the live records, such as '482211'. None of the 40 customers in the files appear"))
        let reversedMessage = try #require(CustomerNames.mismatch(Set(phoneNumbers), Self.numbers))
        #expect(
            reversedMessage.contains("by number in the files")
                && reversedMessage.contains("by telephone number in the live records"))
    }

    /// A shop's customer numbers grow over time, and some have as many digits as a phone number.
    @Test func customerNumbersOfDifferentLengthsMatch() {
        #expect(CustomerNames.mismatch(Self.numbers, Set((1...5_000).map(String.init))) == nil)
        let customerNumbers = { (from: Int) in Set((0..<40).map { "\(from + 32_767 * $0)" }) }
        #expect(CustomerNames.mismatch(customerNumbers(7_402_118_864_129), customerNumbers(4_211_886_412)) == nil)
        #expect(CustomerNames.mismatch(customerNumbers(7_402_118_864), customerNumbers(7_302_118_864)) == nil)
    }

    @Test func guestEmailsOnlyInLiveRecordsAreAccepted() {
        let live = Self.numbers.union((0..<20).map { "guest\($0)@x.de" })
        #expect(CustomerNames.mismatch(live, ["17", "18", "19"]) == nil)
    }

    @Test(arguments: [("+491701234567", "0170 1234567"), ("00482211", "482211"), ("Ann_W", "ann_w")])
    func differentSpellingOfAnIdIsDetected(live: String, imported: String) throws {
        let message = try #require(CustomerNames.mismatch([live, "zoe"], [imported, "bo"]))
        #expect(
            message.hasPrefix(
                "the same customer appears as '\(imported)' in the files and '\(live)' in the live records"))
    }
}
