// Streams the rows of a query from MySQL or MariaDB through a prepared statement.
import CMariaDB
import Glibc
import Threads

package final class MySQLReader: SQLReader {
    private enum Stage { case connecting, ready, running }

    private let library: rfmd_mariadb
    private let handle: UnsafeMutablePointer<MYSQL>
    private let address: MySQLAddress
    private let timeout: Int64
    private let cancellation: Cancellation
    private var watchedSocket: Int32?
    private var stage = Stage.connecting
    private var statement: UnsafeMutablePointer<MYSQL_STMT>?
    private var values: [MySQLValue] = []

    /// `timeout` is the query's time limit in ms.
    package init(_ address: MySQLAddress, timeout: Int64, cancellation: Cancellation) throws(SQLFailure) {
        guard let library = rfmd_mariadb_load()?.pointee, let handle = library.mysql_init(nil) else {
            throw SQLFailure(cause: .library, text: "libmariadb.so.3 cannot be loaded")
        }
        (self.library, self.handle, self.address) = (library, handle, address)
        (self.timeout, self.cancellation) = (timeout, cancellation)
        try setOptions()
        try connect()
        try prepareSession()
        stage = .ready
    }

    deinit {
        if stage == .running && cancellation.isRequested { killQuery() }
        // Closing the statement would otherwise read all remaining rows.
        if stage == .running { _ = library.mariadb_cancel(handle) }
        closeStatement()
        library.mysql_close(handle)
        if let watchedSocket { cancellation.unwatch(watchedSocket) }
    }

    /// The server notices a closed connection only when it sends a row. Every user may end their own queries.
    private func killQuery() {
        let (address, statement) = (address, "KILL QUERY \(library.mysql_thread_id(handle))")
        SystemThread.detached("cancel") {
            guard let other = try? MySQLReader(address, timeout: 1_000, cancellation: Cancellation()) else { return }
            withExtendedLifetime(other) { _ = other.library.mysql_query(other.handle, statement) }
        }
    }

    // MARK: Connecting

    private var timeoutSeconds: UInt32 { UInt32((timeout + 999) / 1_000) }

    private func setOptions() throws(SQLFailure) {
        // The server may neither request a local file, nor choose a plugin that prompts or reveals the password.
        try set(MYSQL_OPT_LOCAL_INFILE, [UInt32(0)])
        try set(
            MARIADB_OPT_RESTRICTED_AUTH, "mysql_native_password,caching_sha2_password,sha256_password,client_ed25519")
        try set(MYSQL_SET_CHARSET_NAME, "utf8mb4")
        try set(MYSQL_OPT_CONNECT_TIMEOUT, [UInt32(10)])
        try set(MYSQL_OPT_WRITE_TIMEOUT, [UInt32(10)])
        // The server's own limit comes first, because it also ends the query.
        try set(MYSQL_OPT_READ_TIMEOUT, [timeoutSeconds + 5])
    }

    private func connect() throws(SQLFailure) {
        // Both are always set, because their defaults differ between the library's versions.
        try set(MYSQL_OPT_SSL_ENFORCE, [address.tlsMode != .disable])
        try set(MYSQL_OPT_SSL_VERIFY_SERVER_CERT, [address.tlsMode == .verifyFull])
        if let path = address.rootCertificate, address.tlsMode != .disable { try set(MYSQL_OPT_SSL_CA, path) }
        // The library takes `localhost` for a socket, unless the protocol is TCP.
        if address.socket == nil { try set(MYSQL_OPT_PROTOCOL, [MYSQL_PROTOCOL_TCP.rawValue]) }
        let host = address.socket == nil ? address.host : "localhost"
        let connected = library.mysql_real_connect(
            handle, host, address.user, address.password, address.database, UInt32(address.port), address.socket, 0)
        if connected == nil { throw failure }
        // A child process, such as one that reads an upload, would otherwise inherit the signed-in connection.
        _ = fcntl(library.mysql_get_socket(handle), F_SETFD, FD_CLOEXEC)
        watchedSocket = cancellation.watch(library.mysql_get_socket(handle))
    }

    /// The session is in UTC, because a named zone needs tables that many servers lack. Only MariaDB runs the first
    /// comment, and only MySQL the second.
    private func prepareSession() throws(SQLFailure) {
        let settings = """
            SET SESSION time_zone = '+00:00', sql_select_limit = \(UInt64.max), net_write_timeout = \(timeoutSeconds)
            /*M! , max_statement_time = \(timeoutSeconds) */ /*!50708 , max_execution_time = \(timeout) */
            """
        try check(library.mysql_query(handle, settings))
        // The library connects with MariaDB's collation, which MySQL 8 refuses to compare with that of its tables.
        try check(library.mysql_query(handle, "SET NAMES utf8mb4"))
        try check(library.mysql_query(handle, "SET SESSION TRANSACTION READ ONLY"))
    }

    private func set(_ option: mysql_option, _ value: UnsafeRawPointer) throws(SQLFailure) {
        try check(library.mysql_options(handle, option, value))
    }

    // MARK: Reading

    package func now() throws(SQLFailure) -> Int64 {
        _ = try start("SELECT FLOOR(UNIX_TIMESTAMP(NOW(3)) * 1000)", since: "")
        var time: Int64?
        while try nextRow() { time = value(at: 0).flatMap { Int64(String(decoding: $0, as: UTF8.self)) } }
        guard let time else { throw .noTime }
        return time
    }

    package func start(_ query: String, since: String) throws(SQLFailure) -> [SQLColumn] {
        try prepare(query)
        let parameter = MySQLValue(since)
        var bindings = Array(repeating: parameter.binding, count: Int(library.mysql_stmt_param_count(statement)))
        try check(library.mysql_stmt_bind_param(statement, &bindings))
        stage = .running
        try check(withExtendedLifetime(parameter) { library.mysql_stmt_execute(statement) })
        let columns = try columns()
        values = columns.map { _ in MySQLValue() }
        try bindValues()
        return columns
    }

    package func nextRow() throws(SQLFailure) -> Bool {
        let status = library.mysql_stmt_fetch(statement)
        if status == MYSQL_NO_DATA {
            stage = .ready
            return false
        }
        if status != MYSQL_DATA_TRUNCATED { try check(status) }
        for (column, value) in values.enumerated() where value.isTruncated {
            value.grow()
            var binding = value.binding
            try check(library.mysql_stmt_fetch_column(statement, &binding, UInt32(column), 0))
            try bindValues()
        }
        return true
    }

    package func value(at column: Int) -> UnsafeRawBufferPointer? { values[column].bytes }

    private func prepare(_ query: String) throws(SQLFailure) {
        closeStatement()
        statement = library.mysql_stmt_init(handle)
        if statement == nil { throw failure }
        try check(library.mysql_stmt_prepare(statement, query, UInt(query.utf8.count)))
        // Even a read-only session would run SELECT ... INTO OUTFILE.
        if library.mysql_stmt_field_count(statement) == 0 {
            throw SQLFailure(cause: .writes, text: "the query returns no columns")
        }
    }

    private func closeStatement() {
        if let statement = statement.take() { _ = library.mysql_stmt_close(statement) }
    }

    private func bindValues() throws(SQLFailure) {
        var bindings = values.map(\.binding)
        try check(library.mysql_stmt_bind_result(statement, &bindings))
    }

    private func columns() throws(SQLFailure) -> [SQLColumn] {
        guard let metadata = library.mysql_stmt_result_metadata(statement) else { throw failure }
        defer { library.mysql_free_result(metadata) }
        let fields = UnsafeBufferPointer(
            start: library.mysql_fetch_fields(metadata), count: Int(library.mysql_stmt_field_count(statement)))
        return fields.map { SQLColumn(name: String(cString: $0.name), kind: Self.kind(of: $0)) }
    }

    private static func kind(of field: MYSQL_FIELD) -> SQLColumn.Kind {
        // Numbers and times have the character set `binary` too.
        let isString = (MYSQL_TYPE_TINY_BLOB.rawValue...MYSQL_TYPE_STRING.rawValue).contains(field.type.rawValue)
        let binaryCharacterSet = 63
        return switch field.type {
        case MYSQL_TYPE_TIMESTAMP: .utcTime
        case MYSQL_TYPE_FLOAT: .inexactNumber
        case MYSQL_TYPE_BIT, MYSQL_TYPE_GEOMETRY: .unreadable
        default: isString && field.charsetnr == binaryCharacterSet ? .unreadable : .text
        }
    }

    // MARK: Failures

    private func check(_ status: some BinaryInteger) throws(SQLFailure) {
        if status != 0 { throw failure }
    }

    private var failure: SQLFailure {
        // After a failed fetch, only the connection has the error.
        let isOfStatement = statement != nil && library.mysql_stmt_errno(statement) != 0
        let code = isOfStatement ? library.mysql_stmt_errno(statement) : library.mysql_errno(handle)
        let original = isOfStatement ? library.mysql_stmt_error(statement) : library.mysql_error(handle)
        let message = SQLFailure.redacted(original.map { String(cString: $0) } ?? "", passwords: [address.password])
        let cause = Self.cause(of: code)
        if stage == .connecting || cause == .connection {
            return SQLFailure(cause: .connection, text: "no connection to MySQL: \(message) (error \(code))")
        }
        if cause == .timeLimit { return .timeLimit(timeout) }
        if stage == .running { return .whileRunning(cause, code: "error \(code)") }
        return SQLFailure(cause: cause ?? .query, text: "MySQL reports: \(message) (error \(code))")
    }

    private static func cause(of code: UInt32) -> SQLFailure.Cause? {
        switch code {
        // A shutdown, a killed connection, and the client library's own errors.
        case 1_053, 1_927, 2_000...2_999: .connection
        case 1_142, 1_143: .privilege
        case 1_792: .writes
        case 1_969, 3_024: .timeLimit
        default: nil
        }
    }
}
