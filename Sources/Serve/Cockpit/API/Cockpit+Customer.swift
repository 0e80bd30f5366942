// The handler for the details of a single customer.
import HTTPServer
import Model
import Synchronization
import Worker

extension Cockpit {
    func customer(_ id: String, _ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let isText = request.parameters["as"] == "text"
        let found = Found()
        let standpoint = shards.ask { shard in
            guard let answer = CustomerAnswer(Array(id.utf8), shard) else { return }
            let json = JSONWriter()
            if !isText { json.object { answer.write(to: json) } }
            let bytes = isText ? Array(answer.text().utf8) : json.out.array
            found.bytes.withLock { $0 = bytes }
        }
        if standpoint.answering == 0 { throw .nobodyAnswers(shards) }
        guard let bytes = found.bytes.withLock({ $0 }) else {
            let isPartial = standpoint.answering < standpoint.all
            throw Problem(
                404, "there is no customer '\(id)'",
                isPartial ? "\(standpoint.all - standpoint.answering) of \(standpoint.all) shards are unavailable" : nil
            )
        }
        if isText { return HTTPResponse(200, .whole(bytes), type: RowFormat.table.type) }
        return json { json in
            standpoint.write(to: json)
            json.members(bytes.dropFirst().dropLast())
        }
    }

    private final class Found: Sendable {
        let bytes = Mutex<[UInt8]?>(nil)
    }
}
