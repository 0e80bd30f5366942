// The handler for the details of a single customer.
import Codec
import Engine
import HTTPServer
import Model
import Reporting
import Worker

extension Cockpit {
    /// Responds with the customer who has exactly this id. If there is none, it tries the ways in which an import might
    /// have normalised the id, such as `17850` for `17850.0`.
    func customer(_ id: String, _ request: HTTPRequest, _ principal: Principal) throws(Problem) -> HTTPResponse {
        for spelling in [id] + IDSpelling.alternatives(to: id) {
            if let response = try customer(exactly: spelling, request, principal) { return response }
        }
        throw Problem(404, "there is no customer '\(id)'")
    }

    /// Returns nil if no customer has the id. Throws if the customer was not found but a shard, the customer state of
    /// one partition, is unavailable and might hold them.
    private func customer(exactly id: String, _ request: HTTPRequest, _ principal: Principal) throws(Problem)
        -> HTTPResponse?
    {
        let isText = request.parameters["as"] == "text"
        let (display, distributions) = (try displayFit(), try indexDistributions())
        let (parts, metadata) = shards.map { shard -> (bytes: [UInt8]?, isVisitor: Bool) in
            guard
                let details = CustomerDetails(
                    Array(id.utf8), shard, display, distributions, showsContacts: principal.canEdit)
            else { return (nil, Array(id.utf8).withUnsafeBytes(shard.engine.hasVisitor)) }
            let json = JSONWriter()
            if !isText { json.object { details.write(to: json) } }
            return (isText ? Array(details.text().utf8) : json.out.array, false)
        }
        if metadata.respondingShards == 0 { throw .noShardsAvailable(shards) }
        guard let bytes = parts.compactMap(\.bytes).last else {
            if parts.contains(where: \.isVisitor) {
                throw Problem(404, "there is no customer '\(id)'", "the id is an anonymous visitor") {
                    $0.string("kind", "visitor")
                }
            }
            guard let unavailable = metadata.unavailableShards else { return nil }
            throw Problem(404, "there is no customer '\(id)'", unavailable)
        }
        if isText { return HTTPResponse(200, .whole(bytes), type: RowFormat.table.contentType) }
        return json { json in
            metadata.write(to: json)
            json.members(bytes.dropFirst().dropLast())
        }
    }
}
