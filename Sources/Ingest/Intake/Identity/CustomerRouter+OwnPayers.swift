// Finds the payers that are erased with a buyer if there is no `identity` to link them
// (docs/development/details/sources.md, "Payers and buyers"). An erasure cannot be undone, so all sales of both ids
// must have given one and the same address, and the payer must have paid for no other buyer.
import Model

extension Digest {
    /// Stands for an address or a buyer that is unknown, or on which an id's sales disagree.
    fileprivate static let unclear = Digest(high: 0, low: 0)
}

extension CustomerRouter {
    var findsOwnPayers: Bool { identity == nil && erasure != nil }

    /// Notes the first address among a sale's ids. A payer who has paid before the notes began may have used any address.
    func noteCheckout(of id: [UInt8], also: [[UInt8]], hasPaidBefore: Bool) {
        var entry = book[id] ?? AddressBook.Entry(id: id)
        let given = usableAddresses(also).first.map { Digest(of: $0) } ?? Digest.unclear
        let earlier = entry.checkout ?? (hasPaidBefore ? Digest.unclear : given)
        entry.checkout = given == earlier ? given : Digest.unclear
        setBookEntry(entry, for: id)
    }

    /// Notes for whom a sale's payers have paid. The sale counts for the first of `buyers`.
    func notePayers(among buyers: [Sale.Buyer]) {
        guard findsOwnPayers, let buyer = buyers.first, buyer.report.role == .shop else { return }
        let digest = Digest(of: buyer.id)
        for payer in buyers where payer.report.role == .payments && payer.report.hasWeakBuyer && payer.id != buyer.id {
            guard var entry = book[payer.id] else { continue }
            let isOwn = book.haveOneAddress(payer.id, buyer.id) && (entry.paysFor ?? digest) == digest
            entry.paysFor = isOwn ? digest : Digest.unclear
            setBookEntry(entry, for: payer.id)
        }
    }

    /// An import may give a payer orders of their own, whose address the intake does not see.
    func noteImportedOrder(_ event: RecordMapper.Event) {
        guard findsOwnPayers, event.sale == nil, book[Array(event.customer)]?.paysFor != nil else { return }
        noteCheckout(of: Array(event.customer), also: [], hasPaidBefore: true)
    }
}

extension AddressBook {
    /// Returns the payers that are this buyer, in byte order.
    package func ownPayers(of buyer: [UInt8]) -> [[UInt8]] {
        payers(of: buyer).filter { haveOneAddress($0, buyer) }.sorted { $0.lexicographicallyPrecedes($1) }
    }

    fileprivate func haveOneAddress(_ payer: [UInt8], _ buyer: [UInt8]) -> Bool {
        guard let address = self[payer]?.checkout, address != Digest.unclear else { return false }
        return address == self[buyer]?.checkout
    }
}
