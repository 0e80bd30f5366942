// Joins a payer to the shop's customer who has the same address. A payer is a customer id that a payment provider has
// made up, such as Stripe's `cus_…`. Unlike one of the shop's accounts, it does not keep an address to itself.
import Model

extension CustomerRouter {
    /// Returns the id and the survivor of the link that an event's additional id leads to. If that id is an address
    /// that a payer shares with a shop's customer, the payer is linked to that customer, whichever of them came first.
    func endsOfLink(from id: [UInt8], to namedID: [UInt8], _ event: RecordMapper.Event) -> (
        id: [UInt8], survivor: [UInt8]
    ) {
        let survivor = aliases.survivor(of: namedID)
        guard identity?.joinsPayers == true, id.plainAddress != nil else { return (id, survivor) }
        let holder = aliases.survivor(of: id)
        if holder == survivor { return (id, survivor) }
        if event.isPayer && survivor == namedID || isPayer(survivor) {
            // Two payers with one address may be two people, and so may two accounts whose ids look like Stripe's.
            let isShopsCustomer = event.hasGuestAddress || holder != id && !isPayer(holder)
            return isShopsCustomer ? (survivor, holder) : (id, survivor)
        }
        return isPayer(holder) ? (holder, survivor) : (id, survivor)
    }

    /// Stripe's ids are known by their prefix, which also covers imports and the links of earlier releases.
    package static let payerPrefix = "cus_"

    func isPayer(_ id: [UInt8]) -> Bool {
        guard identity?.joinsPayers == true, id.plainAddress == nil else { return false }
        return id.starts(with: Self.payerPrefix.utf8)
            || aliases.aliases(of: id).contains { aliases[$0]?.isOfPayer == true && aliases[$0]?.into == id }
    }
}
