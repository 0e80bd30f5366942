// HTTP handlers that list, save and delete segments.
import HTTPServer
import History
import Model
import Reporting
import Rules

extension Cockpit {
    func listSegments() throws(Problem) -> HTTPResponse {
        let segments = try withSegmentStore { store throws(DatabaseFailure) in try store.all() }
        let rules = try AllShards(shards).activeRules().rules
        return json { json in
            json.objects("segments", segments.sorted { $0.value.name < $1.value.name }) { id, segment in
                json.number("id", id)
                json.string("name", segment.name)
                json.string("where", segment.rule)
                json.string("author", segment.author)
                json.timestamp("time", segment.time)
                do throws(Problem) { _ = try CustomerQuery(["where": segment.rule]).compiled(for: rules) } catch {
                    json.string("problem", error.detail)
                }
            }
        }
    }

    func saveSegment(_ request: HTTPRequest, _ principal: Principal) throws(Problem) -> HTTPResponse {
        let (name, query) = (CustomerQuery.trimmed(request.parameters["name"]) ?? "", CustomerQuery(request.parameters))
        try CampaignRequest.check(name: name, of: "segment")
        guard let rule = query.source.condition else {
            let advice = "a segment needs a rule of 1 to \(Limits.expressionBytes) bytes"
            throw Problem(422, "invalid query", advice, parameter: "where", cause: .invalidSize)
        }
        _ = try query.compiled(for: AllShards(shards).activeRules().rules)
        let segment = SavedSegment(name: name, rule: rule, author: principal.name, time: options.now())
        return try replaceSegment(request.parameters["id"], with: segment, principal)
    }

    func replaceSegment(_ id: String?, with new: SavedSegment?, _ principal: Principal) throws(Problem) -> HTTPResponse
    {
        let number = id.flatMap { Int64($0) }
        if let id, number == nil { throw .invalidParameter("id", id, "expected an id from GET /v1/segments") }
        switch try withSegmentStore({ store throws(DatabaseFailure) in try store.replace(number, with: new) }) {
        case .success(let old): options.onSegmentChange(principal.name, old, new)
        case .failure(.stale):
            throw Problem(409, "the segment has been changed or deleted", "list the segments again", parameter: "id")
        case .failure(.nameTaken):
            throw Problem(409, "another segment has this name", "to replace it, pass its 'id'", parameter: "name")
        case .failure(.full):
            throw Problem(
                422, "too many segments", "there are \(SegmentStore.capacity) segments: delete one first",
                cause: .tooMany)
        }
        return HTTPResponse(204, "")
    }

    private func withSegmentStore<Value>(_ body: (SegmentStore) throws(DatabaseFailure) -> Value) throws(Problem)
        -> Value
    {
        guard let store = options.segments else {
            throw Problem(404, "this cockpit does not store segments", "the cockpit's folder is not writable")
        }
        do { return try body(store) } catch {
            let advice = error.isCorrupt ? ": restore it from a backup, or move it away" : ""
            throw Problem(500, "cannot use the saved segments", "segments.db: \(error.text)\(advice)")
        }
    }
}
