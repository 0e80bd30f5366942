// Reads the resident memory of a process from the kernel.
import Foundation
import TestSupport

struct ResidentMemory {
    /// The current and the peak resident size, in bytes.
    var current: Int
    var peak: Int

    init(of process: pid_t) throws {
        let text = try String(contentsOfFile: "/proc/\(process)/status", encoding: .utf8)
        func bytes(_ name: String) throws -> Int {
            guard let line = text.split(separator: "\n").first(where: { $0.hasPrefix(name + ":") }),
                let number = line.split(whereSeparator: { $0 == " " || $0 == "\t" }).dropFirst().first.flatMap({
                    Int($0)
                })
            else { throw UnmetExpectation("no \(name) in the status of process \(process)") }
            return number << 10
        }
        (current, peak) = (try bytes("VmRSS"), try bytes("VmHWM"))
    }
}

extension DaemonProcess {
    func memory() throws -> ResidentMemory { try ResidentMemory(of: pid) }
}
