// Delivers a named customer list as CSV, to a folder or by mail through the local sendmail, as configured.
import Codec
import Disk
import Glibc
import History
import Model
import Reporting
import Settings
import TextIO

package struct ListDelivery {
    package let list: ListSettings
    package let table: ExportFile
    package let customers: Int

    package init(list: ListSettings, table: ExportFile, customers: Int) {
        self.list = list
        self.table = table
        self.customers = customers
    }

    /// Delivers the list and returns its destinations.
    package func run() throws(TextFailure) -> [String] {
        var destinations: [String] = []
        if let folder = list.folder?.value { destinations.append(try write(into: folder)) }
        if !list.mail.isEmpty {
            let addresses = list.mail.map(\.value)
            try Sendmail.send(to: addresses) { output throws(TextFailure) in try writeMessage(to: addresses, output) }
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

    private func write(into folder: String) throws(TextFailure) -> String {
        let path = "\(folder)/\(fileName)"
        let temporary = "\(folder)/.\(fileName).new"
        let descriptor = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o640)
        guard descriptor >= 0 else { throw TextFailure(text: "\(path): \(String(cString: strerror(errno)))") }
        let output = Output(descriptor: descriptor, name: path)
        defer { unlink(temporary) }
        try table.forEachBlock { block in
            output.buffer.append(contentsOf: block)
            output.flush()
        }
        if let reason = FileReplacement.commit(descriptor, of: temporary, to: path, isComplete: output.failure == nil) {
            throw TextFailure(text: output.failure ?? "\(path): \(reason)")
        }
        return path
    }

    // MARK: Mail

    /// Writes the MIME message. Its headers contain no customer data, only the list name and the addresses. Both were
    /// validated when the configuration was loaded.
    private func writeMessage(to addresses: [String], _ output: Output) throws(TextFailure) {
        let boundary = "rfmd-\(Digest(of: Array(fileName.utf8)).description)"
        let head = [
            "To: \(addresses.joined(separator: ", "))", "Subject: \(list.name): \(customers.counted("customer"))",
            "MIME-Version: 1.0", "Content-Type: multipart/mixed; boundary=\"\(boundary)\"", "", "--\(boundary)",
            "Content-Type: text/plain; charset=utf-8", "",
            "\(customers.counted("customer is", "customers are")) on the list \(list.name). It is attached.", "",
            "--\(boundary)",
            "Content-Type: text/csv; charset=utf-8", "Content-Transfer-Encoding: base64",
            "Content-Disposition: attachment; filename=\"\(fileName)\"", "", "",
        ]
        output.buffer.append(text: head.joined(separator: "\n"))
        var rest: [UInt8] = []
        try table.forEachBlock { block in
            // Only the last line may be padded, so encode whole lines of 57 bytes.
            let bytes = rest + block
            rest = bytes.suffix(bytes.count % 57)
            output.buffer.append(text: Base64.lines(bytes.dropLast(rest.count)))
            output.flush()
        }
        output.buffer.append(text: Base64.lines(rest) + "--\(boundary)--\n")
    }
}
