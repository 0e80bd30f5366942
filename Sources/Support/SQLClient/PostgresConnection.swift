// A connection to PostgreSQL through libpq. Every wait for the server ends at a timeout.
import CPostgres
import Glibc
import Threads

package enum PostgresError: Error {
    case silence(milliseconds: Int64)
    case disconnected(String)
    case reported(code: String, message: String)

    /// `redacted` gets the words of libpq or of the server, which may quote a password.
    package func text(redacted: (String) -> String) -> String {
        switch self {
        case .silence(let milliseconds): "PostgreSQL did not respond within \(milliseconds) ms"
        case .disconnected(let message): "no connection to PostgreSQL: \(redacted(message))"
        case .reported(let code, let message): "PostgreSQL reports: \(redacted(message)) (SQLSTATE \(code))"
        }
    }
}

/// Only one thread may use a connection. After an error it must be released, which rolls its transaction back.
package final class PostgresConnection<Failure: Error> {
    private let handle: OpaquePointer?
    private let failure: (PostgresError) -> Failure
    private let shouldWait: () -> Bool
    /// How long the server may be silent, in ms.
    package var timeout: Int64

    /// With `writes`, the URL's read-only hosts are passed over. `failure` converts each error to the caller's type.
    package init(
        url: String, timeout: Int64, writes: Bool, shouldWait: @escaping () -> Bool,
        failure: @escaping (PostgresError) -> Failure
    ) throws(Failure) {
        (self.failure, self.shouldWait, self.timeout) = (failure, shouldWait, timeout)
        // The URL overrides the options before it.
        let own: KeyValuePairs = [
            "application_name": "rfmd", "connect_timeout": "\(max(2, timeout / 1_000))", "keepalives_idle": "20",
            "keepalives_interval": "5", "target_session_attrs": writes ? "read-write" : "any",
            "dbname": url, "client_encoding": "UTF8",
        ]
        let options = Array(own) + PostgresText.systemAuthorities(for: url)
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
            if (try? PQclear(lastResult())) != nil { _ = try? run("ROLLBACK") }
        }
        PQfinish(handle)
    }

    /// Asks the server to end a running query, which it would otherwise finish although nobody reads the result.
    func cancelQuery() {
        guard PQtransactionStatus(handle) == PQTRANS_ACTIVE, let request = PQgetCancel(handle) else { return }
        let address = UInt(bitPattern: request)
        // The call has no time limit.
        SystemThread.detached("cancel") {
            var message = [CChar](repeating: 0, count: 256)
            PQcancel(OpaquePointer(bitPattern: address), &message, Int32(message.count))
            PQfreeCancel(OpaquePointer(bitPattern: address))
        }
    }

    /// Returns the first column of the result, with an empty string for null. Without parameters, `sql` may hold several
    /// statements.
    @discardableResult
    package func run(_ sql: String, _ parameters: String...) throws(Failure) -> [String] {
        let result = try result(sql, parameters)
        defer { PQclear(result) }
        return (0..<PQntuples(result)).map { String(cString: PQgetvalue(result, $0, 0)) }
    }

    /// Returns the last result, which the caller must clear. The server infers the parameters' type if it is 0.
    func result(_ sql: String, _ parameters: [String] = [], ofType type: Oid = 0) throws(Failure) -> OpaquePointer? {
        let values = parameters.map { strdup($0) }
        defer { for value in values { free(value) } }
        try send(
            values.isEmpty
                ? PQsendQuery(handle, sql)
                : PQsendQueryParams(
                    handle, sql, Int32(values.count), values.map { _ in type }, values.map { UnsafePointer($0) }, nil,
                    nil, 0))
        return try lastResult()
    }

    /// Sends data for the `COPY FROM STDIN` that `run` has started.
    package func copy(_ bytes: UnsafeRawBufferPointer) throws(Failure) {
        try send(PQputCopyData(handle, bytes.assumingMemoryBound(to: CChar.self).baseAddress, Int32(bytes.count)))
    }

    package func endCopy() throws(Failure) {
        try send(PQputCopyEnd(handle, nil))
        PQclear(try lastResult())
    }

    private func send(_ status: Int32) throws(Failure) {
        guard status == 1 else { throw disconnection }
        while case let pending = PQflush(handle), pending != 0 {
            if pending < 0 { throw disconnection }
            try wait(for: POLLIN | POLLOUT)
        }
    }

    private func lastResult() throws(Failure) -> OpaquePointer? {
        var last: OpaquePointer?
        defer { PQclear(last) }
        while true {
            while PQisBusy(handle) == 1 { try wait(for: POLLIN) }
            guard let result = PQgetResult(handle) else { return last.take() }
            PQclear(last)
            last = result
            if PQresultStatus(result) == PGRES_COPY_IN { return nil }
            if PQresultStatus(result) == PGRES_FATAL_ERROR { throw failure(of: result) }
        }
    }

    private func wait(for events: Int32) throws(Failure) {
        var socket = pollfd(fd: PQsocket(handle), events: Int16(events), revents: 0)
        let deadline = TrustedClock.monotonic() + timeout
        while socket.fd >= 0 && poll(&socket, 1, 100) <= 0 {
            guard shouldWait(), TrustedClock.monotonic() < deadline else {
                throw failure(.silence(milliseconds: timeout))
            }
        }
        if PQconsumeInput(handle) == 0 { throw disconnection }
    }

    private var disconnection: Failure {
        // libpq writes a line for each host, and indents its hints.
        let lines = String(cString: PQerrorMessage(handle)).split(separator: "\n").filter { !$0.hasPrefix("\t") }
        let text = lines.map { $0.trimmingPrefix("connection to server ") }.joined(separator: "; ")
        return failure(.disconnected(text))
    }

    /// Reads only an error's SQLSTATE and primary message, because its details quote rows.
    private func failure(of result: OpaquePointer) -> Failure {
        let fields = "CM".utf8.map { PQresultErrorField(result, Int32($0)).map { String(cString: $0) } }
        guard let code = fields[0], let message = fields[1] else { return disconnection }
        return failure(.reported(code: code, message: message))
    }
}
