// Tests service notifications, with a datagram socket in place of the service manager.
import Foundation
import Telemetry
import Testing

@Suite(.serialized) struct ServiceNotifierTests {
    /// A stand-in for systemd. `$NOTIFY_SOCKET` points to its socket for the lifetime of this object.
    private final class FakeServiceManager {
        let descriptor: Int32
        let path: String

        init() throws {
            path =
                FileManager.default.temporaryDirectory.appendingPathComponent(
                    "rfmd-notify-\(UUID().uuidString.prefix(8))"
                ).path
            descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue), 0)
            try #require(descriptor >= 0)
            var address = sockaddr_un()
            address.sun_family = sa_family_t(AF_UNIX)
            try #require(path.utf8.count < 108)
            withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path.utf8) }
            let bound = withUnsafePointer(to: &address) {
                $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
                }
            }
            try #require(bound == 0)
            setenv("NOTIFY_SOCKET", path, 1)
        }

        deinit {
            unsetenv("NOTIFY_SOCKET")
            close(descriptor)
            unlink(path)
        }

        /// Returns all received messages. A local datagram has already arrived by the time the send call returns.
        func messages() -> [String] {
            var result: [String] = []
            var bytes = [UInt8](repeating: 0, count: 4_096)
            while true {
                let count = recv(descriptor, &bytes, bytes.count, Int32(MSG_DONTWAIT))
                if count < 0 { return result }
                result.append(String(decoding: bytes.prefix(count), as: UTF8.self))
            }
        }
    }

    /// systemd 253 and later match the next `READY=1` to a reload only if the reload notification carries a timestamp.
    @Test func aReloadNotificationCarriesATimestamp() throws {
        let manager = try FakeServiceManager()
        ServiceNotifier().reloading()
        let message = try #require(manager.messages().first)
        let timestamp = try #require(message.wholeMatch(of: /RELOADING=1\nMONOTONIC_USEC=(\d+)/)).1
        var now = timespec()
        clock_gettime(CLOCK_MONOTONIC, &now)
        #expect(abs(now.tv_sec - (Int(timestamp) ?? 0) / 1_000_000) < 10)
    }

    @Test func sendsEachNotificationUnderItsName() throws {
        let manager = try FakeServiceManager()
        let notifier = ServiceNotifier()
        notifier.extendTimeout(microseconds: 30_000_000)
        notifier.ready()
        notifier.watchdog()
        notifier.stopping()
        #expect(
            manager.messages() == ["EXTEND_TIMEOUT_USEC=30000000", "READY=1", "WATCHDOG=1", "STOPPING=1"])
    }

    @Test func aStatusIsOneLineAndOnlySentWhenItChanges() throws {
        let manager = try FakeServiceManager()
        let notifier = ServiceNotifier()
        notifier.status("waiting for a broker")
        notifier.status("waiting for a broker")
        notifier.status("shard a\nREADY=1\r\nSTOPPING=1")
        #expect(manager.messages() == ["STATUS=waiting for a broker", "STATUS=shard a READY=1 STOPPING=1"])
    }

    @Test func nothingIsSentWithoutASocket() throws {
        let manager = try FakeServiceManager()
        unsetenv("NOTIFY_SOCKET")
        let notifier = ServiceNotifier()
        notifier.ready()
        notifier.status("unheard")
        #expect(manager.messages() == [])
    }

    /// The notifying thread also handles signals, so a hung service manager must not prevent the process from stopping.
    @Test(.timeLimit(.minutes(1))) func doesNotBlockIfTheManagerDoesNotRead() throws {
        let manager = try FakeServiceManager()
        let notifier = ServiceNotifier()
        // This is more than the kernel queues for the socket.
        for number in 0..<2_000 { notifier.status("word \(number)") }
        notifier.ready()
        #expect(manager.messages().first == "STATUS=word 0")
        notifier.watchdog()
        #expect(manager.messages() == ["STATUS=word 1999\nREADY=1\nWATCHDOG=1"])
    }

    @Test func theEnvironmentEnablesTheWatchdog() {
        defer {
            unsetenv("WATCHDOG_USEC")
            unsetenv("WATCHDOG_PID")
        }
        #expect(ServiceNotifier().watchdogMicroseconds == nil)
        setenv("WATCHDOG_USEC", "30000000", 1)
        #expect(ServiceNotifier().watchdogMicroseconds == 30_000_000)
        setenv("WATCHDOG_PID", "1", 1)
        #expect(ServiceNotifier().watchdogMicroseconds == nil)
        setenv("WATCHDOG_PID", String(getpid()), 1)
        #expect(ServiceNotifier().watchdogMicroseconds == 30_000_000)
    }
}
