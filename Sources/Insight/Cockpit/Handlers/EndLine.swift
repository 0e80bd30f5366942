// The optional last line of an NDJSON export. It lets a reader verify that the export is complete from the contents
// alone, for example at the end of a pipe.
import HTTPServer
import Synchronization

enum EndLine {
    /// Appends the end line to `body`, unless the body is aborted. Every line after the first `headerLines` lines is
    /// counted as a customer.
    static func append(to body: HTTPResponse.Body, headerLines: Int) -> HTTPResponse.Body {
        switch body {
        case .whole(let bytes): return .whole(bytes + line(customers: lineCount(bytes) - headerLines))
        case .parts(let next):
            let progress = Mutex((lines: 0, hasEnded: false))
            return .parts {
                progress.withLock { progress -> HTTPResponse.Part in
                    if progress.hasEnded { return .end }
                    switch next() {
                    case .bytes(let bytes):
                        progress.lines += lineCount(bytes)
                        return .bytes(bytes)
                    case .end:
                        progress.hasEnded = true
                        return .bytes(line(customers: progress.lines - headerLines))
                    case .aborted: return .aborted
                    }
                }
            }
        }
    }

    private static func lineCount(_ bytes: [UInt8]) -> Int { bytes.count { $0 == 0x0A } }

    private static func line(customers: Int) -> [UInt8] { Array("{\"end\":true,\"customers\":\(customers)}\n".utf8) }
}
