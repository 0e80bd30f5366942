// The snapshot directory on a simulated disk, which can lose unsynced data, fill up, corrupt bits and be slow. All
// processes share it, unless the state is kept in Kafka. Each machine then sees only the names that begin with its own.
import Glibc
import Model
import SnapshotStore

/// A disk that tracks the visible state and the durable state separately. A power loss keeps the synced contents and
/// names. Each unsynced write is kept, torn or lost at random.
final class SimulatedDisk: @unchecked Sendable {
    private final class File {
        var content: [UInt8] = []
        var synced: [UInt8] = []
        /// The writes since the last sync.
        var writes: [(offset: Int, bytes: [UInt8])] = []
        var modified: Int64
        var lockHolder: Int32?

        init(modified: Int64) { self.modified = modified }
    }

    private struct Handle {
        var file: File?
        var offset = 0
        unowned var process: SimulatedProcess
    }

    private enum DirectoryChange {
        case add(String, File)
        case remove(String)
        case rename(String, String)
    }

    static let folder = "/snapshots"
    private let world: World
    private let random: SeededRandom
    private var names: [String: File] = [:]
    private var syncedNames: [String: File] = [:]
    private var changes: [DirectoryChange] = []
    private var handles: [Int32: Handle] = [:]
    private var machinesByInstance: [String: String] = [:]
    private var machineCount = 0
    private var lastHandle: Int32 = 1_000
    /// The chunks of each loaded snapshot of a batch 1, by its chain. The audit of a rebuilt shard may begin with one.
    var firstStates: [Digest: [[UInt8]]] = [:]

    var isFull = false
    /// If true, fsync fails and makes nothing durable.
    var failsSync = false
    /// If true, reads fail.
    var failsReads = false
    /// The maximum duration of an fsync, in ms.
    var syncMilliseconds: Int64 = 3
    /// The number of bits that were flipped.
    private(set) var flippedBits = 0
    private(set) var wipes = 0
    /// The number of snapshots that were copied to a wrong name.
    private(set) var misnamedCopies = 0

    init(_ world: World, random: SeededRandom) {
        self.world = world
        self.random = random
    }

    /// The names of all files, sorted.
    var listing: [String] { names.keys.sorted() }

    /// The machines that have a disk, each as the prefix of its files' names.
    var machines: [String] { world.options.copies == nil ? [""] : machinesByInstance.values.sorted() }

    func machine(of instance: String) -> String {
        if world.options.copies == nil { return "" }
        if let machine = machinesByInstance[instance] { return machine }
        machineCount += 1
        machinesByInstance[instance] = "m\(machineCount)/"
        return "m\(machineCount)/"
    }

    /// Loses an instance's disk for good, so that its next process starts on an empty one.
    func replaceMachine(of instance: String) {
        guard let machine = machinesByInstance.removeValue(forKey: instance) else { return }
        for name in listing where name.hasPrefix(machine) { (names[name], syncedNames[name]) = (nil, nil) }
    }

    func isFolder(_ descriptor: Int32) -> Bool { handles[descriptor].map { $0.file == nil } ?? false }

    // MARK: Faults

    /// Simulates a power loss. All processes must already be dead.
    func losePower() {
        for change in changes {
            // A journaling file system keeps a prefix of the directory changes, in order.
            if random.one(in: 3) { break }
            SimulatedDisk.apply(change, to: &syncedNames)
        }
        names = syncedNames
        changes = []
        handles = [:]
        for (_, file) in names.sorted(by: { $0.key < $1.key }) {
            file.lockHolder = nil
            if file.writes.isEmpty { continue }
            file.content = file.synced
            for (offset, bytes) in file.writes where random.chance(60) {
                let kept = random.one(in: 3) ? random.int(0...bytes.count) : bytes.count
                SimulatedDisk.put(bytes.prefix(kept), at: offset, in: &file.content)
            }
            file.writes = []
            file.synced = file.content
        }
    }

