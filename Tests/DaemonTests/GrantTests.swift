// Replays records of several formats, to test for which address a grant counts, and what an anonymous call may change.
import Foundation
import TestSupport
import Testing

@Suite struct GrantTests {
    /// Returns each change of one customer's consent, and the reason of each withdrawal.
    /// `DAY` in the nth record stands for the nth of March, and `DAY2` for the second.
    private func consents(
        of customer: String = "7", _ format: String, _ records: [String], settings: String = "identity: {}",
        attributes: String = "email: contact", consent: String = "marketing"
    ) throws -> [String] {
        let text = """
            inputs: [{ topic: t, format: \(format) }]
            preset: none
            attributes: { \(consent): consent, \(attributes) }
            ladders:
              - name: reach
                rungs:
                  - { name: granted, when: "customer.\(consent)" }
                  - { name: refused, when: "customer.\(consent) == false" }
                  - { name: unknown }
            \(settings)
            """
        let lines = zip(1..., records).map { day, record in
            record.replacing(/DAY(\d?)/) { "\"2025-03-0\($0.1.isEmpty ? "\(day)" : String($0.1))T10:00:00Z\"" }
                .replacing("NUMBER", with: "\(day)")
        }
        let folder = try TemporaryFolder()
        let run = try Command.run(
            try Repository.binary(), ["replay", "-", "-c", try folder.write(text, to: "rfmd.yaml")],
            input: Data(lines.joined(separator: "\n").utf8))
        try #require(run.status == 0 && !run.errorText.contains(#""reason""#), "\(run.errorText)")
        return run.outputText.split(separator: "\n").filter { $0.contains(#""customer_id":"\#(customer)""#) }
            .compactMap { $0.firstMatch(of: /"(?:to|reason)":"(\w+)"/).map { String($0.1) } }
    }

    private static func profile(_ email: String?, _ consent: String? = nil, id: String = "7", _ more: String = "")
        -> String
    {
        let attributes = [email.map { #""email":"\#($0)""# }, consent.map { #""marketing":"\#($0)""# }]
        let time = more.contains("occurred_at") ? "" : #","occurred_at":DAY"#
        return #"{"type":"profile","event_id":"eNUMBER","customer_id":"\#(id)"\#(time)\#(more),"#
            + #""attributes":{\#(attributes.compactMap { $0 }.joined(separator: ","))}}"#
    }

    private static let (ann, work, bea) = ("ann@b.org", "ann@work.org", "bea@b.org")

    // MARK: Addresses

    @Test(arguments: ["", "identity: {}"], ["true", "implied"])
    func aGrantCountsWhileItsAddressIsTheCustomers(settings: String, grant: String) throws {
        let records = [
            Self.profile(Self.ann, grant), Self.profile("Ann <ANN@b.org>"), Self.profile(Self.work),
            Self.profile(Self.work, "implied"), Self.profile(Self.bea), Self.profile(Self.ann),
        ]
        let expected = ["granted", "unknown", "granted", "unknown", "granted"]
        #expect(try consents("native", records, settings: settings) == expected)
    }

    @Test func aLateGrantOfTheOldAddressDoesNotCount() throws {
        let records = [
            Self.profile(Self.work, nil, #","occurred_at":DAY2"#),
            Self.profile(Self.ann, "true", #","occurred_at":DAY1"#),
        ]
        #expect(try consents("native", records) == ["unknown"])
    }

    @Test func aGrantWithoutAnAddressOrForAnotherChannelStaysValid() throws {
        let moves = [Self.profile(Self.ann), Self.profile(Self.work)]
        #expect(try consents("native", [Self.profile(nil, "true")] + moves) == ["granted"])
        for name in ["sms_offers", "wechat_offers"] {
            let grant = Self.profile(Self.ann, "true").replacing("marketing", with: name)
            #expect(try consents("native", [grant] + moves, consent: name) == ["granted"])
        }
    }

    @Test(arguments: ["mail", "work_email", "email_address"]) func aPostalAddressIsNoEmailAddress(name: String) throws {
        func profile(_ email: String, street: String, _ consent: String? = nil) -> String {
            Self.profile(email, consent).replacing(#""email""#, with: #""mailing_address":"\#(street)","\#(name)""#)
        }
        let (grant, attributes) = (profile(Self.ann, street: "1", "true"), "mailing_address: contact, \(name): contact")
        #expect(try consents("native", [grant, profile(Self.ann, street: "2")], attributes: attributes) == ["granted"])
        let changes = try consents("native", [grant, profile(Self.work, street: "1")], attributes: attributes)
        #expect(changes == ["granted", "unknown"])
    }

    @Test func aGrantWithoutAnEmailBelongsToAnIDThatIsAnAddress() throws {
        let grant = Self.profile(nil, "true", id: Self.ann)
        let moved = Self.profile(Self.work, id: Self.ann)
        #expect(try consents(of: Self.ann, "native", [grant, moved]) == ["granted", "unknown"])
        let link = Self.profile(Self.ann, nil, #","also":["\#(Self.ann)"]"#)
        #expect(try consents("native", [grant, link, Self.profile(Self.work)]).suffix(2) == ["granted", "unknown"])
    }

    @Test func aGuestsGrantCountsForAnAccountWithoutAnEmail() throws {
        let records = [Self.profile(nil, "true", id: Self.ann), Self.profile(nil, nil, #","also":["\#(Self.ann)"]"#)]
        #expect(try consents("native", records + [Self.profile(Self.work)]).suffix(2) == ["granted", "unknown"])
    }

    @Test func aGrantBelongsToTheAddressOfAnAlias() throws {
        let also = #","also":["\#(Self.ann)"]"#
        let stories = [
            [Self.profile(nil, "true", also)],
            [Self.profile(Self.ann, nil, also), Self.profile(nil, "true", id: Self.ann)],
        ]
        for records in stories {
            let moves = [Self.profile(Self.work), Self.profile(Self.ann)]
            #expect(try consents("native", records + moves).suffix(3) == ["granted", "unknown", "granted"])
        }
    }

    /// An order may repeat an outdated `pending`, and a grant without an address is valid for every address.
    @Test func onlyALiveProfilesPendingEndsAGrantWithoutAnAddress() throws {
        let order = Self.profile(Self.work, "pending", #","amount":"5""#).replacing("profile", with: "purchase")
        let (grant, signUp) = (Self.profile(nil, "true"), Self.profile(Self.work, "pending"))
        #expect(try consents("native", [grant, order]) == ["granted"])
        #expect(try consents("native", [grant, signUp]) == ["granted", "unknown"])
        #expect(try consents("native", [Self.profile(nil, "implied"), order]) == ["granted", "unknown"])
    }

    @Test func aRefusalEndsTheGrantsOfAllAddresses() throws {
        let records = [
            Self.profile(Self.ann, "true"), Self.profile(nil, "false"), Self.profile(Self.work, "true"),
            Self.profile(Self.ann, "implied"),
        ]
        #expect(try consents("native", records) == ["granted", "refused", "granted", "unknown"])
    }

    @Test(arguments: [(ann, "granted"), (work, "unknown")])
    func aMergeKeepsAGrantWithItsAddress(address: String, expected: String) throws {
        let merge = #"{"type":"merge","customer_id":"g1","into":"7"}"#
        let records = [Self.profile(Self.ann, "true", id: "g1"), Self.profile(address), merge]
        #expect(try consents("native", records).last == expected)
    }

    /// The second spelling is a new customer, who begins with the grant in the contact ledger.
    @Test(arguments: [(ann, "granted"), (work, "unknown")])
    func theLedgerKeepsAGrantWithItsAddress(address: String, expected: String) throws {
        let records = [
            Self.profile(Self.ann, "false", id: Self.ann), Self.profile(Self.ann, "true", id: Self.ann),
            Self.profile(address, id: "ANN@b.org"),
        ]
        #expect(try consents(of: "ANN@b.org", "native", records).last == expected)
    }

    private static func purchase(of id: String) -> String {
        #"{"type":"purchase","event_id":"eNUMBER","order_id":"oNUMBER","customer_id":"\#(id)","amount":"5","occurred_at":DAY}"#
    }

    /// The second spelling begins with the ledger's grant, which shows that Ann has once opted out.
    @Test func noImpliedGrantCountsAfterARefusalThatTheLedgerHasLifted() throws {
        let records = [
            Self.profile(Self.ann, "false", id: Self.ann), Self.profile(Self.ann, "true", id: Self.ann),
            Self.profile(Self.work, "implied", id: "ANN@b.org"),
        ]
        #expect(try consents(of: "ANN@b.org", "native", records) == ["unknown"])
    }

    /// Account 9 uses Ann's address, and cannot agree for her.
    @Test(arguments: [true, false]) func anotherAccountsOptInLiftsNoRefusalOfAnAddress(isErased: Bool) throws {
        let id = isErased ? Self.ann : "ANN@b.org"
        let erasure = #"{"type":"erase","customer_id":"\#(id)","occurred_at":DAY}"#
        let refusal = #"{"type":"feedback","feedback":"unsubscribed","customer_id":"\#(id)","occurred_at":DAY}"#
        let records =
            [Self.purchase(of: Self.ann), refusal] + (isErased ? [erasure] : [])
            + [Self.profile(Self.ann, "true", id: "9"), Self.purchase(of: id)]
        let settings = "identity: {}\nerasure: { within: 30d }"
        #expect(try consents(of: id, "native", records, settings: settings).last == "refused")
    }

    /// The erasure removes the opt-in, but the opt-out that it has lifted stays lifted. One that stood still stands.
    @Test(arguments: [("true", "unknown"), ("implied", "refused")])
    func aLiftedRefusalOfAnAliasDoesNotReturnAfterAnErasure(grant: String, expected: String) throws {
        let records = [
            Self.profile(nil, "false", id: "g1"), #"{"type":"merge","customer_id":"g1","into":"7","occurred_at":DAY}"#,
            Self.profile(nil, grant, id: "g1"), #"{"type":"erase","customer_id":"7","occurred_at":DAY}"#,
            Self.purchase(of: "g1"),
        ]
        let settings = "identity: {}\nerasure: { within: 30d }"
        #expect(try consents(of: "g1", "native", records, settings: settings).last == expected)
    }

    @Test func aNewAddressWithdrawsTheActionThatIsOnItsWay() throws {
        let settings = """
            tags: [{ name: asked, when: "has(customer.region)" }]
            contact: { requires_consent: true }
            playbooks: [{ name: hello, trigger: { tag: asked }, holdout: 0%, expires: 20d }]
            """
        let trigger = Self.profile(Self.ann).replacing("email", with: "region")
        let records = [Self.profile(Self.ann, "true"), trigger, Self.profile(Self.ann), Self.profile(Self.work)]
        let changes = try consents("native", records, settings: settings, attributes: "email: contact, region: text")
        #expect(changes == ["granted", "unknown", "consent"])
    }

    // MARK: Shopify

    private static func order(_ email: String = ann, of customer: String = ann, state: String? = nil) -> String {
        let consent = state.map { #","email_marketing_consent":{"state":"\#($0)"}"# } ?? ""
        return #"{"id":NUMBER,"financial_status":"paid","total_price":"5","created_at":DAY,"email":"\#(email)","#
            + #""buyer_accepts_marketing":true,"customer":{"id":7,"email":"\#(customer)"\#(consent)}}"#
    }

    private static func webhook(_ state: String, at time: String = "DAY") -> String {
        #"{"customer_id":7,"email_address":"\#(ann)","#
            + #""email_marketing_consent":{"state":"\#(state)","consent_updated_at":\#(time)}}"#
    }

    private static let subscriber =
        #"{"id":7,"email":"\#(ann)","verified_email":true,"updated_at":DAY,"email_marketing_consent":{"state":"subscribed"}}"#

    #if SLOW_TESTS
    @Test(arguments: [
        ([order(), webhook("pending"), order()], "unknown"), ([webhook("pending"), order()], "unknown"),
        ([order(state: "pending"), order()], "unknown"), ([order(), webhook("not_subscribed")], "granted"),
        ([order(), webhook("pending"), webhook("subscribed")], "granted"),
        ([webhook("subscribed", at: "DAY2"), webhook("pending", at: "DAY1")], "granted"),
        ([webhook("subscribed", at: "DAY1"), webhook("pending", at: "DAY1")], "granted"),
        ([webhook("subscribed"), order(state: "pending")], "granted"),
        ([webhook("pending"), subscriber], "granted"), ([webhook("pending"), order(state: "subscribed")], "granted"),
        ([webhook("unsubscribed"), webhook("pending"), subscriber], "refused"),
        // The box was ticked for the address of the checkout.
        ([order(bea)], "unknown"), ([order("Ann@B.org")], "granted"), ([order(), order(bea)], "granted"),
        ([order(), order(of: work)], "unknown"),
    ])
    func shopifysStatesAndItsBox(records: [String], expected: String) throws {
        #expect(try consents("shopify", records).last == expected)
    }
    #endif

    @Test func anOrderUpdateConfirmsAsOfItsOwnTime() throws {
        let update = Self.order(state: "subscribed")
            .replacing(#""created_at":DAY"#, with: #""created_at":DAY1,"updated_at":DAY3"#)
        #expect(try consents("shopify", [Self.order(), Self.webhook("pending"), update]).last == "granted")
    }

    // MARK: Anonymous calls

    private static func call(_ traits: String, user: Bool = false, type: String = #""type":"identify""#) -> String {
        #"{\#(type),"messageId":"mNUMBER","timestamp":DAY,\#(user ? #""userId":"7","# : "")"anonymousId":"b","#
            + #""context":{"traits":{\#(traits)}}}"#
    }

    private static let login = call(#""email":"\#(ann)""#, user: true)
    private static let account = login.replacing(#""anonymousId":"b","#, with: "")
    private static let agreedAccount = account.replacing(#""email""#, with: #""marketing":true,"email""#)
    private static let link = call("", user: true)
    private static let signUp = call(#""email":"\#(bea)","marketing":true"#)
    private static let ownSignUp = call(#""email":"ANN@b.org","marketing":true"#)
    private static let completed = #""type":"track","event":"Order Completed","properties":{"order_id":"o","total":5}"#
    private static let purchase = call(#""email":"\#(bea)","marketing":true"#, type: completed)

    private static func accountsOrder(_ traits: String) -> String { call(traits, user: true, type: completed) }

    #if SLOW_TESTS
    /// An account that has agreed would lose its grant if its address changed.
    @Test(
        arguments: [
            ([login, signUp], "unknown"), ([link, signUp], "unknown"), ([login, purchase], "unknown"),
            ([login, call(#""marketing":true"#)], "unknown"), ([account, signUp, link], "unknown"),
            ([account, purchase, link], "unknown"),
            ([account, call(#""email":"\#(bea)""#), call(#""marketing":true"#), link], "unknown"),
            ([signUp, link, account.replacing("DAY", with: "DAY1")], "unknown"),
            ([agreedAccount, link, signUp], "granted"), ([agreedAccount, signUp, link], "granted"),
            ([agreedAccount, link, call(#""email":"\#(bea)","marketing":false"#)], "granted"),
            ([agreedAccount, link, call(#""marketing":false"#)], "refused"),
            ([login, ownSignUp], "granted"), ([ownSignUp, login], "granted"), ([ownSignUp, link], "granted"),
        ], ["", "visitors: { keep: 30d }"])
    func onlyTheOwnersAnonymousCallCounts(story: ([String], String), visitors: String) throws {
        #expect(try consents("rudderstack", story.0, settings: "identity: {}\n\(visitors)").last == story.1)
    }
    #endif

    @Test(arguments: [([link, ownSignUp], "granted"), ([ownSignUp, link], "granted"), ([signUp, link], "unknown")])
    func anAccountsIDCanBeItsAddress(records: [String], expected: String) throws {
        let records = records.map { $0.replacing(#""userId":"7""#, with: #""userId":"\#(Self.ann)""#) }
        #expect(try consents(of: Self.ann, "rudderstack", records).last == expected)
    }

    #if SLOW_TESTS
    @Test(arguments: ["", "visitors: { keep: 30d }"], ["marketing", "sms_offers"])
    func anAccountWithOlderOrdersTakesNoSignUp(visitors: String, consent: String) throws {
        let order = Self.accountsOrder("")
        let (elsewhere, signUp) = (
            order.replacing(#""anonymousId":"b","#, with: ""), Self.signUp.replacing("marketing", with: consent)
        )
        func result(_ records: String...) throws -> String? {
            try consents("rudderstack", records, settings: "identity: {}\n\(visitors)", consent: consent).last
        }
        #expect(try result(elsewhere, signUp, Self.link) == "unknown")
        #expect(try result(signUp, order) == "granted")
    }
    #endif

    @Test(arguments: ["", "visitors: { keep: 30d }"]) func anAccountWithOlderOrdersTakesNoSignUpByPhone(
        visitors: String
    ) throws {
        let signUp = Self.call(#""phone":"+49 151 7654321","sms_offers":true"#)
        let order = Self.accountsOrder(#""email":"\#(Self.ann)","phone":"+49 151 1234567""#)
        func result(_ records: String...) throws -> String? {
            try consents(
                "rudderstack", records, settings: "identity: {}\n\(visitors)",
                attributes: "email: contact, phone: contact",
                consent: "sms_offers"
            ).last
        }
        #expect(try result(order.replacing(#""anonymousId":"b","#, with: ""), signUp, Self.link) == "unknown")
        #expect(try result(signUp, order.replacing("1234567", with: "7654321")) == "granted")
    }

    #if SLOW_TESTS
    @Test(arguments: [(bea, "granted"), (ann, "refused")], ["", "visitors: { keep: 30d }"])
    func anAnonymousUnsubscribeRefusesOnlyItsAddress(story: (String, String), visitors: String) throws {
        let unsubscribe = Self.call(
            "", type: #""type":"track","event":"Unsubscribed","properties":{"email":"\#(story.0)"}"#)
        let bea = Self.agreedAccount.replacing(Self.ann, with: Self.bea).replacing(#""7""#, with: #""8""#)
        let (records, settings) = ([Self.agreedAccount, bea, Self.link, unsubscribe], "identity: {}\n\(visitors)")
        #expect(try consents("rudderstack", records, settings: settings).last == story.1)
        #expect(try consents(of: "8", "rudderstack", records, settings: settings).last != story.1)
    }
    #endif

    @Test(arguments: ["", "visitors: { keep: 30d }"]) func aLoginTakesNoStrangersRefusal(visitors: String) throws {
        func result(_ records: String...) throws -> String? {
            try consents("rudderstack", [Self.agreedAccount] + records, settings: "identity: {}\n\(visitors)").last
        }
        let refusal = Self.call(#""email":"\#(Self.bea)","marketing":false"#)
        #expect(try result(refusal, Self.link) == "granted")
        #expect(try result(Self.signUp, Self.link, refusal) == "granted")
        #expect(try result(refusal.replacing(Self.bea, with: Self.ann), Self.link) == "refused")
        #expect(try result(Self.call(#""marketing":false"#), Self.link) == "refused")
    }

    /// RudderStack repeats the traits in every call, including those that are no event for rfmd.
    @Test(arguments: [(bea, "granted"), (ann, "refused")])
    func anAnonymousPageViewRefusesOnlyItsAddress(address: String, expected: String) throws {
        let page = Self.call(#""email":"\#(address)","marketing":false"#, type: #""type":"page""#)
        let bea = Self.agreedAccount.replacing(Self.ann, with: Self.bea).replacing(#""7""#, with: #""8""#)
        let records = [Self.agreedAccount, bea, Self.link, page]
        #expect(try consents("rudderstack", records).last == expected)
        #expect(try consents(of: "8", "rudderstack", records).last != expected)
    }

    @Test func aGuestKeepsTheGrantOfTheirOrder() throws {
        #expect(try consents(of: Self.bea, "rudderstack", [Self.login, Self.purchase]) == ["granted"])
        let stranger = Self.call(#""email":"\#(Self.ann)","marketing":false"#)
        #expect(try consents(of: "b", "rudderstack", [Self.purchase, stranger]) == ["granted"])
    }

    @Test(arguments: ["", "visitors: { keep: 30d }"])
    func aStrangersStatementsStayWithTheStranger(visitors: String) throws {
        func result(of id: String, _ records: String...) throws -> String? {
            try consents(of: id, "rudderstack", [Self.login] + records, settings: "identity: {}\n\(visitors)").last
        }
        let registration = Self.login.replacing(Self.ann, with: Self.bea).replacing(#""7""#, with: #""8""#)
        let refusal = Self.signUp.replacing("true", with: "false")
        #expect(try result(of: "8", Self.signUp, registration) == "granted")
        #expect(try result(of: "8", registration, Self.signUp) == "granted")
        #expect(try result(of: "8", Self.signUp, refusal, registration) == "refused")
        #expect(try result(of: "8", registration, refusal, Self.signUp) == "refused")
        #expect(try result(of: Self.bea, Self.signUp) == (visitors.isEmpty ? "granted" : nil))
        #expect(try result(of: Self.bea, Self.call(#""email":"\#(Self.bea)""#)) == nil)
    }

    /// Ann has taken over the browser in which Bea gave her address. If that address remains, its refusal reaches Ann.
    @Test func anErasureRemovesTheAddressFromASharedBrowser() throws {
        let bea = Self.account.replacing(Self.ann, with: Self.bea).replacing(#""7""#, with: #""8""#)
        let erasure = #"{"type":"delete","messageId":"mNUMBER","timestamp":DAY,"userId":"8"}"#
        let unsubscribe = Self.call(
            "", type: #""type":"track","event":"Unsubscribed","properties":{"email":"\#(Self.bea)"}"#)
        let records = [bea, Self.agreedAccount, Self.call(#""email":"\#(Self.bea)""#), Self.link, erasure, unsubscribe]
        let ann = try consents("rudderstack", records, settings: "identity: {}\nerasure: {}").last
        #expect(ann == "granted")
    }

    /// If the account had the digest of Bea's address, which her erasure would not remove, it would gain her grant here.
    @Test func anAccountKeepsNothingOfAStrangersSignUp() throws {
        let move = Self.account.replacing(Self.ann, with: Self.bea)
        #expect(try consents("rudderstack", [Self.login, Self.signUp, move]) == ["unknown"])
    }

    @Test(
        arguments: [(bea, nil, "unknown"), (bea, bea, "unknown"), (ann, ann, "granted")],
        ["", "visitors: { keep: 30d }"])
    func anAnonymousOrderLinksOnlyTheAccountsAddress(story: (String, String?, String), visitors: String) throws {
        let (guest, email, expected) = story
        let order = Self.profile(email, id: "b", #","anonymous":true,"also":["\#(guest)"],"amount":"5""#)
        let records = [
            Self.profile(Self.ann, nil, #","also":["b"]"#), Self.profile(guest, "true", id: guest),
            order.replacing("profile", with: "purchase"),
        ]
        #expect(try consents("native", records, settings: "identity: {}\n\(visitors)").last == expected)
    }

    @Test func aStrangersGrantIsIgnoredEvenIfAddressesAreNotCollected() throws {
        #expect(try consents("segment", [Self.login, Self.signUp], attributes: "name: contact") == ["unknown"])
    }

    @Test(arguments: ["", "visitors: { keep: 30d }"]) func sensorsDataMarksItsAnonymousCallsToo(visitors: String) throws
    {
        func set(_ ids: String, _ properties: String, second: Int) -> String {
            #"{"type":"profile_set","time":174082320\#(second)000,\#(ids),"anonymous_id":"b","properties":{\#(properties)}}"#
        }
        let records = [
            set(#""distinct_id":"7","login_id":"7""#, #""email":"\#(Self.ann)""#, second: 1),
            set(#""distinct_id":"b""#, #""email":"\#(Self.bea)","marketing":true"#, second: 2),
        ]
        #expect(try consents("sensors", records, settings: "identity: {}\n\(visitors)") == ["unknown"])
    }

    @Test(arguments: [true, false]) func aStrangersGrantLiftsNoRefusal(isBeforeLink: Bool) throws {
        let (link, signUp) = (
            Self.profile(nil, nil, #","also":["b"]"#), Self.profile(Self.bea, "true", id: "b", #","anonymous":true"#)
        )
        let records = [Self.profile(Self.ann, "false")] + (isBeforeLink ? [signUp, link] : [link, signUp])
        #expect(try consents("native", records) == ["refused"])
    }
}
