// The `klaviyo` destination kind. Events go to the bulk event API. Profile updates that have no event go to the bulk
// profile import API.
import HTTPClient
import Model

package enum Klaviyo: EventKind {
    /// Both endpoints allow 150 requests a minute.
    package static let traits = KindTraits(
        batchSize: 1_000, rate: 2.5, concurrency: 2, deduplicatesEvents: true, keepsProfiles: true)

    package static func request(
        for messages: [Message], to destination: Destination, now: Int64
    ) -> (request: WebPool.Request, included: [Int]) {
        let batch = MarketingBatch(
            messages, to: destination, operationLimit: 1_000, byteLimit: 5_000_000, operations: operations)
        let (job, list, entries) =
            batch.events.isEmpty
            ? ("profile-bulk-import-job", "profiles", batch.profiles)
            : ("event-bulk-create-job", "events-bulk-create", batch.events)
        let body =
            #"{"data":{"type":"\#(job)","attributes":{"\#(list)":{"data":[\#(entries.joined(separator: ","))]}}}}"#
        let headers = [
            ("Content-Type", "application/vnd.api+json"), ("Accept", "application/vnd.api+json"),
            ("Authorization", "Klaviyo-API-Key \(destination.key?.revealed() ?? "")"), ("revision", "2026-07-15"),
        ]
        let url = "\(destination.baseURL(default: "https://a.klaviyo.com"))/api/\(job)s"
        return (WebPool.Request(url: url, headers: headers, body: Array(body.utf8)), batch.included)
    }

    /// An event contains its profile, so each message is one operation.
    private static func operations(for event: MarketingEvent) -> MarketingBatch.Operations {
        let update = event.profile.map { #","properties":{\#($0)}"# } ?? ""
        let profile = #"{"type":"profile","attributes":{\#(event.identity)\#(update)}}"#
        guard let properties = event.properties else { return (profile, nil) }
        let entry = """
            {"type":"event-bulk-create","attributes":{"profile":{"data":\(profile)},"events":{"data":[{"type":"event",\
            "attributes":{"unique_id":\(event.id.quotedJSON),"time":"\(CivilTime.text(event.time))",\
            "metric":{"data":{"type":"metric","attributes":{"name":\(event.name.quotedJSON)}}},\
            "properties":{\(properties)}}}]}}}
            """
        return (nil, entry)
    }

    /// Klaviyo accepts a whole request or none of it. After a refusal, the sender halves the batch to find the cause.
    package static func verdict(on response: WebPool.Response, count: Int, now: Int64) -> Verdict {
        Verdict(status: response) ?? .done()
    }
}
