// Delivers a named customer list as CSV, to a folder or by mail through the local sendmail, as configured.
import Glibc
import Model
import Settings
import Worker

struct ListDelivery {
    let list: ListSettings
    let table: [UInt8]
    let customers: Int

    struct Failure: Error {
        var text: String
    }

    /// Delivers the list and returns its destinations.
    func run() throws(Failure) -> [String] {
        var destinations: [String] = []
        if let folder = list.folder?.value { destinations.append(try write(into: folder)) }
        if !list.mail.isEmpty {
            let addresses = list.mail.map(\.value)
            do { try Sendmail.send(message(to: addresses), to: addresses) } catch { throw Failure(text: error.message) }
            destinations.append(addresses.joined(separator: ", "))
        }
        return destinations
    }

    /// The file name, which includes today's date in the machine's time zone, because recipients of a daily list expect
    /// their local date.
    private var fileName: String {
        var (now, local) = (time(nil), tm())
        localtime_r(&now, &local)
        func twoDigits(_ value: Int32) -> String { value < 10 ? "0\(value)" : "\(value)" }
        return "\(list.name)-\(1900 + local.tm_year)-\(twoDigits(local.tm_mon + 1))-\(twoDigits(local.tm_mday)).csv"
    }

    /// Writes to a temporary file and renames it, so that readers of the folder never see a partial file.
    private func write(into folder: String) throws(Failure) -> String {
        let path = "\(folder)/\(fileName)"
        let temporaryPath = "\(folder)/.\(fileName).new"
        let descriptor = open(temporaryPath, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o640)
        guard descriptor >= 0 else { throw Failure(text: "\(path): \(String(cString: strerror(errno)))") }
        let isWritten = ListDelivery.write(table, to: descriptor) && fsync(descriptor) == 0
        let reason = errno
        close(descriptor)
        guard isWritten, rename(temporaryPath, path) == 0 else {
            let text = String(cString: strerror(isWritten ? errno : reason))
            unlink(temporaryPath)
            throw Failure(text: "\(path): \(text)")
        }
        return path
    }

    private static func write(_ bytes: [UInt8], to descriptor: Int32) -> Bool {
        var at = 0
        while at < bytes.count {
            let count = bytes[at...].withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if count < 0 && errno == EINTR { continue }
            if count <= 0 { return false }
            at += count
        }
        return true
    }

    // MARK: Mail

    /// Builds the MIME message. Its headers contain no customer data, only the list name and the addresses. Both were
    /// validated when the configuration was loaded.
    private func message(to addresses: [String]) -> [UInt8] {
        let boundary = "rfmd-\(Digest(of: table).description)"
        let head = [
            "To: \(addresses.joined(separator: ", "))", "Subject: \(list.name): \(customers.counted("customer"))",
            "MIME-Version: 1.0", "Content-Type: multipart/mixed; boundary=\"\(boundary)\"", "", "--\(boundary)",
            "Content-Type: text/plain; charset=utf-8", "",
            "\(customers.counted("customer is", "customers are")) on the list \(list.name). It is attached.", "",
            "--\(boundary)",
            "Content-Type: text/csv; charset=utf-8", "Content-Transfer-Encoding: base64",
            "Content-Disposition: attachment; filename=\"\(fileName)\"", "", "",
        ]
        return Array(head.joined(separator: "\n").utf8) + Base64.lines(table) + Array("--\(boundary)--\n".utf8)
    }
}

enum Base64 {
    private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)
    /// The number of bytes that encode to one line of 76 characters.
    private static let bytesPerLine = 57

    /// Encodes bytes as Base64 with the line breaks that MIME requires (RFC 2045).
    static func lines(_ bytes: [UInt8]) -> [UInt8] {
        var out: [UInt8] = []
        out.reserveCapacity(bytes.count / 3 * 4 + bytes.count / bytesPerLine + 8)
        for start in stride(from: 0, to: bytes.count, by: bytesPerLine) {
            let line = bytes[start..<min(bytes.count, start + bytesPerLine)]
            for at in stride(from: line.startIndex, to: line.endIndex, by: 3) {
                let triplet = line[at..<min(line.endIndex, at + 3)]
                let value = triplet.reduce(UInt32(0)) { $0 << 8 | UInt32($1) } << UInt32(8 * (3 - triplet.count))
                for index in 0..<4 {
                    out.append(
                        index > triplet.count ? UInt8(ascii: "=") : alphabet[Int(value >> UInt32(18 - 6 * index) & 63)])
                }
            }
            out.append(UInt8(ascii: "\n"))
        }
        return out
    }
}
