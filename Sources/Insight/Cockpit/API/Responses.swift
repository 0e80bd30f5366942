// Turns the problems, caveats and exports of a query into parts of an HTTP response.
import HTTPServer
import History
import Model
import Reporting

extension Problem {
    var response: HTTPResponse {
        let json = JSONWriter()
        json.object {
            json.string("type", "about:blank")
            json.string("title", title)
            json.number("status", Int64(status))
            if let detail { json.string("detail", detail) }
            if let parameter { json.string("parameter", parameter) }
            if let offset { json.number("offset", Int64(offset)) }
            cause?.write(to: json)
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

extension Cockpit {
    /// The header that carries the caveats of a non-JSON response, one header per caveat.
    package static let caveatHeader = "Rfmd-Caveat"
}

extension Caveats {
    /// Adds the shards that `metadata` lacks, because only JSON has members for them.
    func headers(_ metadata: QueryMetadata) -> [(name: String, value: String)] {
        let missing = Caveats.sentence(unavailableShards: metadata.shardCount - metadata.respondingShards)
        return (sentences + [missing].compactMap(\.self)).map { (Cockpit.caveatHeader, $0) }
    }
}

extension Cockpit {
    /// Returns a streamed body. If `next` throws, the reason is reported and the body is aborted.
    func stream(_ next: @escaping @Sendable () throws -> HTTPResponse.Part) -> HTTPResponse.Body {
        .parts { [options] in
            do { return try next() } catch {
                let problem = (error as? DatabaseFailure).map(Problem.temporaryFile) ?? error as? Problem
                options.onAbortedExport([problem?.title, problem?.detail].compactMap(\.self).joined(separator: ": "))
                return .aborted
            }
        }
    }
}

extension ExportQueue {
    func body(header: [UInt8], _ cockpit: Cockpit) throws(Problem) -> HTTPResponse.Body {
        let next = try parts(header: header, cockpit.shards)
        return cockpit.stream { try next().map { .bytes($0) } ?? .end }
    }
}
