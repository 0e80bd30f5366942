// Opens log.db, and runs its transactions. All clients in a process share one connection for reading and one for writing.
import Disk
import Glibc
import Model
import SQLite
import Synchronization
import Threads
import Worker

final class LogFile: Sendable {
    let folder: DataFolder
    let clock = TrustedClock()
    let listeners = CommitListeners()

    /// It is safe to share because it is only used under its mutex.
    private final class Connection: @unchecked Sendable {
        let database: Database
        /// The catalog, and SQLite's `data_version` when it was read.
        var cached: (catalog: Catalog, version: Int64?)?

        init(_ database: Database) { self.database = database }
    }

    private let reading: Mutex<Connection>
    private let writing: Mutex<Connection>
    /// The folder itself is the write lock.
    private let folderDescriptor: Int32
    /// SQLite holds no lock on the write-ahead log, so closing this descriptor releases none.
    private let walDescriptor: Int32
    /// Identifies the files that were opened.
    private let inodes: [ino_t?]
    private let firstDamage = Mutex<String?>(nil)

    /// The first damage that any client of this process has met.
    var damage: String? { firstDamage.withLock { $0 } }
    var problem: String? { damage ?? folder.lackOfSpace?.text }

    // MARK: Opening

    private struct Shared { weak var file: LogFile? }
    private static let shared = Mutex<[String: Shared]>([:])

    static func open(in folder: DataFolder) throws(TransportFailure) -> LogFile {
        try shared.withLock { shared throws(TransportFailure) in
            if let file = shared[folder.path]?.file { return file }
            guard try exists(in: folder) else { throw missing(folder) }
            let file = try LogFile(folder)
            shared[folder.path] = Shared(file: file)
            return file
        }
    }

    static func create(in folder: DataFolder) throws(TransportFailure) {
        try folder.create()
        let descriptor = try openDescriptor(of: folder)
        defer { close(descriptor) }
        try withWriteLock(descriptor) { () throws(TransportFailure) in
            _ = try exists(in: folder)
            do throws(DatabaseFailure) {
                let database = try Database(store: folder.logPath, layout: LogSchema.layout, isPrivate: true)
                FileOwner.handOver(folder.logPath, in: folder.path)
                try database.execute(LogSchema.connectionSettings)
                if try database.number("PRAGMA user_version") == 0 { try LogSchema.create(in: database) }
            } catch { throw folder.failure(error) }
        }
        guard FileReplacement.syncFolder(folder.path) else { throw folder.unusable(String(cString: strerror(errno))) }
    }

    private static func exists(in folder: DataFolder) throws(TransportFailure) -> Bool {
        if access(folder.logPath, R_OK | W_OK) == 0 { return true }
        guard errno == ENOENT else { throw folder.unusable(String(cString: strerror(errno))) }
        // SQLite would apply the old transactions to a new file.
        if access(folder.walPath, F_OK) == 0 { throw folder.damaged("it is missing, but log.db-wal remains") }
        return false
    }

    private static func missing(_ folder: DataFolder) -> TransportFailure {
        .retriable("\(folder.path) holds no data yet: start 'rfmd serve' first")
    }

    private static func openDescriptor(of folder: DataFolder) throws(TransportFailure) -> Int32 {
        let descriptor = Glibc.open(folder.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw folder.unusable(String(cString: strerror(errno))) }
        return descriptor
    }

    private static func connect(to folder: DataFolder) throws(TransportFailure) -> Connection {
        let (database, version): (Database, Int64)
        do throws(DatabaseFailure) {
            database = try Database(store: folder.logPath)
            try database.execute(LogSchema.connectionSettings)
            version = try database.number("PRAGMA user_version") ?? 0
        } catch { throw folder.failure(error) }
        if version == 0 { throw missing(folder) }
        guard version <= LogSchema.version else {
            throw .fatal("\(folder.logPath) was written by a newer rfmd: run that version")
        }
        return Connection(database)
    }

    private init(_ folder: DataFolder) throws(TransportFailure) {
        try folder.requireLocalFileSystem()
        let (reader, writer) = (try Self.connect(to: folder), try Self.connect(to: folder))
        folderDescriptor = try Self.openDescriptor(of: folder)
        self.folder = folder
        reading = Mutex(reader)
        writing = Mutex(writer)
        inodes = Self.inodes(in: folder)
        // A writer that was killed may have left a commit unsynced, which SQLite has just recovered from the page cache.
        walDescriptor = Glibc.open(folder.walPath, O_RDONLY | O_CLOEXEC)
        fsync(walDescriptor)
    }

