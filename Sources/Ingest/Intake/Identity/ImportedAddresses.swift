// Carries the accounts' imported addresses over a recount, which reads a tracker's calls before the files are imported
// again. They are kept as notes and not as links, because a corrected file could not take a link back.
import Model

extension CustomerRouter {
    /// Marks a link that goes back to an import. A new import replaces the notes about the account.
    func noteOrigin(of alias: inout AliasTable.Alias, _ event: RecordMapper.Event) {
        guard !alias.isExplicit, let address = alias.id.plainAddress, let position else { return }
        let isImport = event.isBackfill && position.topic == requestsTopic
        alias.isImported = isImport || book[alias.into]?.imported.contains(Digest(of: address)) == true
        guard isImport, var entry = book[alias.into] else { return }
        entry.imported = []
        setBookEntry(entry, for: alias.into)
    }
}

extension AddressBook {
    /// Returns the entries with which a recount begins. An import's link overrides the note of an earlier recount.
    package static func importedAddresses(in aliases: [AliasTable.Alias], _ earlier: [Entry]) -> [Entry] {
        var accounts: [Digest: [UInt8]] = [:]
        for entry in earlier {
            for address in entry.imported { accounts[address] = entry.id }
        }
        for alias in aliases where alias.isImported {
            if let address = alias.id.plainAddress { accounts[Digest(of: address)] = alias.into }
        }
        var entries: [[UInt8]: Entry] = [:]
        for (address, id) in accounts.sorted(by: { $0.key.low < $1.key.low }) {
            entries[id, default: Entry(id: id)].imported.append(address)
        }
        return entries.values.sorted { $0.id.lexicographicallyPrecedes($1.id) }
    }
}
