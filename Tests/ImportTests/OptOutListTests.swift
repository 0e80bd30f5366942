// Tests `--opt-outs`, and that a list of addresses is never taken for a customer export in silence.
import Intake
import Model
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

@Suite struct OptOutListTests {
    private static let orders = """
        Order ID,Customer ID,Email,Order Date,Total
        1,7,ann@x.de,2025-09-14,5.00
        2,,bo@x.de,2025-09-15,6.00
        3,9,cy@x.de,2025-09-16,7.00
        """

    private func read(
        _ lists: [String], orders: String? = nil, payments: String? = nil, customers: String? = nil,
        exported: String? = nil,
        _ change: (inout ImportEnvironment) -> Void = { _ in }
    ) throws(Refusal) -> Importer {
        var environment = ImportEnvironment(now: 1_796_083_200_000, zones: SystemZones.load, progress: { _, _ in })
        (environment.currency, environment.identity) = ("EUR", IdentityPolicy())
        environment.schema = PortraitSchema(
            attributes: [.init("marketing", .consent), .init("email", .contact), .init("name", .contact)])
        change(&environment)
        var choices = ImportChoices()
        choices.exportTime = exported.flatMap { CivilTime.parse($0) }
        return try Importer(
            [orders, payments].compactMap { $0.map { MemoryFile($0) } },
            customers: customers.map { MemoryFile("list.csv", Array($0.utf8)) },
            optOuts: lists.map { MemoryFile("list.csv", Array($0.utf8)) }, choices, environment)
    }

