// Recognises placeholder email addresses, which stand in for a missing or erased address and are shared by many orders.

extension UnsafeRawBufferPointer {
    /// Returns true if `bytes` is a placeholder address rather than a real customer's. Case and surrounding whitespace
    /// are ignored.
    ///
    /// An address that is unique to one customer, such as a marketplace's relay address or `5550123@noemail.com`, is
    /// not a placeholder. Addresses at the reserved example and test domains also count as real.
    package static func isPlaceholderAddress(_ bytes: UnsafeRawBufferPointer) -> Bool {
        // An email address never ends with a digit, which rules out most other ids without scanning them.
        guard let last = bytes.last, last < 0x30 || last > 0x39 else { return false }
        guard let at = bytes.lastIndex(of: 0x40) else { return AddressWord(bytes) == AddressWord.withheld }
        return isPlaceholder(mailbox: bytes[..<at], domain: bytes[(at + 1)...])
    }

    /// True if the bytes are a placeholder id or a placeholder address, and so do not identify a customer.
    package var isPlaceholderCustomer: Bool { isPlaceholderID || UnsafeRawBufferPointer.isPlaceholderAddress(self) }

    @inline(never)
    private static func isPlaceholder(mailbox: SubSequence, domain: SubSequence) -> Bool {
        let topLevel = domain.lastIndex(of: 0x2E).map { domain[($0 + 1)...] } ?? domain
        if AddressWord(topLevel) == AddressWord.invalid { return true }
        guard let name = AddressWord(mailbox) else { return false }
        if AddressWord.nobody.contains(name) { return true }
        guard AddressWord.fillers.contains(name), let host = AddressWord(domain.prefix { $0 != 0x2E }) else {
            return false
        }
        return AddressWord.fillers.contains(host) || AddressWord.nobody.contains(host)
    }
}

/// Up to 16 letters in lower case, packed into a number so that comparing them allocates nothing.
private struct AddressWord: Equatable {
    /// The top-level domain that RFC 2606 reserves for addresses that cannot exist.
    static let invalid = AddressWord("invalid".utf8)
    /// What eBay writes instead of an address that it no longer discloses.
    static let withheld = AddressWord("Invalid Request".utf8)

    /// Mailbox names that are placeholders at any domain.
    static let nobody = words(
        """
        noemail nomail noemailaddress noemailprovided noaddress noreply donotreply none null nobody unknown undefined \
        notprovided notavailable anonymous anonymized anonymised anonym anonyme anonimo deleted deleteduser redacted \
        removed erased guest walkin walkincustomer dummy placeholder keine keineemail keinemail sinemail sincorreo \
        notiene sememail naotem pasdemail geenemail
        """)

    /// Words that mark a mailbox as a placeholder only if the host is also one of them or is in `nobody`, as in
    /// `na@na.com` or `no@email.com`. Either part alone could be real.
    static let fillers = words("na no nil xx xxx test fake email mail customer")

    private var letters: UInt128 = 0

    /// Packs the letters of a word, ignoring blanks and separators. Returns nil if the word has more than 16 letters or
    /// contains any other character, such as a digit.
    init?(_ bytes: some Sequence<UInt8>) {
        for byte in bytes {
            switch byte {
            case 0x09, 0x0A, 0x0D, 0x20, 0x2D, 0x2E, 0x2F, 0x5F: continue
            case 0x41...0x5A, 0x61...0x7A:
                guard letters >> 120 == 0 else { return nil }
                letters = letters << 8 | UInt128(byte | 0x20)
            default: return nil
            }
        }
    }

    private static func words(_ list: String) -> [AddressWord] {
        list.utf8.split(separator: 0x20).compactMap { AddressWord($0) }
    }
}
