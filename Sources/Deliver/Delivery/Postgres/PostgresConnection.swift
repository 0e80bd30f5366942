// A connection to PostgreSQL through libpq. Every wait for the server ends at a timeout.
import CPostgres
import Glibc
import Threads
import Webhooks

/// Only one thread may use a connection. After an error it must be released, which rolls its transaction back.
package final class PostgresConnection {
    private let handle: OpaquePointer?
    private let destination: Destination
    private let shouldWait: () -> Bool
    /// How long the server may be silent, in ms.
    var timeout: Int64

    /// libpq's own message is not passed on, because it quotes the URL with its password.
    package static func problem(withURL url: String) -> String? {
        let options = PQconninfoParse(url, nil)
        defer { PQconninfoFree(options) }
        if options != nil && url.wholeMatch(of: /postgres(ql)?:\/\/([^@\/]*@)?[^@]*/) != nil { return nil }
        return
            "expected a URL such as postgresql://USER:PASSWORD@HOST/DATABASE, with special characters percent-encoded"
    }

    /// Returns the decoded values of the options that libpq marks as secret.
    static func passwords(in url: String) -> [String] {
        guard let options = PQconninfoParse(url, nil) else { return [] }
        defer { PQconninfoFree(options) }
        return sequence(first: options) { $0 + 1 }.prefix { $0.pointee.keyword != nil }
            .filter { String(cString: $0.pointee.dispchar) == "*" }
            .compactMap { $0.pointee.val.map { String(cString: $0) } }
    }

    static func quoted(_ name: some StringProtocol) -> String {
        "\"" + name.unicodeScalars.map { $0 == "\"" ? "\"\"" : String($0) }.joined() + "\""
    }

    init(_ destination: Destination, shouldWait: @escaping () -> Bool) throws(Pause) {
        (self.destination, self.shouldWait, timeout) = (destination, shouldWait, destination.timeout)
        // The URL overrides the options before it.
        let options: KeyValuePairs = [
            "application_name": "rfmd", "connect_timeout": "\(max(2, timeout / 1_000))", "keepalives_idle": "20",
            "keepalives_interval": "5", "target_session_attrs": "read-write",
            "dbname": destination.url?.revealed() ?? "", "client_encoding": "UTF8",
        ]
        let (keys, values) = (options.map { strdup($0.key) }, options.map { strdup($0.value) })
        defer { for text in keys + values { free(text) } }
        handle = PQconnectdbParams(keys.map { UnsafePointer($0) } + [nil], values.map { UnsafePointer($0) } + [nil], 1)
        guard PQstatus(handle) == CONNECTION_OK, PQsetnonblocking(handle, 1) == 0 else { throw disconnection }
        PQsetNoticeProcessor(handle, { _, _ in }, nil)
    }

    /// A pooler would end a transaction that is left open by closing a session that it shares with other clients.
    deinit {
        if PQstatus(handle) == CONNECTION_OK && PQtransactionStatus(handle) != PQTRANS_IDLE {
            timeout = 1_000
            if (try? results()) != nil { _ = try? run("ROLLBACK") }
        }
        PQfinish(handle)
    }

    /// Returns the first column of the result, with an empty string for null. Without parameters, `sql` may hold several
    /// statements.
    @discardableResult
    func run(_ sql: String, _ parameters: String...) throws(Pause) -> [String] {
        let values = parameters.map { strdup($0) }
        defer { for value in values { free(value) } }
        try send(
            values.isEmpty
                ? PQsendQuery(handle, sql)
                : PQsendQueryParams(
                    handle, sql, Int32(values.count), nil, values.map { UnsafePointer($0) }, nil, nil, 0))
        return try results()
    }

    /// Sends data for the `COPY FROM STDIN` that `run` has started.
    func copy(_ bytes: UnsafeRawBufferPointer) throws(Pause) {
        try send(PQputCopyData(handle, bytes.assumingMemoryBound(to: CChar.self).baseAddress, Int32(bytes.count)))
    }

    func endCopy() throws(Pause) {
        try send(PQputCopyEnd(handle, nil))
        _ = try results()
    }

    private func send(_ status: Int32) throws(Pause) {
        guard status == 1 else { throw disconnection }
        while case let pending = PQflush(handle), pending != 0 {
            if pending < 0 { throw disconnection }
            try wait(for: POLLIN | POLLOUT)
        }
    }

    private func results() throws(Pause) -> [String] {
        var column: [String] = []
        while true {
            while PQisBusy(handle) == 1 { try wait(for: POLLIN) }
            guard let result = PQgetResult(handle) else { return column }
            defer { PQclear(result) }
            if PQresultStatus(result) == PGRES_COPY_IN { return [] }
            if PQresultStatus(result) == PGRES_FATAL_ERROR { throw failure(of: result) }
            column = (0..<PQntuples(result)).map { String(cString: PQgetvalue(result, $0, 0)) }
        }
    }

    private func wait(for events: Int32) throws(Pause) {
        var socket = pollfd(fd: PQsocket(handle), events: Int16(events), revents: 0)
        let deadline = TrustedClock.monotonic() + timeout
        while socket.fd >= 0 && poll(&socket, 1, 100) <= 0 {
            guard shouldWait(), TrustedClock.monotonic() < deadline else {
                throw .failing("PostgreSQL did not respond within \(timeout) ms")
            }
        }
        if PQconsumeInput(handle) == 0 { throw disconnection }
    }

    private var disconnection: Pause {
        // libpq writes a line for each host, and indents its hints.
        let lines = String(cString: PQerrorMessage(handle)).split(separator: "\n").filter { !$0.hasPrefix("\t") }
        let text = lines.map { $0.trimmingPrefix("connection to server ") }.joined(separator: "; ")
        return .failing("no connection to PostgreSQL: \(destination.redacted(text))")
    }

    /// Reads only an error's SQLSTATE and primary message, because its details quote rows.
    private func failure(of result: OpaquePointer) -> Pause {
        let fields = "CM".utf8.map { PQresultErrorField(result, Int32($0)).map { String(cString: $0) } }
        guard let code = fields[0], let message = fields[1] else { return disconnection }
        let text = "PostgreSQL reports: \(destination.redacted(message)) (SQLSTATE \(code))"
        if code == "42501" { return .misconfigured("\(text). Grant the privileges that docs/profiles.md lists") }
        if message.contains("statement pooling") {
            return .misconfigured("\(text). Set the pooler's pool_mode to transaction or session, or bypass it")
        }
        // The server has become read-only, and the next connection looks for a host that is not.
        if code == "25006" { return .failing(text) }
        // These classes concern connections, deadlocks, resources, locks, shutdowns and I/O.
        return ["08", "40", "53", "55", "57", "58"].contains(code.prefix(2)) ? .failing(text) : .misconfigured(text)
    }
}
