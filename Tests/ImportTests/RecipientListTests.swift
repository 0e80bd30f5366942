// Tests reading a campaign's recipient list in the formats that people commonly save it in.
import Import
import Model
import Tables
import Testing

@Suite struct RecipientListTests {
    private func read(_ text: String, _ choose: (inout RecipientList.Choices) -> Void = { _ in }) throws(Refusal)
        -> [String]
    {
        var choices = RecipientList.Choices()
        choose(&choices)
        let list = try RecipientList(
            MemoryFile("list.csv", Array(text.utf8)), choices, zone: .utc, now: 1_800_000_000_000)
        return list.recipients.map { "\($0.customer) \($0.arm) \(CivilTime.text($0.sentAt).prefix(16))" }
    }

    private func problem(_ text: String, _ choose: (inout RecipientList.Choices) -> Void = { _ in }) -> String {
        do throws(Refusal) { return "no error: \(try read(text, choose))" } catch { return error.message }
    }

    @Test func readsWhatExcelSaves() throws {
        let text =
            "\u{FEFF}Kunden;;\r\nKundennummer;Gruppe;Gesendet am\r\n17850.0;A;03.04.2026 09:30\r\n=\"007\";Kontrollgruppe;\r\n;;\r\n8;a;03.04.2026 10:00\r\n"
        #expect(try read(text) == ["17850 A 2026-04-03T09:30", "007 holdout 2026-04-03T09:30", "8 A 2026-04-03T10:00"])
    }

    @Test(arguments: [
        "Ann@x.org\nc7\nc7\n", "Email\nAnn@x.org\nguest\nc7", "customer_id,Emails sent\nann@x.org,1\nc7,2\n",
    ])
    func aListNeedsNothingButIDs(text: String) throws {
        let rows = try read(text) { $0.sentAt = CivilTime.parse("2026-01-02T00:00:00Z") }
        #expect(rows == ["ann@x.org action 2026-01-02T00:00", "c7 action 2026-01-02T00:00"])
    }

    @Test func optionsNameTheColumnsAndTheControlGroup() throws {
        let rows = try read("who,cell,when\nc1,No Mail,3/4/2026\nc2,Coupon,3/24/2026\nc2,Coupon,3/20/2026\n") {
            ($0.customerColumn, $0.groupColumn, $0.sentColumn, $0.control) = ("Who", "cell", "when", "no mail")
        }
        #expect(rows == ["c1 holdout 2026-03-04T00:00", "c2 Coupon 2026-03-20T00:00"])
    }

