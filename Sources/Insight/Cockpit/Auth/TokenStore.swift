// Stores the named bearer tokens with which programs use the API. A token has 256 random bits, so a fast hash protects
// it, and the time that comparing hashes takes reveals nothing about it.
import Intake
import Model
import Synchronization

package final class TokenStore: CredentialStore, Sendable {
    /// A revoked token keeps its entry, so that a restore can tell it from a lost one.
    package enum Access: String { case viewer, editor, manager, revoked }

    private struct Entry {
        var access: Access
        var hash: String
        var changedAt: Int64
        var isConfirmed = true

        var hasAccess: Bool { access != .revoked && isConfirmed }
    }

    package typealias Observer = @Sendable (_ name: String, _ access: Access) -> Void

    static let prefix = "rfmd_"
    private let path: String
    private let onChange: Observer
    private let entries = Mutex<[String: Entry]>([:])

    package init(_ path: String, onChange: @escaping Observer = { _, _ in }) throws(TextFailure) {
        (self.path, self.onChange) = (path, onChange)
        for line in try CredentialFile.read(path) {
            let row = line.fields
            guard row.count == 4, let access = Access(rawValue: row[1]), let time = Int64(row[2]),
                (0..<1 << 47).contains(time), row[3].count == 32
            else { throw TextFailure(text: "\(path) is damaged: move it aside and recreate the tokens") }
            let entry = Entry(access: access, hash: row[3], changedAt: time, isConfirmed: line.isConfirmed)
            entries.withLock { $0[row[0]] = entry }
        }
    }

    /// One line for each token that is not revoked, with its name, role and time of creation.
    package var listing: String {
        let lines = entries.withLock { $0 }.filter { $1.access != .revoked }.map { name, entry in
            CredentialFile.Line(
                fields: [name, entry.access.rawValue, CivilTime.text(entry.changedAt)], isConfirmed: entry.isConfirmed)
        }
        return CredentialFile.text(of: lines)
    }

    func principal(_ token: String) -> Principal? {
        let hash = TokenStore.hash(token)
        return entries.withLock { $0.first { $1.hash == hash && $1.hasAccess } }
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

    package var confirmedNames: Set<String> { names(\.hasAccess) }
    package var unconfirmedNames: Set<String> { names { !$0.isConfirmed } }

    private func names(_ isIncluded: (Entry) -> Bool) -> Set<String> {
        Set(entries.withLock { $0 }.filter { isIncluded($1) }.keys)
    }

    /// Keeps the later change of each name, because either side may know of a revocation.
    package func restore(from path: String, isCurrent: Bool) throws(TextFailure) {
        let saved = try TokenStore(path).entries.withLock { $0 }
        try update { entries in
            for (name, var entry) in saved {
                let knownAt = entries[name]?.changedAt ?? .min
                if knownAt > entry.changedAt || knownAt == entry.changedAt && isCurrent { continue }
                entry.isConfirmed = entry.access == .revoked
                entries[name] = entry
            }
        }
    }

    package func confirm(_ name: String) throws(TextFailure) {
        var access = Access.revoked
        try update { entries throws(TextFailure) in
            access = entries[name]?.access ?? .revoked
            if access == .revoked { throw TextFailure(text: "there is no token called '\(name)'") }
            entries[name]?.isConfirmed = true
        }
        onChange(name, access)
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
        onChange(name, access)
    }

    /// Applies a change once it has been written to disk.
    private func update(_ body: (inout [String: Entry]) throws(TextFailure) -> Void) throws(TextFailure) {
        try entries.withLock { entries throws(TextFailure) in
            var next = entries
            try body(&next)
            let lines = next.map { name, entry in
                CredentialFile.Line(
                    fields: [name, entry.access.rawValue, String(entry.changedAt), entry.hash],
                    isConfirmed: entry.isConfirmed)
            }
            try CredentialFile.write(lines, to: path)
            entries = next
        }
    }

    private static func hash(_ token: String) -> String {
        Array(token.utf8).withUnsafeBytes { Digest(of: $0, salt: []) }.description
    }
}
