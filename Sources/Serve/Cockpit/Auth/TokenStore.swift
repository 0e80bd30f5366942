// Stores the named bearer tokens with which programs use the API. A token has 256 random bits, so a fast hash protects
// it, and the time that comparing hashes takes reveals nothing about it.
import Intake
import Model
import Synchronization

package final class TokenStore: Sendable {
    /// A revoked token keeps its entry, so that a restore can tell it from a lost one.
    private enum Access: String { case viewer, editor, manager, revoked }

    private struct Entry {
        var access: Access
        var hash: String
        var changedAt: Int64
    }

    package typealias Observer = @Sendable (_ name: String, _ access: String) -> Void

    static let prefix = "rfmd_"
    private let path: String
    private let onChange: Observer
    private let entries = Mutex<[String: Entry]>([:])

    package init(_ path: String, onChange: @escaping Observer = { _, _ in }) throws(TextFailure) {
        (self.path, self.onChange) = (path, onChange)
        for row in try CredentialFile.read(path) {
            guard row.count == 4, let access = Access(rawValue: row[1]), let time = Int64(row[2]),
                (0..<1 << 47).contains(time), row[3].count == 32
            else { throw TextFailure(text: "\(path) is damaged: move it aside and recreate the tokens") }
            entries.withLock { $0[row[0]] = Entry(access: access, hash: row[3], changedAt: time) }
        }
    }

    /// One line for each valid token, with its name, role and time of creation.
    package var listing: [String] {
        entries.withLock { $0 }.filter { $1.access != .revoked }
            .map { "\($0)\t\($1.access.rawValue)\t\(CivilTime.text($1.changedAt))\n" }.sorted()
    }

    func principal(_ token: String) -> Principal? {
        let hash = TokenStore.hash(token)
        return entries.withLock { $0.first { $1.hash == hash && $1.access != .revoked } }
            .map { Principal(name: "token:\($0)", role: Role(granted: $1.access.rawValue) ?? .viewer) }
    }

    /// Returns the new token, which cannot be recovered later.
    package func create(_ name: String, role: Role, now: Int64) throws(TextFailure) -> String {
        guard (1...UserStore.maxNameBytes).contains(name.utf8.count),
            name.allSatisfy({ $0.isLetter || $0.isNumber || "-_.".contains($0) })
        else {
            throw TextFailure(
                text: "a token's name must be 1 to \(UserStore.maxNameBytes) bytes of letters, digits, '-', '_' and '.'"
            )
        }
        let token = TokenStore.prefix + Authenticator.randomToken()
        try set(name, Access(rawValue: "\(role)") ?? .viewer, token, now)
        return token
    }

    package func revoke(_ name: String, now: Int64) throws(TextFailure) { try set(name, .revoked, "", now) }

    /// The names of the valid tokens that `other` would gain by a merge.
    package func names(missingFrom other: TokenStore?) -> [String] {
        let known = other?.entries.withLock { $0 } ?? [:]
        return entries.withLock { $0 }.filter { $1.access != .revoked && $1.changedAt > known[$0]?.changedAt ?? .min }
            .keys.sorted()
    }

    /// Keeps the later change of each name in the two stores.
    package func merge(_ other: TokenStore) throws(TextFailure) {
        let others = other.entries.withLock { $0 }
        try update { $0.merge(others) { $0.changedAt > $1.changedAt ? $0 : $1 } }
    }

    private func set(_ name: String, _ access: Access, _ token: String, _ now: Int64) throws(TextFailure) {
        try update { entries throws(TextFailure) in
            let exists = entries[name].map { $0.access != .revoked } ?? false
            if access == .revoked && !exists { throw TextFailure(text: "there is no token called '\(name)'") }
            if access != .revoked && exists {
                throw TextFailure(text: "a token called '\(name)' exists: revoke it, or choose another name")
            }
            // The changes of a name stay in order even if the clock steps back.
            let time = max(now, (entries[name]?.changedAt ?? 0) + 1)
            entries[name] = Entry(access: access, hash: TokenStore.hash(token), changedAt: time)
        }
        onChange(name, access.rawValue)
    }

    /// Applies a change once it has been written to disk.
    private func update(_ body: (inout [String: Entry]) throws(TextFailure) -> Void) throws(TextFailure) {
        try entries.withLock { entries throws(TextFailure) in
            var next = entries
            try body(&next)
            try CredentialFile.write(next.map { [$0, $1.access.rawValue, String($1.changedAt), $1.hash] }, to: path)
            entries = next
        }
    }

    private static func hash(_ token: String) -> String {
        Array(token.utf8).withUnsafeBytes { Digest(of: $0, salt: []) }.description
    }
}