    /// Flips one bit of one snapshot. Returns false if there is no snapshot.
    func flipBit() -> Bool {
        let snapshots = listing.filter { $0.hasSuffix(".snapshot") }
        guard !snapshots.isEmpty, let file = names[random.pick(snapshots)], !file.content.isEmpty else { return false }
        let index = random.int(0...file.content.count - 1)
        let bit: UInt8 = 1 << UInt8(random.int(0...7))
        file.content[index] ^= bit
        if index < file.synced.count { file.synced[index] ^= bit }
        flippedBits += 1
        return true
    }

    /// Copies a snapshot to a file name with a different shard, batch number or digest. Returns false if no copy was
    /// made.
    func copyToWrongName() -> Bool {
        let snapshots = listing.filter { $0.hasSuffix(".snapshot") }
        guard !snapshots.isEmpty else { return false }
        let name = random.pick(snapshots)
        guard let file = names[name] else { return false }
        var parts = name.split(separator: ".").map { String($0) }
        let index = parts.count - random.pick([2, 3, 4])
        var digits = Array(parts[index].utf8)
        let digit = digits.count - 1 - (index == parts.count - 2 ? 0 : random.int(0...1))
        digits[digit] = UInt8(ascii: "0") + (digits[digit] == UInt8(ascii: "0") ? 1 : 0)
        parts[index] = String(decoding: digits, as: UTF8.self)
        let copy = File(modified: file.modified)
        (copy.content, copy.synced) = (file.content, file.content)
        let other = parts.joined(separator: ".")
        if names[other] != nil { return false }
        names[other] = copy
        syncedNames[other] = copy
        misnamedCopies += 1
        return true
    }

    /// Deletes every snapshot.
    func wipe() {
        wipes += 1
        for name in listing where name.hasSuffix(".snapshot") {
            names[name] = nil
            syncedNames[name] = nil
        }
    }

    /// Closes all files that `process` has open.
    func closeFiles(_ process: SimulatedProcess) {
        for (descriptor, handle) in handles.sorted(by: { $0.key < $1.key }) where handle.process === process {
            close(descriptor)
        }
    }

    private static func apply(_ change: DirectoryChange, to names: inout [String: File]) {
        switch change {
        case .add(let name, let file): names[name] = file
        case .remove(let name): names[name] = nil
        case .rename(let from, let to): if let file = names.removeValue(forKey: from) { names[to] = file }
        }
    }

    private func change(_ change: DirectoryChange) {
        SimulatedDisk.apply(change, to: &names)
        changes.append(change)
    }

    private static func put(_ bytes: some Collection<UInt8>, at offset: Int, in content: inout [UInt8]) {
        if content.count < offset { content += [UInt8](repeating: 0, count: offset - content.count) }
        let end = min(content.count, offset + bytes.count)
        content.replaceSubrange(offset..<end, with: bytes)
    }

    // MARK: System calls

    /// Returns the simulated system calls for `process`.
    func calls(_ process: SimulatedProcess, on machine: String? = nil) -> FileCalls {
        let machine = machine ?? self.machine(of: process.instance)
        var calls = FileCalls()
        let name: @Sendable (String) -> String = { machine + $0.dropFirst(SimulatedDisk.folder.count + 1) }
        calls.makeFolder = { _ in SimulatedDisk.fail(EEXIST) }
        calls.checkFolder = { _ in 0 }
        calls.advise = { _, _ in }
        calls.open = { [self, unowned process] path, flags, _ in
            enter(process) ? open(name(path), flags, process) : SimulatedDisk.fail(EIO)
        }
        calls.close = { [self] in close($0) }
        calls.status = { [self] descriptor in
            guard let file = handles[descriptor]?.file else { return nil }
            return FileStatus(size: file.content.count, modified: Int(file.modified / 1_000), isFile: true)
        }
        calls.lock = { [self] in lock($0) }
        calls.pread = { [self, unowned process] descriptor, target, count, offset in
            guard enter(process), !failsReads, let file = handles[descriptor]?.file else {
                return Int(SimulatedDisk.fail(EIO))
            }
            let part = file.content.dropFirst(offset).prefix(count)
            UnsafeMutableRawBufferPointer(start: target, count: count).copyBytes(from: part)
            return part.count
        }
        calls.write = { [self, unowned process] descriptor, bytes, count in
            enter(process)
                ? write(descriptor, UnsafeRawBufferPointer(start: bytes, count: count)) : Int(SimulatedDisk.fail(EIO))
        }
        calls.sync = { [self, unowned process] descriptor in
            enter(process) ? sync(descriptor, process) : SimulatedDisk.fail(EIO)
        }
        calls.rename = { [self, unowned process] from, to in
            guard enter(process) else { return SimulatedDisk.fail(EIO) }
            guard names[name(from)] != nil else { return SimulatedDisk.fail(ENOENT) }
            change(.rename(name(from), name(to)))
            world.scheduler.trace.record(world.scheduler.now, "disk: renamed a file to \(name(to))")
            return 0
        }
        calls.unlink = { [self, unowned process] path in
            guard enter(process) else { return SimulatedDisk.fail(EIO) }
            guard names[name(path)] != nil else { return SimulatedDisk.fail(ENOENT) }
            change(.remove(name(path)))
            return 0
        }
        calls.names = { [self, unowned process] _ in
            enter(process) ? listing.filter { $0.hasPrefix(machine) }.map { String($0.dropFirst(machine.count)) } : nil
        }
        return calls
    }

