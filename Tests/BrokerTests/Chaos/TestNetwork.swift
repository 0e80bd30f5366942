// A test network. Its hosts are network namespaces, and this process forwards their packets, so it can delay, drop and
// block them.
import Foundation
import Model
import Synchronization
import TestSupport

/// Each host has its own addresses and ports. The hosts are connected through TUN devices that this process reads and
/// writes. This requires only kernel support for namespaces and TUN, whereas tc's netem is a module that many kernels
/// lack.
final class TestNetwork: Sendable {
    /// The conditions that apply to packets to and from a host.
    struct LinkConditions: Sendable {
        var delayMilliseconds: Int64 = 0
        var lossPercent: UInt64 = 0
        /// Whether all packets are silently dropped.
        var isDisconnected = false
    }

    private struct Host {
        var name: String
        var device: Int32
        var conditions = LinkConditions()
    }

    private let subnet: String
    /// The first host is this process itself. Its address ends in 1.
    private let hosts: Mutex<[Host]>
    private let isClosed = Atomic<Bool>(false)

    /// Returns nil if the process is not root or TUN is unavailable. In that case this process and its children share
    /// one host, and no network faults are injected.
    static func make(_ names: [String]) throws -> TestNetwork? {
        guard getuid() == 0, access("/dev/net/tun", R_OK | W_OK) == 0 else { return nil }
        return try TestNetwork(names)
    }

    private init(_ names: [String]) throws {
        TestNetwork.removeLeftovers()
        subnet = "10.213.\(getpid() % 254 + 1)"
        var hosts: [Host] = []
        for (index, name) in ([""] + names).enumerated() {
            let interface = "rfmd\(getpid() % 100_000)-\(index)"
            let device = try TestNetwork.open(interface)
            hosts.append(Host(name: name, device: device))
            let address = "\(subnet).\(index + 1)/24"
            if index == 0 {
                try TestNetwork.ip(["address", "add", address, "dev", interface])
                try TestNetwork.ip(["link", "set", interface, "mtu", "16000", "up"])
                continue
            }
            let namespace = TestNetwork.namespace(name)
            try TestNetwork.ip(["netns", "add", namespace])
            try TestNetwork.ip(["link", "set", interface, "netns", namespace])
            try TestNetwork.ip(["-n", namespace, "link", "set", "lo", "up"])
            try TestNetwork.ip(["-n", namespace, "address", "add", address, "dev", interface])
            try TestNetwork.ip(["-n", namespace, "link", "set", interface, "mtu", "16000", "up"])
        }
        self.hosts = Mutex(hosts)
        let devices = hosts.map(\.device)
        Thread.detachNewThread { [self] in forwardPackets(devices) }
    }

    deinit {
        for name in hosts.withLock({ $0.map(\.name) }) where !name.isEmpty {
            TestNetwork.delete(TestNetwork.namespace(name))
        }
    }

    /// Stops forwarding packets, so the hosts can no longer reach each other.
    func close() { isClosed.store(true, ordering: .relaxed) }

    func address(_ host: String) -> String {
        "\(subnet).\((hosts.withLock { $0.firstIndex { $0.name == host } } ?? 0) + 1)"
    }

    /// Returns the command line that runs `program` on `host`.
    func command(on host: String, _ program: String, _ arguments: [String]) -> (program: String, arguments: [String]) {
        ("/usr/bin/nsenter", ["--net=/run/netns/\(TestNetwork.namespace(host))", "--", program] + arguments)
    }

    func set(_ host: String, _ conditions: LinkConditions) {
        hosts.withLock { hosts in
            for index in hosts.indices where hosts[index].name == host { hosts[index].conditions = conditions }
        }
    }

    // MARK: Setting up

    private static func namespace(_ host: String) -> String { "rfmd-test-\(getpid())-\(host)" }

    private static func ip(_ arguments: [String]) throws {
        let result = try Command.run("ip", arguments)
        if result.status != 0 { throw UnmetExpectation("ip \(arguments.joined(separator: " ")): \(result.errorText)") }
    }

