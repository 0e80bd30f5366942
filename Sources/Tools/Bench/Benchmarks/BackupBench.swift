// Compares the commands `rfmd backup` and `rfmd restore` with a restart of the daemon from its snapshots.
import Glibc
import KafkaTransport
import Model
import SnapshotStore
import Worker

struct BackupBench {
    let customers: Int
    let broker: BenchBroker

    func measure() throws(TextFailure) -> [BenchMeasurement] {
        let topic = try BenchDaemon.makeTopic(broker)
        try load(topic)
        let start = Machine.seconds()
        let daemon = try startDaemon(topic)
        while try !daemon.isReady() { Machine.pause(milliseconds: 5) }
        let restart = Machine.seconds() - start
        let shardBytes = Machine.residentBytes(of: daemon.process.pid) / BenchDaemon.partitions
        var results = [
            BenchMeasurement("backup_restart_time", restart, "s"),
            BenchMeasurement("backup_shard_memory", Double(shardBytes) / 1e6, "MB"),
        ]
        func run(_ name: String, _ command: String...) throws(TextFailure) {
            // A child's peak memory starts at that of its parent, which this resets (see proc(5)).
            Machine.releaseFreeMemory()
            try? BenchBroker.write("5", to: "/proc/self/clear_refs")
            let (start, log) = (Machine.seconds(), "\(broker.folder.path)/\(name).log")
            let arguments = command + ["\(broker.folder.path)/backup", "--config", daemon.configuration]
            let usage = try ChildProcess("/proc/self/exe", arguments, log: log).wait()
            if usage.status != 0 { throw TextFailure(text: "\(name) failed: \(BenchBroker.lastLine(of: log))") }
            results += [
                BenchMeasurement("\(name)_time", Machine.seconds() - start, "s", over: restart, "a restart"),
                BenchMeasurement("\(name)_extra_memory", Double(usage.peakBytes - shardBytes) / 1e6, "MB"),
            ]
        }
        try run("backup", "backup")
        _ = daemon.stop()
        // The wait for the stopped daemon's session to expire is no work of the restore.
        try administer { admin throws(TransportFailure) in
            while try admin.delete(group: topic) == .isInUse { Machine.pause(milliseconds: 200) }
        }
        try run("backup_restore", "restore", "--yes")
        try administer { admin throws(TransportFailure) in
            try admin.grow(topic, to: Int32(BenchDaemon.partitions + 3))
        }
        try run("backup_split", "restore", "--yes")
        return results
    }

    /// Lets a daemon read all orders as backfill, and write its final snapshots.
    private func load(_ topic: String) throws(TextFailure) {
        let workload = Workload(customers: customers, mixed: 0)
        let producer = try WorkloadProducer(
            workload, to: topic, partitions: BenchDaemon.partitions, broker.bootstrap, compression: "lz4")
        for number in 0..<workload.count { try producer.write(number, by: .murmur2) }
        try producer.flush()
        let daemon = try startDaemon(topic)
        while try daemon.committedCount() < workload.count { Machine.pause(milliseconds: 100) }
        _ = daemon.stop()
    }

    private func startDaemon(_ topic: String) throws(TextFailure) -> BenchDaemon {
        try BenchDaemon(topic, emitFrom: "first-start", properties: "session.timeout.ms: 10000", broker)
    }

    private func administer(_ body: (any TopicAdmin) throws(TransportFailure) -> Void) throws(TextFailure) {
        do { try body(ClientOptions(bench: broker.bootstrap).admin()) } catch {
            throw TextFailure(text: error.text)
        }
    }
}
