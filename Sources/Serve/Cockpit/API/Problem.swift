// An error response, encoded as a problem document (RFC 9457).
import HTTPServer
import Model

struct Problem: Error {
    var status: UInt32
    var title: String
    var detail: String?
    /// The parameter that caused the error, and the zero-based byte offset of the error in its value.
    var parameter: String?
    var offset: Int?
    /// Writes additional members that are specific to this error.
    var more: (@Sendable (JSONWriter) -> Void)?

    init(
        _ status: UInt32, _ title: String, _ detail: String? = nil, parameter: String? = nil, offset: Int? = nil,
        more: (@Sendable (JSONWriter) -> Void)? = nil
    ) {
        (self.status, self.title, self.detail) = (status, title, detail)
        (self.parameter, self.offset, self.more) = (parameter, offset, more)
    }

    static func unknown(_ parameter: String, _ value: String, _ expected: String) -> Problem {
        Problem(400, "invalid parameter", "'\(parameter)' cannot be '\(value)': \(expected)", parameter: parameter)
    }

    var answer: HTTPResponse {
        let json = JSONWriter()
        json.object {
            json.text("type", "about:blank")
            json.text("title", title)
            json.number("status", Int64(status))
            if let detail { json.text("detail", detail) }
            if let parameter { json.text("parameter", parameter) }
            if let offset { json.number("offset", Int64(offset)) }
            more?(json)
        }
        return HTTPResponse(status, .whole(json.out.array), type: "application/problem+json")
    }

    /// Returns the error as plain text for a terminal. If the error has an offset, a caret marks it in the parameter's
    /// value.
    func text(asked parameters: [String: String]) -> HTTPResponse {
        var lines = [([title] + [detail].compactMap(\.self)).joined(separator: ": ")]
        if let parameter, let offset, let asked = parameters[parameter] {
            let before = String(decoding: asked.utf8.prefix(offset), as: UTF8.self)
            let isOneLine = !asked.contains { $0.isNewline }
            if isOneLine { lines += ["  " + asked, "  " + String(repeating: " ", count: before.count) + "^"] }
        }
        return HTTPResponse(status, lines.joined(separator: "\n") + "\n")
    }
}