    /// Deletes a namespace, which is mounted on a file of the same name.
    private static func delete(_ namespace: String) {
        umount2("/run/netns/\(namespace)", Int32(MNT_DETACH))
        unlink("/run/netns/\(namespace)")
    }

    /// Removes the namespaces that killed test processes left behind.
    private static func removeLeftovers() {
        for name in (try? FileManager.default.contentsOfDirectory(atPath: "/run/netns")) ?? [] {
            guard let match = name.wholeMatch(of: /rfmd-test-(\d+)-.*/), let owner = pid_t(match.1),
                kill(owner, 0) != 0, errno == ESRCH
            else { continue }
            delete(name)
        }
    }

    /// Creates a TUN device that exists as long as its descriptor is open.
    private static func open(_ interface: String) throws -> Int32 {
        let device = Glibc.open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC)
        // struct ifreq: the name, then flags: IFF_TUN | IFF_NO_PI.
        var request = [UInt8](repeating: 0, count: 40)
        request.replaceSubrange(0..<interface.utf8.count, with: interface.utf8)
        request[16] = 0x01
        request[17] = 0x10
        let setInterface: UInt = 0x4004_54CA
        let status = request.withUnsafeMutableBytes { bytes in
            bytes.baseAddress.map { ioctl(device, setInterface, $0) } ?? -1
        }
        guard device >= 0, status == 0 else { throw UnmetExpectation("cannot create a TUN device (error \(errno))") }
        return device
    }

    // MARK: Packet forwarding

    private struct Packet {
        var due: Int64
        var device: Int32
        var bytes: [UInt8]
    }

    private func forwardPackets(_ devices: [Int32]) {
        var delayed: [Packet] = []
        var random = SplitMix64(seed: 1)
        var polled = devices.map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        var buffer = [UInt8](repeating: 0, count: 1 << 16)
        while !isClosed.load(ordering: .relaxed) {
            let timeout = delayed.first.map { max(0, min(200, $0.due - TestNetwork.now())) } ?? 200
            poll(&polled, nfds_t(polled.count), Int32(timeout))
            let now = TestNetwork.now()
            let due = delayed.prefix { $0.due <= now }
            for packet in due { _ = packet.bytes.withUnsafeBytes { write(packet.device, $0.baseAddress, $0.count) } }
            delayed.removeFirst(due.count)
            for (from, device) in devices.enumerated() where polled[from].revents != 0 {
                while true {
                    let count = read(device, &buffer, buffer.count)
                    guard count > 0 else { break }
                    send(buffer[0..<count], from: from, now, &random, &delayed)
                }
            }
        }
        for device in devices { Glibc.close(device) }
    }

    private func send(
        _ bytes: ArraySlice<UInt8>, from: Int, _ now: Int64, _ random: inout SplitMix64, _ delayed: inout [Packet]
    ) {
        // In IPv4, byte 19 is the last byte of the destination address.
        guard bytes.count >= 20, bytes[0] >> 4 == 4 else { return }
        let to = Int(bytes[19]) - 1
        let endpoints = hosts.withLock { hosts in
            hosts.indices.contains(to) ? (hosts[from].conditions, hosts[to].conditions, hosts[to].device) : nil
        }
        guard let endpoints, !endpoints.0.isDisconnected, !endpoints.1.isDisconnected else { return }
        if random.next() % 100 < endpoints.0.lossPercent + endpoints.1.lossPercent { return }
        let delay = endpoints.0.delayMilliseconds + endpoints.1.delayMilliseconds
        if delay == 0 {
            _ = bytes.withUnsafeBytes { write(endpoints.2, $0.baseAddress, $0.count) }
            return
        }
        // Vary the delay by up to a quarter either way, so that packets are reordered.
        let due = now + delay - delay / 4 + Int64(random.next() % UInt64(delay / 2 + 1))
        let index = delayed.lastIndex { $0.due <= due }.map { $0 + 1 } ?? 0
        delayed.insert(Packet(due: due, device: endpoints.2, bytes: Array(bytes)), at: index)
    }

    private static func now() -> Int64 {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return Int64(time.tv_sec) * 1_000 + Int64(time.tv_nsec) / 1_000_000
    }
}