    private func refusals(_ importer: Importer, of consent: String = "marketing") -> [(id: String, day: Substring)] {
        var found: [(String, Substring)] = []
        importer.forEachEvent { event in
            guard String(decoding: event.json, as: UTF8.self).contains("\"\(consent)\":false") else { return }
            found.append((event.customer, CivilTime.text(event.time).prefix(10)))
        }
        return found
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ("list.csv", "ann@shop.example\nben@shop.example\n", true),
        ("list.csv", "email\nann@shop.example\n", true),
        ("list.csv", "email,unsubscribed\nann@shop.example,yes\nben@shop.example,2026-03-01\n", true),
        ("list.csv", "email,status\nann@shop.example,unsubscribed\n", true),
        ("unsubscribed_members.csv", "Email Address,First Name\nann@shop.example,Ann\n", true),
        ("customers.csv", "Email Address,First Name\nann@shop.example,Ann\n", false),
        ("unsubscribed.csv", "email,unsubscribed\nann@shop.example,yes\nben@shop.example,no\n", false),
        ("unsubscribed.csv", "email,unsubscribed\nann@shop.example,yes\nben@shop.example,\n", false),
        ("list.csv", "email,status\nann@shop.example,unsubscribed\nben@shop.example,active\n", false),
        ("liste.csv", "Email,Abgemeldet\nann@shop.example,ja\nben@shop.example,nein\n", false),
        ("list.csv", "Email,Email Suppressions\nann@shop.example,[]\n", false),
        ("list.csv", "邮箱,状态\nann@shop.example,已退订\nben@shop.example,未退订\n", false),
        ("list.csv", "email,Do not call\nann@shop.example,yes\n", false),
        ("customers_without_optouts.csv", "Email Address,First Name\nann@shop.example,Ann\n", false),
        ("export.csv", "Email Address,UNSUB_TIME,UNSUB_REASON\nann@shop.example,2026-03-01 09:00:00,\n", true),
        // The suppression lists of SendGrid, Mailgun, Postmark, Amazon SES, Klaviyo, Brevo and listmonk.
        ("export.csv", "email,created\nann@shop.example,1772355600\n", true),
        ("export.csv", "status,reason,email,created\n5.1.1,550 No such user,ann@shop.example,1772355600\n", true),
        ("export.csv", "address,code,error,created_at\nann@shop.example,550,No such user,2026-03-01\n", true),
        (
            "export.csv", "EmailAddress,SuppressionReason,Origin,CreatedAt\nann@shop.example,HardBounce,Recipient,\n",
            true
        ),
        ("export.csv", "EmailAddress,Reason,LastUpdateTime\nann@shop.example,COMPLAINT,2026-03-01\n", true),
        ("export.csv", "Email,Name,Email Suppressions\nann@shop.example,Ann,\"[{\"\"reason\"\": \"\"X\"\"}]\"\n", true),
        ("export.csv", "EMAIL,LASTNAME,EMAIL_BLACKLISTED\nann@shop.example,Lee,Yes\n", true),
        ("export.csv", "uuid,email,name,status\n1,ann@shop.example,Ann,blocklisted\n", true),
        // Those of SparkPost, Mailchimp and HubSpot, and the lists in the cells of Klaviyo and Brevo.
        ("export.csv", "recipient,type,description\nann@shop.example,non_transactional,\n", true),
        ("cleaned_email_audience_export_5f.csv", "Email Address,CLEAN_TIME\nann@shop.example,2026-03-01\n", true),
        ("export.csv", "Email,Portal Bounce,Portal Unsubscribe\nann@shop.example,UNKNOWN_USER,FALSE\n", true),
        ("export.csv", "Email,Portal Bounce,Portal Unsubscribe\nann@shop.example,FALSE,FALSE\n", false),
        ("export.csv", "Email,Email Suppressions\nann@shop.example,\"[\"\"INVALID_EMAIL\"\"]\"\n", true),
        ("export.csv", "Email,Email Suppressions\nann@shop.example,[]\n", false),
        ("export.csv", "EMAIL;_BLOCKLISTED\nann@shop.example;['email_marketing']\n", true),
        ("export.csv", "EMAIL;_BLOCKLISTED\nann@shop.example;['sms_marketing']\n", false),
        ("2026-03 suppressions.csv", "Email,Name\nann@shop.example,Ann\n", true),
        ("form.csv", "Timestamp,Email Address\n2026-03-01,ann@shop.example\n", false),
        ("list.csv", "email,type\nann@shop.example,unsubscribed\nben@shop.example,active\n", false),
        ("cleaned_orders.csv", "order,email,total\n1,ann@shop.example,twelve\n", false),
        ("customers_after_suppression.csv", "Email,Name\nann@shop.example,Ann\n", false),
        ("unsubscribed_after_2024.csv", "Email,Name\nann@shop.example,Ann\n", true),
        ("unsubscribed_removed.csv", "Email,Name\nann@shop.example,Ann\n", false),
        ("not-unsubscribed.csv", "Email,Name\nann@shop.example,Ann\n", false),
        ("export.csv", "email,status,created\nann@shop.example,active,2026-03-01\n", false),
        ("orders.csv", "order,email,total\n1,ann@shop.example,twelve\n", false),
        ("notes.txt", "Dear all\nplease write\nto\nann@shop.example\n", false),
    ])
    func onlyAnEvidentListIsRecognised(name: String, text: String, isList: Bool) {
        let environment = ImportEnvironment(now: 0, zones: { _ in nil }, progress: { _, _ in })
        #expect(Importer.isOptOutList(MemoryFile(name, Array(text.utf8)), environment) == isList)
    }

    @Test(arguments: [
        "ann@x.de\nbo@x.de", "Email\nann@x.de\nbo@x.de\n", "\u{FEFF}ANN@X.DE\r\n\r\n Bo@x.de \r\nann@x.de\r\n",
        "\nAbgemeldet\n\n\"ann@x.de\"\nmailto:bo@x.de\n", "ann@x.de, bo@x.de", "ann@x.de;\nbo@x.de;\n",
        "Email\nLee, Ann <ann@x.de>\nbo@x.de\n", "Email,First Name\nann@x.de,Ann\nbo@x.de,Bo\n",
        "Opt-outs\nSender;Recipient\nshop@x.de;ann@x.de\nshop@x.de;bo@x.de\n",
        "'ann@x.de'; Bo (bo@x.de)", "\u{202A}ann@x.de\u{202C}\nEmail:bo@x.de.\n", "ann@x.de，bo@x.de\u{200B}",
        "Name,Email\nAnn,ann@x.de\nLee, Bo,bo@x.de\n", "Email,Work email\nann@x.de,\n,bo@x.de\n",
        // Mailchimp and Klaviyo.
        "Email Address,First Name,MEMBER_RATING,OPTIN_TIME,UNSUB_TIME,UNSUB_CAMPAIGN_TITLE,UNSUB_REASON,NOTES\n"
            + "ann@x.de,Ann,2,2023-01-02 08:00:00,2024-02-03 09:00:00,Spring,NORMAL,\"referred by cy@x.de\"\n"
            + "bo@x.de,Bo,2,2023-01-02 08:00:00,,,,\n",
        "Email,Klaviyo ID,Phone Number,Email Marketing Consent,Email Suppressions\n"
            + "ann@x.de,01H,,UNSUBSCRIBED,\nbo@x.de,01J,,SUBSCRIBED,\"[{\"\"reason\"\": \"\"USER_SUPPRESSED\"\"}]\"\n",
    ])
    func everybodyInAListRefuses(list: String) throws {
        let alone = try read([list])
        #expect(refusals(alone).map(\.id) == ["ann@x.de", "bo@x.de"] && !alone.lacksProfileTime && !alone.isEmpty)
        #expect(alone.summary == "Portraits\n  2 people have opted out in list.csv\n  2 people get a profile\n")
        for identity in [IdentityPolicy(), nil] {
            let importer = try read([list], orders: Self.orders) { $0.identity = identity }
            #expect(refusals(importer).map(\.id) == ["7", "bo@x.de"])
            #expect(importer.summary.contains("2 people get a profile, 2 of them with orders\n"))
            #expect(importer.summary.contains("without 'identity'") == (identity == nil))
        }
    }
    #endif

    @Test func anOptOutIsDatedByTheExportOrElseNow() throws {
        #expect(refusals(try read(["ann@x.de"], orders: Self.orders)).map(\.day) == ["2026-12-01"])
        #expect(refusals(try read(["ann@x.de"], exported: "2026-03-01T09:00:00Z")).map(\.day) == ["2026-03-01"])
    }

    @Test func anOptOutWithdrawsWhatAnUnsubscribeDoes() throws {
        for (chosen, count) in [(nil, 1), ("marketing", 0)] as [(String?, Int)] {
            let importer = try read(["ann@x.de"]) {
                $0.schema = PortraitSchema(attributes: [.init("sms", .consent), .init("marketing", .consent)])
                $0.contactConsent = chosen
            }
            #expect(refusals(importer).count == 1 && refusals(importer, of: "sms").count == count)
        }
        let newShop = try read(["ann@x.de"]) { ($0.schema, $0.detectsStandardFields) = (PortraitSchema(), true) }
        #expect(newShop.schema.names == ["marketing"] && refusals(newShop).count == 1)
    }

    @Test func aCustomerExportGivesTheAccountsWithoutIdentity() throws {
        let importer = try read(["ann@x.de", "bo@x.de"], customers: "Customer ID,Email\n7,Ann@x.de\n") {
            $0.identity = nil
        }
        #expect(refusals(importer).map(\.id) == ["7", "bo@x.de"])
    }

    @Test func anOptOutReachesTheProvidersSubscriberWithoutIdentity() throws {
        let payments = """
            id,Created date (UTC),Amount,Currency,Status,Customer ID,Customer Email
            ch_000000001,2025-09-20 06:00:00,9.00,eur,Paid,cus_Di,Di@x.de
            ch_000000002,2025-09-21 06:00:00,9.00,eur,Paid,cus_Ann,ann@x.de
            """
        let importer = try read(["ann@x.de\ndi@x.de"], orders: Self.orders, payments: payments) { $0.identity = nil }
        #expect(Set(refusals(importer).map(\.id)) == ["7", "cus_Di", "di@x.de"])
    }

    @Test func rowsWithoutAnAddressAreReported() throws {
        let summary = try read(["Email\nann@x.de\nbo at x.de\n\n"]).summary
        #expect(summary.contains("Left out: 1 row without an email address, such as row 3\n"))
    }

    @Test(arguments: [
        ("Customer ID,Name\n7,Ann\n", "has no email address"),
        ("c7\nc8\n", "To opt out by id, pass --customers"),
        ("Email,Status\nann@x.de,unsubscribed\nbo@x.de,Subscribed\n", "row 3 says 'subscribed'"),
        ("Email,Accepts Email Marketing\nann@x.de,no\nbo@x.de,Yes\n", "row 3 says 'yes'"),
    ])
    func anotherKindOfFileIsRefused(list: String, problem: String) {
        let refusal = #expect(throws: Refusal.self) { try read([list]) }
        #expect(refusal?.message.contains(problem) == true)
    }

    @Test func optOutsNeedAConsent() {
        let refusal = #expect(throws: Refusal.self) { try read(["ann@x.de"]) { $0.schema = PortraitSchema() } }
        #expect(refusal?.message.contains("marketing: consent") == true)
    }

    #if SLOW_TESTS
    @Test(arguments: ["ann@x.de\ndi@x.de\n", "Email\ndi@x.de\n", "Email,First Name\nann@x.de,Ann\ndi@x.de,Di\n"])
    func aListOfAddressesIsNoCustomerExport(list: String) {
        for orders in [nil, Self.orders, "Order ID,Email,Order Date,Total\n1,ann@x.de,2025-09-14,5.00\n"] {
            let refusal = #expect(throws: Refusal.self) { try read([], orders: orders, customers: list) }
            #expect(refusal?.message.contains("--opt-outs") == true)
        }
    }
    #endif

    @Test func aCustomerExportWithoutAConsentGetsAWarning() throws {
        let named = try read([], orders: Self.orders, customers: "Email,Name\nann@x.de,Ann Lee\n").summary
        #expect(named.contains("Warning: list.csv has no column about consent, so it opts nobody out"))
        let dated = try read([], customers: "Email,Unsubscribed at\nann@x.de,2025-02-13\n").summary
        #expect(!dated.contains("Warning") && dated.contains("1 person gets a profile"))
    }
}