    deinit {
        close(folderDescriptor)
        close(walDescriptor)
    }

    private static func inodes(in folder: DataFolder) -> [ino_t?] {
        [folder.logPath, folder.walPath].map { path in
            var status = stat()
            return stat(path, &status) == 0 ? status.st_ino : nil
        }
    }

    // MARK: Reading

    /// Runs queries that all see the same commit. Other threads wait meanwhile, so `body` must only copy rows.
    func read<Result: Sendable>(_ body: (Database) throws -> Result) throws(TransportFailure) -> Result {
        try translatingErrors {
            try reading.withLock { reading in
                try Self.withoutSuspension {
                    try reading.database.run("BEGIN")
                    defer { try? reading.database.run("ROLLBACK") }
                    return try body(reading.database)
                }
            }
        }
    }

    /// Returns the partitions as of the latest commit of any process.
    func catalog() throws(TransportFailure) -> Catalog {
        try translatingErrors {
            try reading.withLock { reading in
                let version = try reading.database.number("PRAGMA data_version")
                if let cached = reading.cached, cached.version == version { return cached.catalog }
                let catalog = try Catalog(reading.database)
                reading.cached = (catalog, version)
                return catalog
            }
        }
    }

    // MARK: Writing

    /// Runs `body` in a transaction, and returns once that is on the disk. If `body` throws, nothing is written.
    func write<Result: Sendable>(_ body: (Database) throws -> Result) throws(TransportFailure) -> Result {
        try withWriter { database in try database.transaction(failingWith: { $0 as any Error }) { try body(database) } }
    }

    /// Lends the connection under the write lock. SQLite's own lock is not enough: its waiters only poll, and before
    /// version 3.51.3 it can lose a commit that races a checkpoint.
    func withWriter<Result: Sendable>(_ body: (Database) throws -> Result) throws(TransportFailure) -> Result {
        try translatingErrors {
            try writing.withLock { writing in
                try Self.withWriteLock(folderDescriptor) {
                    // Otherwise records would be acknowledged that only a nameless file holds.
                    guard Self.inodes(in: folder) == inodes else {
                        throw DatabaseFailure(text: "it was moved or deleted while rfmd ran", isCorrupt: true)
                    }
                    let walBytes = lseek(walDescriptor, 0, SEEK_END)
                    let result = try body(writing.database)
                    if lseek(walDescriptor, 0, SEEK_END) > walBytes { try requireWALHeader() }
                    return result
                }
            }
        }
    }

    /// If someone empties the write-ahead log to free space, SQLite goes on writing at its old position. No recovery
    /// would find those commits.
    private func requireWALHeader() throws(DatabaseFailure) {
        var magic: UInt32 = 0
        guard pread(walDescriptor, &magic, 4, 0) == 4, magic == 0 else { return }
        throw DatabaseFailure(text: "log.db-wal was emptied while rfmd ran", isCorrupt: true)
    }

    private static func withWriteLock<Result, Failure>(_ descriptor: Int32, _ body: () throws(Failure) -> Result)
        throws(Failure) -> Result
    {
        try withoutSuspension { () throws(Failure) in
            while flock(descriptor, LOCK_EX) != 0 && errno == EINTR {}
            defer { flock(descriptor, LOCK_UN) }
            return try body()
        }
    }

    /// Delays a Ctrl-Z. A command that stopped while it wrote would hold up the whole shop, and one that stopped while
    /// it read would keep the write-ahead log from being emptied.
    private static func withoutSuspension<Result, Failure>(_ body: () throws(Failure) -> Result) throws(Failure)
        -> Result
    {
        var (stop, previous) = (sigset_t(), sigset_t())
        sigaddset(&stop, SIGTSTP)
        pthread_sigmask(SIG_BLOCK, &stop, &previous)
        defer { pthread_sigmask(SIG_SETMASK, &previous, nil) }
        return try body()
    }

    func translatingErrors<Result>(_ body: () throws -> Result) throws(TransportFailure) -> Result {
        do { return try body() } catch let error as DatabaseFailure {
            let failure = folder.failure(error)
            if error.isCorrupt { firstDamage.withLock { $0 = $0 ?? failure.text } }
            throw failure
        } catch { throw error as? TransportFailure ?? .fatal(failureText(error)) }
    }
}