    @Test(arguments: [
        ("colour,size\nred,4\n", "list.csv has no column that identifies customers"),
        ("id,sent\n", "list.csv has no recipients"),
        ("id\nc1\n", "list.csv does not say when the campaign was sent: add --sent DATE"),
        ("id,sent\nc1,2026-01-02\nc2,soon\n", "list.csv, row 3: 'soon' in 'sent' is not a date"),
        ("id,sent\nc1,03/04/2026\n", "list.csv, row 2: the date '03/04/2026' is ambiguous"),
        ("id,sent\nc1,2062-01-02\n", "list.csv, row 2: the campaign cannot have been sent on 2062-01-02"),
        ("id,sent\nc1,2026-01-02\nc2,2026-02-02\nc3,\n", "list.csv, row 4: the date is empty"),
        ("id,group,sent\nc1,a,2026-01-02\nc2,,2026-01-02\n", "list.csv, row 3: the group is empty"),
        (
            "id,arm,sent\nc1,a,2026-01-02\nc1,b,2026-01-02\n",
            "list.csv, row 3: this customer is in group 'b' here, but in group 'a' in row 2"
        ),
        ("id,Email sent,SMS sent\nc1,2026-01-02,2026-01-05\n", "list.csv, row 2: several columns may say when"),
        ("id,arm,holdout\nc1,a,1\nc2,control,0\n", "list.csv, row 3: '0' in 'holdout' contradicts the group"),
        ("id,Test group\nc1,1\nc2,0\n", "list.csv: 'Test group' looks like a holdout: add --group"),
        ("id,sent\n2.31085E+18,2026-01-02\n", "list.csv, row 2: a spreadsheet has truncated the id"),
    ])
    func errorsSayWhereAndWhatToDo(text: String, message: String) { #expect(problem(text).hasPrefix(message)) }

    @Test(arguments: [
        "id,segment,send date\nc1,Coupon,2026-01-02\nc2,Control,2026-01-02\n",
        "id,segment,group,sent\nc1,VIP,Coupon,2026-01-02\nc2,VIP,Control,2026-01-02\n",
    ])
    func segmentColumnIsTheGroupUnlessThereIsAGroupColumn(text: String) throws {
        #expect(try read(text) == ["c1 Coupon 2026-01-02T00:00", "c2 holdout 2026-01-02T00:00"])
    }

    @Test func aControlGroupInAnUnusedColumnIsAnError() throws {
        let text = "id,gruop,sent\nc1,Coupon,2026-01-02\nc2,Control,2026-01-02\n"
        #expect(problem(text).hasSuffix("add --group 'gruop', or --group none to ignore it"))
        let named = problem("id,cell,sent\nc1,B,2026-01-02\n") { $0.control = "b" }
        #expect(named.contains("add --group 'cell'"))
        let ungrouped = try read(text) { $0.groupColumn = "none" }
        #expect(ungrouped == ["c1 action 2026-01-02T00:00", "c2 action 2026-01-02T00:00"])
    }

    @Test(arguments: [
        ("Holdout", "0", "1"), ("is_control", "f", "t"), ("In control group?", "", "x"), ("Treatment", "1", "0"),
        ("Kontrollgruppe", "FALSCH", "WAHR"), ("是否对照组", "否", "是"), ("Variant,Holdout", "action,no", ",yes"),
        ("Segment,Holdout", "VIP,0.0", "VIP,1.0"), ("Treatment,Control", "1,0", "0,1"), ("Group", "", "Control"),
    ])
    func aFlagMarksTheControlGroup(header: String, treated: String, heldOut: String) throws {
        let rows = try read("id,sent,\(header)\nc1,2026-01-02,\(treated)\nc2,,\(heldOut)\nTotal,,2\n```\n")
        #expect(rows == ["c1 action 2026-01-02T00:00", "c2 holdout 2026-01-02T00:00"])
    }

    @Test(arguments: [("Mailed", "1", "0"), ("Not control", "yes", "no"), ("Holdout", "a", "b")])
    func anUnclearFlagNeedsOptions(header: String, treated: String, heldOut: String) throws {
        let text = "id,sent,\(header)\nc1,2026-01-02,\(treated)\nc2,,\(heldOut)\n"
        #expect(problem(text).contains("--control"))
        let rows = try read(text) { ($0.groupColumn, $0.control) = (header, heldOut) }
        #expect(rows.last == "c2 holdout 2026-01-02T00:00")
    }

    @Test(arguments: ["Last email sent,Send date", "Welcome mail sent,Sent at", "Previous send date,Campaign date"])
    func theDateOfAnotherMessageIsNotTheSendTime(header: String) throws {
        #expect(try read("id,\(header)\nc1,2025-12-24,2026-01-02\n") == ["c1 action 2026-01-02T00:00"])
    }

    @Test(arguments: [
        ("Sender ID", "45678", "45678"), ("Sendungsnummer", "45600", "45601"), ("Pest control", "yes", "no"),
        ("Test account", "yes", "no"),
    ])
    func anUnrelatedColumnIsIgnored(header: String, first: String, second: String) throws {
        let rows = try read("id,Date,\(header)\nc1,2026-01-02,\(first)\nc2,2026-01-02,\(second)\n")
        #expect(rows == ["c1 action 2026-01-02T00:00", "c2 action 2026-01-02T00:00"])
    }

    @Test func spellingsOfAGroupAreOneGroup() throws {
        let rows = try read("id,group,sent\nc1,ab,2026-01-02\nc2,Ab.,\nc3,ａｂ,\nc4,ab+,\n")
        #expect(rows.map { $0.split(separator: " ")[1] } == ["ab", "ab", "ab", "ab+"])
    }

    @Test func onlyTheControlGroupCanBeCalledControl() {
        let message = problem("id,group,sent\nc1,Control,2026-01-02\nc2,b,2026-01-02\n") { $0.control = "b" }
        #expect(message.hasSuffix("rename the other group"))
    }

    @Test func aMisspeltControlGroupIsAnError() {
        let message = problem("id,group,sent\nc1,a,2026-01-02\nc2,none,2026-01-02\n") { $0.control = "non" }
        #expect(message == "--control: the list has no group 'non'. Its groups are 'a', 'none'")
    }
}
