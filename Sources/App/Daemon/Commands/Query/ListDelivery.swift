// Delivers a named customer list as CSV, to a folder or by mail through the local sendmail, as configured.
import Codec
import Glibc
import History
import Model
import Settings
import Worker

struct ListDelivery {
    let list: ListSettings
    let table: [UInt8]
    let customers: Int

    /// Delivers the list and returns its destinations.
    func run() throws(TextFailure) -> [String] {
        var destinations: [String] = []
        if let folder = list.folder?.value { destinations.append(try write(into: folder)) }
        if !list.mail.isEmpty {
            let addresses = list.mail.map(\.value)
            try Sendmail.send(message(to: addresses), to: addresses)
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
        if let reason = FileReplacement.write(table, to: path, via: "\(folder)/.\(fileName).new", mode: 0o640) {
            throw TextFailure(text: "\(path): \(reason)")
        }
        return path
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
        return Array((head.joined(separator: "\n") + Base64.lines(table) + "--\(boundary)--\n").utf8)
    }
}
