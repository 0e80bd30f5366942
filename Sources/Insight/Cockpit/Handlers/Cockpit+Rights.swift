// HTTP handlers for what a customer may ask of the shop: to be left alone, to get their data, and to be erased
// (docs/people/rights.md).
import Codec
import Engine
import HTTPServer
import History
import Model
import Reporting
import Rules
import Worker

/// The requests that the cockpit passes to the daemon. Each returns once the intake has accepted it.
package protocol CustomerRights: Sendable {
    /// `erasure.within` in ms, or nil if erasure is turned off.
    var erasureTime: Int64? { get }

    func optOut(_ id: String) throws(TextFailure)
    /// Returns the time by which all copies will be gone.
    func erase(_ id: String) throws(TextFailure) -> Int64
}

extension RouteCall {
    func optOut() throws(Problem) -> HTTPResponse {
        let (rights, id) = (try requireRights(), try knownCustomer(Form(request).required("id")))
        if try AllShards(cockpit.shards).activeRules().version.schema.fields(of: .consent).isEmpty {
            throw Problem(code: .turnedOff, "no consent is declared: add 'marketing: consent' to 'attributes'")
        }
        try Problem.ifFailing { try rights.optOut(id) }
        log("customer_opted_out")
        return HTTPResponse(204, "")
    }

    func erase() throws(Problem) -> HTTPResponse {
        let (rights, id) = (try requireRights(), try knownCustomer(Form(request).required("id")))
        guard rights.erasureTime != nil else {
            throw Problem(code: .turnedOff, "erasure is turned off: add 'erasure: { within: 30d }', and restart")
        }
        // A request that fails may still be queued, so it is logged first.
        log("erasure_requested")
        let deadline = try Problem.ifFailing { try rights.erase(id) }
        return cockpit.json { $0.timestamp("deadline", deadline) }
    }

    /// Leaves out what belongs to others: the shop's rules, and the names of its staff.
    func personalData() throws(Problem) -> HTTPResponse {
        _ = try requireRights()
        let (id, display) = (Array(id.utf8), try cockpit.displayFit())
        let (parts, metadata) = cockpit.shards.map { shard in
            CustomerDetails(id, shard, display, nil, showsContacts: true).map {
                JSONWriter.encoded($0.writePersonalData)
            }
        }
        guard let state = parts.compactMap(\.self).last else { throw unknownCustomer(metadata) }
        let ids = cockpit.shards.allIDs(of: id)
        let (changes, calls) = (try allChanges(of: ids), try allCalls())
        let linked = cockpit.options.linkedIDs()?.all(of: ids[0]).filter { !ids.contains($0) }
        log("customer_data_downloaded")
        return cockpit.json { json in
            json.timestamp("as_of", cockpit.options.now())
            json.members(state.dropFirst().dropLast())
            json.strings("linked_ids", (linked ?? []).map { String(decoding: $0, as: UTF8.self) })
            json.objects("history", changes ?? []) { change in
                json.timestamp("at", change.at)
                change.writeSubject(to: json)
            }
            json.objects("calls", calls ?? []) { mark in
                json.timestamp("at", mark.at)
                json.string("outcome", mark.outcome?.rawValue)
                json.string("note", mark.note)
            }
            let unavailable = [("history", changes == nil), ("calls", calls == nil), ("linked_ids", linked == nil)]
            json.strings("omitted", Self.omissions + unavailable.filter(\.1).map(\.0))
        }
    }

    private static let omissions = ["older_orders", "clicks", "records", "messages", "other_systems", "staff"]

    private func allChanges(of ids: [[UInt8]]) throws(Problem) -> [HistoryStore.StoredChange]? {
        guard let history = cockpit.history else { return nil }
        return try cockpit.readHistory { () throws(DatabaseFailure) in
            try history.store.changes(HistoryStore.Filter(), of: ids, limit: .max)
        }
    }

    private func allCalls() throws(Problem) -> [FollowUpMark]? {
        cockpit.followUpStore == nil ? nil : try cockpit.callHistory(of: id).marks.reversed().map(\.mark)
    }

    private func requireRights() throws(Problem) -> any CustomerRights {
        if let rights = cockpit.options.rights { return rights }
        throw Problem(code: .turnedOff, "set 'cockpit.rights: true', and restart the cockpit")
    }

    /// A slip in the id would otherwise create a customer, or seem to erase one.
    private func knownCustomer(_ id: String) throws(Problem) -> String {
        let (found, metadata) = cockpit.shards.map { CustomerReader($0.engine).ordinal(ofAnyID: Array(id.utf8)) != nil }
        guard found.contains(true) else { throw unknownCustomer(metadata) }
        return id
    }

    private func unknownCustomer(_ metadata: QueryMetadata) -> Problem {
        if metadata.respondingShards == 0 { return .noShardsAvailable(cockpit.shards) }
        return metadata.unavailableShards.map { Problem(code: .failed, $0) }
            ?? Problem(code: .gone, "there is no such customer", field: "id")
    }
}