    /// Gives the simulation a chance to kill the process at the start of a system call. Returns false if the process is
    /// dead.
    private func enter(_ process: SimulatedProcess) -> Bool {
        process.crashPoint("file")
        return !process.isDead
    }

    private static func fail(_ code: Int32) -> Int32 {
        errno = code
        return -1
    }

    private func open(_ name: String, _ flags: Int32, _ process: SimulatedProcess) -> Int32 {
        lastHandle += 1
        if flags & O_DIRECTORY != 0 {
            handles[lastHandle] = Handle(file: nil, process: process)
            return lastHandle
        }
        if flags & O_CREAT == 0 {
            guard let file = names[name] else { return SimulatedDisk.fail(ENOENT) }
            handles[lastHandle] = Handle(file: file, process: process)
            return lastHandle
        }
        if names[name] != nil && flags & O_EXCL != 0 { return SimulatedDisk.fail(EEXIST) }
        if isFull { return SimulatedDisk.fail(ENOSPC) }
        let file = File(modified: world.scheduler.now)
        change(.add(name, file))
        handles[lastHandle] = Handle(file: file, process: process)
        return lastHandle
    }

    private func close(_ descriptor: Int32) {
        if let file = handles[descriptor]?.file, file.lockHolder == descriptor { file.lockHolder = nil }
        handles[descriptor] = nil
    }

    private func lock(_ descriptor: Int32) -> Int32 {
        guard let file = handles[descriptor]?.file else { return SimulatedDisk.fail(EBADF) }
        if let lockHolder = file.lockHolder, lockHolder != descriptor { return SimulatedDisk.fail(EWOULDBLOCK) }
        file.lockHolder = descriptor
        return 0
    }

    private func write(_ descriptor: Int32, _ bytes: UnsafeRawBufferPointer) -> Int {
        guard let handle = handles[descriptor], let file = handle.file else { return Int(SimulatedDisk.fail(EBADF)) }
        if isFull && random.one(in: 2) { return Int(SimulatedDisk.fail(ENOSPC)) }
        let count = random.one(in: 4) ? random.int(1...bytes.count) : bytes.count
        let part = [UInt8](bytes.prefix(count))
        SimulatedDisk.put(part, at: handle.offset, in: &file.content)
        file.writes.append((handle.offset, part))
        file.modified = world.scheduler.now
        handles[descriptor]?.offset += count
        return count
    }

    private func sync(_ descriptor: Int32, _ process: SimulatedProcess) -> Int32 {
        world.scheduler.wait(random.delay(syncMilliseconds))
        guard !process.isDead, let handle = handles[descriptor] else { return SimulatedDisk.fail(EIO) }
        if failsSync { return SimulatedDisk.fail(EIO) }
        if let file = handle.file {
            file.synced = file.content
            file.writes = []
        } else {
            syncedNames = names
            changes = []
        }
        return 0
    }
}
