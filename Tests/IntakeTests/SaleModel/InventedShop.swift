// Invents the truth about a shop from a seed: its people, their sales, and what each person has bought in the end.
// It knows nothing about how rfmd matches records. All times are in seconds after `SeveralSources.start`.
import TestSupport

struct InventedShop {
    static let minute = 60
    static let hour = 3_600
    static let day = 86_400
    /// The amount of a partial refund, in cents.
    static let refund = 500

    enum Platform: CaseIterable {
        case woocommerce
        /// Its orders and its charges do not name each other, so Stripe's input has `overlap: likely`.
        case shopify
    }

    /// How the ids of orders relate to their numbers. If they are `near`, each id is soon another order's number.
    enum Numbering: CaseIterable { case same, near, far }

    /// What the tracker sends as the order id.
    enum TrackedName: CaseIterable { case id, number, hashAndNumber }

    /// What a charge's metadata says about its order.
    enum Metadata: CaseIterable { case nothing, number, numberAndKey }

    struct Person: Equatable {
        enum Kind: CaseIterable { case account, guest, guestWhoRegisters, subscriber, subscriberWithAccount }

        var index: Int
        var kind: Kind
        /// Whether the shop's gateway makes a Stripe customer of this person, even of a guest.
        var savesCard: Bool
        /// Whether the tracker knows the account, and not only the cookie.
        var isIdentified: Bool

        var account: String { "\(100 + index)" }
        var email: String { "p\(index)@example.org" }
        var payerID: String { "cus_\(index)" }
        var cookie: String { "cookie-\(index)" }
        var ids: [String] { [account, email, payerID, cookie] }
    }

    enum Fate: CaseIterable {
        case paidByCard, failedThenPaid, disputeWon, disputeLost
        case refundedInShop, refundedInStripe, refundedInBoth, refundedInFull, paidThenCancelled
        /// The sale is paid by card while the shop's webhooks are down.
        case unreported
        case paidByTransfer, transferNeverPaid, transferCancelled, abandoned

        var isTransfer: Bool { [.paidByTransfer, .transferNeverPaid, .transferCancelled].contains(self) }
    }

    struct Sale {
        var buyer: Person
        /// Whose card is charged. Now and then, that is not the buyer.
        var payer: Person
        var placed: Int
        var cents: Int
        var fate: Fate
        var isRenewal = false
        var isAsGuest = false
        var chargeHasAddress = true
        var id = 0
        var number = 0
        /// What the vendors say about the sale, in the order in which it happens.
        var reports: [Report] = []

        /// What the buyer has spent in the end, or nil if this is no sale.
        var worth: Int? {
            switch fate {
            case .paidByCard, .failedThenPaid, .disputeWon, .unreported, .paidByTransfer: cents
            case .refundedInShop, .refundedInStripe, .refundedInBoth: cents - InventedShop.refund
            case .disputeLost, .refundedInFull, .paidThenCancelled, .transferNeverPaid, .transferCancelled, .abandoned:
                nil
            }
        }
    }

    /// A shop that connects its webhooks only at `liveFrom`, and imports what came before.
    struct History {
        enum Commands: CaseIterable { case together, shopFirst, stripeFirst }

        var liveFrom: Int
        var exportedAt: Int
        var commands: Commands
        var hasOrderIDs: Bool
    }

    let platform: Platform
    let numbering: Numbering
    let trackedName: TrackedName
    let metadata: Metadata
    /// The shipping that the tracker leaves out of a purchase, in cents.
    let untrackedCents: Int
    let people: [Person]
    private(set) var history: History?
    var sales: [Sale] = []

