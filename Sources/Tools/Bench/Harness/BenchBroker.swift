// The broker for a benchmark: either an existing one, or a single node that is started from a Kafka distribution and
// stopped afterwards.
import Glibc
import KafkaTransport
import Model
import SnapshotStore
import Worker

final class BenchBroker {
    let bootstrap: String
    /// Holds the broker's data and the output of child processes.
    let folder: ScratchFolder
    private let process: ChildProcess?
    /// The name prefixes of all topics that were created for the benchmark.
    var topicPrefixes: [String] = []

    /// Uses the broker at `bootstrap`, or starts one from `KAFKA_HOME` if `bootstrap` is nil.
    init(bootstrap: String?) throws(TextFailure) {
        folder = try ScratchFolder()
        if let bootstrap {
            self.bootstrap = bootstrap
            process = nil
            return
        }
        guard let home = getenv("KAFKA_HOME").map({ String(cString: $0) }) else {
            throw TextFailure(text: "needs a broker: pass --bootstrap, or set KAFKA_HOME to a Kafka distribution")
        }
        let ports = (try BenchBroker.freePort(), try BenchBroker.freePort())
        self.bootstrap = "127.0.0.1:\(ports.0)"
        let configuration = "\(folder.path)/server.properties"
        try BenchBroker.write(BenchBroker.properties(ports, folder.path), to: configuration)
        let environment = ["LOG_DIR": "\(folder.path)/logs", "KAFKA_HEAP_OPTS": "-Xmx1g"]
        let log = "\(folder.path)/broker.log"
        let format = try ChildProcess(
            "\(home)/bin/kafka-storage.sh", ["format", "-t", "cmZtZC1iZW5jaC1icm9rZQ", "-c", configuration], log: log,
            environment: environment)
        guard format.wait().status == 0 else {
            throw TextFailure(text: "cannot format the broker's storage: see \(log)")
        }
        process = try ChildProcess(
            "\(home)/bin/kafka-server-start.sh", [configuration], log: log, environment: environment)
    }

    deinit {
        if let process { _ = process.wait(after: SIGKILL) } else { deleteTopics() }
    }

    /// Deletes the benchmark's topics from an existing broker. Errors are ignored, because the broker may be gone by
    /// now.
    private func deleteTopics() {
        do throws(TransportFailure) {
            let admin = try ClientOptions(bench: bootstrap).admin()
            try admin.delete(try admin.topics().keys.filter { name in topicPrefixes.contains { name.hasPrefix($0) } })
        } catch {}
    }

    private static func properties(_ ports: (Int, Int), _ folder: String) -> String {
        """
        process.roles=broker,controller
        node.id=1
        listeners=PLAINTEXT://127.0.0.1:\(ports.0),CONTROLLER://127.0.0.1:\(ports.1)
        advertised.listeners=PLAINTEXT://127.0.0.1:\(ports.0)
        controller.listener.names=CONTROLLER
        controller.quorum.voters=1@127.0.0.1:\(ports.1)
        log.dirs=\(folder)/data
        offsets.topic.replication.factor=1
        transaction.state.log.replication.factor=1
        transaction.state.log.min.isr=1
        group.initial.rebalance.delay.ms=0

        """
    }

    /// Returns the last line of a program's log file.
    static func lastLine(of log: String) -> String { lines(of: log).last ?? "no output" }

    static func lines(of log: String) -> [String] {
        guard let file = fopen(log, "re") else { return [] }
        defer { fclose(file) }
        var (lines, line) = ([String](), [CChar](repeating: 0, count: 2_048))
        while fgets(&line, Int32(line.count), file) != nil {
            lines.append(
                String(decoding: line.prefix { $0 != 0 && $0 != 10 }.map(UInt8.init(bitPattern:)), as: UTF8.self))
        }
        return lines
    }

    static func write(_ text: String, to path: String) throws(TextFailure) {
        guard let file = fopen(path, "we") else {
            throw TextFailure(text: "\(path): \(String(cString: strerror(errno)))")
        }
        fputs(text, file)
        fclose(file)
    }

    /// Returns a port that is not in use at the moment.
    private static func freePort() throws(TextFailure) -> Int {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        defer { close(descriptor) }
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let failed = withUnsafeMutablePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, length) != 0 || getsockname(descriptor, $0, &length) != 0
            }
        }
        if failed { throw TextFailure(text: "no free port: \(String(cString: strerror(errno)))") }
        return Int(UInt16(bigEndian: address.sin_port))
    }
}
