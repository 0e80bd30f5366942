// Sends HTTP requests to a local server, as an ordinary client would.
import Foundation

package struct Web {
    package var status: Int
    package var headers: [String: String]
    package var body: String

    /// The client is written in Python so that it shares no code with the server.
    private static let client = """
        import json, sys, urllib.request, urllib.error
        request = urllib.request.Request(sys.argv[2], method=sys.argv[1])
        try:
            answer = urllib.request.urlopen(request, timeout=10)
        except urllib.error.HTTPError as error:
            answer = error
        print(json.dumps({"status": answer.status, "headers": dict(answer.headers), "body": answer.read().decode()}))
        """

    package static func ask(_ url: String, method: String = "GET") throws -> Web {
        let run = try Command.run("python3", ["-c", client, method, url])
        let answer = try JSONSerialization.jsonObject(with: Data(run.output)) as? [String: Any]
        guard let answer, let status = answer["status"] as? Int else {
            throw NSError(domain: "no response from \(url): \(run.errorText)", code: 1)
        }
        return Web(
            status: status, headers: answer["headers"] as? [String: String] ?? [:],
            body: answer["body"] as? String ?? "")
    }
}
