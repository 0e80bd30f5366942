// The folder that holds the log: its names, its file system, and the words for what can go wrong with it.
import Disk
import Glibc
import SQLite
import Worker

struct DataFolder: Sendable {
    let path: String
    /// The command that the message about a damaged file names.
    var restoreCommand = "rfmd restore"

    static let (daemonLock, serveLock) = ("daemon.lock", "serve.lock")
    /// New input is refused below this much free space, so that the input so far can still be processed and saved.
    static let reserveBytes: Int64 = 128 << 20

    init(_ path: String) { self.path = path }

    var logPath: String { "\(path)/log.db" }
    /// SQLite's write-ahead log, which holds the latest transactions.
    var walPath: String { "\(logPath)-wal" }

    /// Creates the folder and its parents. Only its owner may enter it, because the log holds names and addresses.
    func create() throws(TransportFailure) {
        guard Folder.create(path, mode: 0o700) else { throw unusable(String(cString: strerror(errno))) }
        try requireLocalFileSystem()
    }

    func lock(_ name: String) throws(TransportFailure) -> FileLock {
        defer { FileOwner.handOver("\(path)/\(name)", in: path) }
        do { return try FileLock("\(path)/\(name)") } catch {
            if case .cannotOpen(let reason) = error { throw unusable(reason) }
            throw .fatal("another rfmd is already running on \(path): stop it first, or give this one its own folder")
        }
    }

    var freeBytes: Int64? { Folder.freeBytes(at: path) }

    // MARK: Network file systems

    /// SQLite's processes coordinate through shared memory, and a commit is only as safe as the file system's sync.
    func requireLocalFileSystem() throws(TransportFailure) {
        var status = stat()
        guard stat(path, &status) == 0, let file = fopen("/proc/self/mountinfo", "re") else { return }
        defer { fclose(file) }
        var (line, capacity): (UnsafeMutablePointer<CChar>?, Int) = (nil, 0)
        defer { free(line) }
        while getline(&line, &capacity, file) > 0, let line {
            guard let type = Self.networkType(ofDevice: status.st_dev, in: String(cString: line)) else { continue }
            throw .fatal(
                "\(path) is on a network file system (\(type)), where the log could lose data: set 'data' to a folder "
                    + "on a local disk. backup.folder may be on the network")
        }
    }

    /// The types that systemd counts as network file systems (`fstype_is_network`), and 9p.
    private static let networkTypes: Set<Substring> = [
        "9p", "afs", "ceph", "cifs", "davfs", "gfs", "gfs2", "glusterfs", "lustre", "ncp", "ncpfs", "nfs", "nfs4",
        "ocfs2", "pvfs2", "smb3", "smbfs", "sshfs",
    ]

    /// Returns the file system type in a line of mountinfo (see proc(5)), if it mounts `device` from the network.
    static func networkType(ofDevice device: dev_t, in line: String) -> Substring? {
        let major = (device >> 8 & 0xFFF) | (device >> 32 & 0xFFFF_F000)
        let minor = (device & 0xFF) | (device >> 12 & 0xFFFF_FF00)
        let fields = line.split(separator: " ")
        guard fields.dropFirst(2).first == "\(major):\(minor)",
            let type = fields.drop(while: { $0 != "-" }).dropFirst().first
        else { return nil }
        return networkTypes.contains(type.trimmingPrefix("fuse.")) ? type : nil
    }

    // MARK: Messages

    func unusable(_ reason: String) -> TransportFailure {
        .fatal("cannot use the data folder \(path): \(reason). Run rfmd as the user who owns that folder")
    }

    func damaged(_ reason: String) -> TransportFailure {
        .fatal(
            "\(logPath) is damaged (\(reason)). Stop rfmd, move the files log.db* out of that folder, and run "
                + "'\(restoreCommand)' (docs/operate/serve.md). Then delete the moved files, because no erasure reaches them"
        )
    }

    /// Nil while the disk has its reserve.
    var lackOfSpace: TransportFailure? {
        guard let freeBytes, freeBytes < Self.reserveBytes else { return nil }
        return .fatal(
            "the disk of \(path) is full (\(freeBytes >> 20) MiB free), so rfmd accepts no new records. It keeps what "
                + "it has accepted, and goes on by itself once \(Self.reserveBytes >> 20) MiB are free")
    }

    func failure(_ error: DatabaseFailure) -> TransportFailure {
        if error.isCorrupt { return damaged(error.text) }
        // SQLite reports some of the writes that a full disk fails as plain I/O errors.
        if let lackOfSpace { return lackOfSpace }
        return .fatal(
            "\(logPath) cannot be used (\(error.text.trimmingPrefix("\(logPath): "))): check its owner, its "
                + "permissions and the disk")
    }
}
