// The handler for the details of a single customer.
import HTTPServer
import Model
import Synchronization
import Worker

extension Cockpit {
    func customer(_ id: String, _ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let isText = request.parameters["as"] == "text"
        let result = ResultBox()
        let display = try displayFit()
        let metadata = shards.query { shard in
            guard let details = CustomerDetails(Array(id.utf8), shard, display) else { return }
            let json = JSONWriter()
            if !isText { json.object { details.write(to: json) } }
            let bytes = isText ? Array(details.text().utf8) : json.out.array
            result.bytes.withLock { $0 = bytes }
        }
        if metadata.respondingShards == 0 { throw .noShardsAvailable(shards) }
        guard let bytes = result.bytes.withLock({ $0 }) else {
            let isPartial = metadata.respondingShards < metadata.shardCount
            throw Problem(
                404, "there is no customer '\(id)'",
                isPartial
                    ? "\(metadata.shardCount - metadata.respondingShards) of \(metadata.shardCount) shards are unavailable"
                    : nil
            )
        }
        if isText { return HTTPResponse(200, .whole(bytes), type: RowFormat.table.contentType) }
        return json { json in
            metadata.write(to: json)
            json.members(bytes.dropFirst().dropLast())
        }
    }

    private final class ResultBox: Sendable {
        let bytes = Mutex<[UInt8]?>(nil)
    }
}
