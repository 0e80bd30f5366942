// An error response, encoded as a problem document (RFC 9457).
import HTTPServer
import Model

struct Problem: Error {
    var status: UInt32
    var title: String
    var detail: String?
    /// The parameter that caused the error.
    var parameter: String?
    /// The zero-based byte offset of the error within the parameter's value.
    var offset: Int?
    /// Writes additional members that are specific to this error.
    var extraMembers: (@Sendable (JSONWriter) -> Void)?

    init(
        _ status: UInt32, _ title: String, _ detail: String? = nil, parameter: String? = nil, offset: Int? = nil,
        extraMembers: (@Sendable (JSONWriter) -> Void)? = nil
    ) {
        (self.status, self.title, self.detail) = (status, title, detail)
        (self.parameter, self.offset, self.extraMembers) = (parameter, offset, extraMembers)
    }

    static func invalidParameter(_ parameter: String, _ value: String, _ expected: String) -> Problem {
        Problem(400, "invalid parameter", "'\(parameter)' cannot be '\(value)': \(expected)", parameter: parameter)
    }

    var response: HTTPResponse {
        let json = JSONWriter()
        json.object {
            json.string("type", "about:blank")
            json.string("title", title)
            json.number("status", Int64(status))
            if let detail { json.string("detail", detail) }
            if let parameter { json.string("parameter", parameter) }
            if let offset { json.number("offset", Int64(offset)) }
            extraMembers?(json)
        }
        let headers = status == 401 ? [("WWW-Authenticate", "Bearer realm=\"rfmd\"")] : []
        return HTTPResponse(status, .whole(json.out.array), type: "application/problem+json", headers: headers)
    }

    /// Returns the error as plain text for a terminal. If the error has an offset, a caret points to that position in
    /// the parameter's value.
    func textResponse(input parameters: [String: String]) -> HTTPResponse {
        var lines = [([title] + [detail].compactMap(\.self)).joined(separator: ": ")]
        if let parameter, let offset, let input = parameters[parameter] {
            let before = String(decoding: input.utf8.prefix(offset), as: UTF8.self)
            let isOneLine = !input.contains { $0.isNewline }
            if isOneLine { lines += ["  " + input, "  " + String(repeating: " ", count: before.count) + "^"] }
        }
        return HTTPResponse(status, lines.joined(separator: "\n") + "\n")
    }
}
