// The HTML page of a monthly report, and the email that carries it.
import Cockpit
import Codec

package struct ReportFile {
    package let html: [UInt8]

    package init(html: [UInt8]) { self.html = html }

    /// The page's title, such as "Monthly report 2026-11". It contains no user-supplied text, and ends with the month.
    private var title: String {
        guard let tag = html.firstRange(of: "<title>".utf8) else { return "" }
        return String(decoding: html[tag.upperBound...].prefix { $0 != UInt8(ascii: "<") }, as: UTF8.self)
    }

    package var name: String { Cockpit.reportFileName(String(title.suffix(7))) }

    /// Builds the MIME message. The page is sent both as the body and as an attachment, because some mail clients strip
    /// the charts from the body.
    package func mail(to addresses: [String]) -> [UInt8] {
        let subject = title.allSatisfy(\.isASCII) ? title : "=?utf-8?B?\(Base64.encode(title.utf8))?="
        // Base64 never contains a hyphen, so no part can contain the boundary.
        let boundary = "rfmd-report"
        let parts = ["inline", "attachment; filename=\"\(name)\""].flatMap { disposition in
            [
                "--\(boundary)", "Content-Type: text/html; charset=utf-8", "Content-Transfer-Encoding: base64",
                "Content-Disposition: \(disposition)", "", Base64.lines(html),
            ]
        }
        let head = [
            "To: \(addresses.joined(separator: ",\n "))", "Subject: \(subject)", "Auto-Submitted: auto-generated",
            "MIME-Version: 1.0", "Content-Type: multipart/mixed; boundary=\"\(boundary)\"", "",
        ]
        return Array((head + parts + ["--\(boundary)--\n"]).joined(separator: "\n").utf8)
    }
}
