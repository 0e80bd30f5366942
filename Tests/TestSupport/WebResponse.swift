// Sends HTTP requests to a local server, as an ordinary client would.
import Foundation

package struct WebResponse {
    package var status: Int
    package var headers: [String: String]
    package var body: String

    /// The client is written in Python so that it shares no code with the server.
    private static let client = """
        import json, sys, urllib.request, urllib.error
        request = urllib.request.Request(sys.argv[2], method=sys.argv[1])
        try:
            response = urllib.request.urlopen(request, timeout=10)
        except urllib.error.HTTPError as error:
            response = error
        print(json.dumps({"status": response.status, "headers": dict(response.headers), "body": response.read().decode()}))
        """

    package static func fetch(_ url: String, method: String = "GET") throws -> WebResponse {
        let run = try Command.run("python3", ["-c", client, method, url])
        let response = try JSONSerialization.jsonObject(with: Data(run.output)) as? [String: Any]
        guard let response, let status = response["status"] as? Int else {
            throw NSError(domain: "no response from \(url): \(run.errorText)", code: 1)
        }
        return WebResponse(
            status: status, headers: response["headers"] as? [String: String] ?? [:],
            body: response["body"] as? String ?? "")
    }
}
