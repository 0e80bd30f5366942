// A file in this process's memory, which other processes find in /proc. The kernel shows it only to root and to this
// process's user, and it cannot outlive the process, so it may hold secrets.
import CMemory
import Glibc
import TextIO

package final class MemoryFile: Sendable {
    private let descriptor: Int32

    package init?(named name: String, _ bytes: [UInt8]) {
        descriptor = rfmd_memory_file(name)
        guard descriptor >= 0, write(descriptor, bytes, bytes.count) == bytes.count else { return nil }
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    /// Returns the files with this name that processes of rfmd hold. One that is being written may be cut short.
    package static func all(named name: String) -> [(process: pid_t, bytes: [UInt8])] {
        ProcessList.rfmd.flatMap { process in
            let links = (Files.names(inFolder: "/proc/\(process)/fd") ?? []).map { "/proc/\(process)/fd/\($0)" }
            return links.filter { target(of: $0) == "/memfd:\(name) (deleted)" }
                .compactMap { Files.bytes(of: $0, stoppingAfter: 1 << 26) }.map { (process, $0) }
        }
    }

    private static func target(of link: String) -> String {
        var bytes = [CChar](repeating: 0, count: 256)
        let count = readlink(link, &bytes, bytes.count)
        return String(decoding: bytes.prefix(max(count, 0)).map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}