    /// Only a WooCommerce shop has a history, because Shopify's export has no account ids.
    init(seed: UInt64, hasHistory: Bool = false) {
        var random = RandomSource(seed: seed)
        platform = !hasHistory && random.one(in: 4) ? .shopify : .woocommerce
        numbering = platform == .shopify ? .far : random.pick(Numbering.allCases)
        metadata = platform == .shopify ? .nothing : random.pick(Metadata.allCases)
        (trackedName, untrackedCents) = (random.pick(TrackedName.allCases), random.pick([0, 450]))
        people = (0..<16).map {
            Person(
                index: $0, kind: random.pick(Person.Kind.allCases), savesCard: random.one(in: 2),
                isIdentified: random.one(in: 2))
        }
        let span = random.pick([2 * Self.hour, 2 * Self.day, 60 * Self.day])
        for person in people {
            let times = (0..<random.int(1...3)).map { _ in random.int(0...span) }.sorted()
            for time in times { sales.append(sale(of: person, at: time, isFirst: time == times[0], &random)) }
        }
        sales.sort { $0.placed < $1.placed }
        var gap = numbering == .same ? 0 : numbering == .near ? random.pick([1, 3, 10, 15]) : 598_000
        for index in sales.indices {
            // WordPress takes the ids of orders and of other posts from one counter.
            if numbering != .same && random.one(in: 10) { gap += 1 }
            (sales[index].number, sales[index].id) = (1_001 + index, 1_001 + index + gap)
            sales[index].reports = reports(of: sales[index], &random)
        }
        guard hasHistory else { return }
        let liveFrom = random.int(span / 3...span)
        // The import comes before, between or after the webhooks.
        let wait = random.pick([0, random.int(0...span), random.int(0...4 * Self.day), span + 30 * Self.day])
        history = History(
            liveFrom: liveFrom, exportedAt: liveFrom + wait, commands: random.pick(History.Commands.allCases),
            hasOrderIDs: random.one(in: 2))
    }

    private func sale(of person: Person, at time: Int, isFirst: Bool, _ random: inout RandomSource) -> Sale {
        // Few prices, so that strangers often pay the same amount.
        let cents = random.pick([1_900, 1_900, 2_450, 4_295, random.int(1_000...20_000)])
        var sale = Sale(buyer: person, payer: person, placed: time, cents: cents, fate: .paidByCard)
        if person.kind == .subscriber || person.kind == .subscriberWithAccount && random.one(in: 2) {
            (sale.isRenewal, sale.chargeHasAddress) = (true, false)
            sale.fate = random.pick([.paidByCard, .paidByCard, .refundedInStripe, .disputeLost])
            return sale
        }
        sale.isAsGuest = person.kind == .guest || person.kind == .guestWhoRegisters && isFirst
        if !random.one(in: 6) { sale.fate = random.pick(Fate.allCases) }
        // Shopify creates an order only after the checkout.
        if platform == .shopify && [.failedThenPaid, .abandoned].contains(sale.fate) { sale.fate = .paidByCard }
        // Only an order that names its charge can show whose sale such a charge is.
        guard platform == .woocommerce, sale.fate != .unreported else { return sale }
        if random.one(in: 10) {
            sale.payer = random.pick(people)
        } else if random.one(in: 8) {
            sale.chargeHasAddress = false
        }
        return sale
    }

    /// The orders and the spend that the person must have in the end.
    func purchases(of person: Person) -> (orders: Int, spend: Int) {
        let amounts = sales.filter { $0.buyer == person }.compactMap(\.worth)
        return (amounts.count, amounts.reduce(0, +))
    }

    /// The id that the person's customer must have, or nil if that depends on which of their records rfmd has read.
    func customerID(of person: Person) -> String? {
        let orders = sales.filter { $0.buyer == person && !$0.isRenewal && $0.worth != nil && $0.fate != .unreported }
        if orders.contains(where: { !$0.isAsGuest }) { return person.account }
        // Paying for someone else may show Stripe only a subscriber's address.
        if sales.contains(where: { $0.payer == person && $0.buyer != person }) { return nil }
        if person.kind == .subscriber { return person.payerID }
        return person.kind == .guest && !person.savesCard && !orders.isEmpty ? person.email : nil
    }
}
