// The interface through which the rows of one query are read, whichever database runs it.
import Model

package struct SQLColumn: Equatable, Sendable {
    package enum Kind: Sendable {
        case text
        /// A boolean, whose text is `t` or `f`.
        case flag
        /// A time in UTC, whose text does not say so.
        case utcTime
        /// A number whose text may lack digits, or have a currency sign.
        case inexactNumber
        /// Bytes that are no text.
        case unreadable
    }

    package var name: String
    package var kind: Kind

    package init(name: String, kind: Kind) { (self.name, self.kind) = (name, kind) }
}

/// The text holds neither a password nor a row's values.
package struct SQLFailure: Error, Equatable {
    package enum Cause: Sendable { case library, connection, privilege, query, writes, timeLimit, value }

    package var cause: Cause
    package var text: String

    package init(cause: Cause, text: String) { (self.cause, self.text) = (cause, text) }

    static func timeLimit(_ milliseconds: Int64) -> SQLFailure {
        SQLFailure(cause: .timeLimit, text: "the query took longer than \(milliseconds / 1_000) s")
    }

    /// Leaves the server's message out, because that of a running query may quote a row.
    static func whileRunning(_ cause: Cause?, code: String) -> SQLFailure {
        SQLFailure(cause: cause ?? .value, text: "the query failed while it ran (\(code))")
    }

    static let noTime = SQLFailure(cause: .connection, text: "the database did not return its time")

    /// Makes a message of the server or of its client library fit for the log.
    static func redacted(_ message: String, passwords: [String]) -> String {
        var bytes = Array(message.utf8)
        for password in passwords where !password.isEmpty { bytes.replace(password.utf8, with: "***".utf8) }
        let scalars = String(decoding: bytes, as: UTF8.self).unicodeScalars.prefix(250)
        return String(String.UnicodeScalarView(scalars.map { $0.isTerminalControl ? " " : $0 }))
    }
}

/// A connection for one query. Releasing it closes it, even in the middle of the result.
package protocol SQLReader: AnyObject {
    /// Returns the server's time in ms since 1970. Call it before `start`.
    func now() throws(SQLFailure) -> Int64
    /// Runs the query read-only, with `since` as the value of its parameter.
    func start(_ query: String, since: String) throws(SQLFailure) -> [SQLColumn]
    func nextRow() throws(SQLFailure) -> Bool
    /// Returns nil for NULL. The bytes are valid until the next row.
    func value(at column: Int) -> UnsafeRawBufferPointer?
}
