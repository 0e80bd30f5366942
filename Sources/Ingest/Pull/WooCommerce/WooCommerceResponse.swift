// Reads the responses of WooCommerce's API, and turns their orders into records.
import Codec
import HTTPClient
import Intake
import Model

extension WebPool.Response {
    /// WordPress's own name for an error. The pages of firewalls and web servers have none.
    var errorCode: String? { readJSON { $0.string("code") } }

    /// The number of orders on all pages.
    var total: Int? { headers["X-WP-Total"].flatMap { Int($0) } }

    var isJSON: Bool { readJSON { $0.isContainer } == true }

    var isRefusal: Bool { status == 401 || status == 403 }

    func readJSON<Value>(_ read: (Node) -> Value?) -> Value? { Document.reading(body, read).flatMap { $0 } }

    /// Returns a member of a successful response, unless it is empty.
    func text(_ name: StaticString) -> String? {
        let text = readJSON { $0.string(name) }
        return status == 200 && text?.isEmpty == false ? text : nil
    }

    /// Removes what plugins print around the JSON, such as PHP's notices, byte order marks and a cache's comment.
    var withoutStrayOutput: WebPool.Response {
        guard !isJSON, let range = Self.longestJSON(in: body) else { return self }
        // Early output also costs the response its headers. An ordinary page must still not pass for an empty list.
        guard headers["Content-Type"]?.contains("json") == true || Self.standsAlone(range, in: body) else {
            return self
        }
        var response = self
        response.body = Array(body[range])
        // The status is lost too, but an error repeats it.
        if status == 200, let stated = response.readJSON({ $0.member("data")?.member("status")?.integer }) {
            response.status = stated
        }
        return response
    }

    /// A list that is cut off yields nothing, and not one of its inner lists.
    private static func longestJSON(in body: [UInt8]) -> Range<Int>? {
        let openings = [#"[]"#, #"[{""#, #"{""#].map { Array($0.utf8) }
        var (longest, start) = (0..<0, 0)
        while start < body.count {
            guard openings.contains(where: { body[start...].starts(with: $0) }) else {
                start += 1
                continue
            }
            guard let end = end(ofContainerAt: start, in: body) else { return nil }
            if end - start >= longest.count { longest = start..<end }
            start = end
        }
        return longest.isEmpty ? nil : longest
    }

    private static func end(ofContainerAt start: Int, in body: [UInt8]) -> Int? {
        var (index, depth, isInString) = (start, 0, false)
        while index < body.count {
            switch Unicode.Scalar(body[index]) {
            case "\"": isInString.toggle()
            case "\\" where isInString: index += 1
            case "[", "{": depth += isInString ? 0 : 1
            case "]", "}": depth -= isInString ? 0 : 1
            default: break
            }
            index += 1
            if depth == 0 { return index }
        }
        return nil
    }

    /// Whether only comments follow the range. An empty list must also have no markup before it on its line.
    private static func standsAlone(_ range: Range<Int>, in body: [UInt8]) -> Bool {
        let line = body[..<range.lowerBound].reversed().prefix { $0 != UInt8(ascii: "\n") }
        let rest = body[range.upperBound...].drop { $0 <= 0x20 }
        let hasMarkup = body[range].count == 2 && line.contains(UInt8(ascii: "<"))
        return !hasMarkup && (rest.isEmpty || rest.starts(with: "<!--".utf8))
    }
}

extension PulledOrder {
    /// These members change although the order does not, or hold personal data that rfmd has no use for.
    private static let omittedMembers: Set = [
        "_links", "payment_url", "image", "customer_ip_address", "customer_user_agent",
    ]

    init?(wooCommerce order: Node) {
        guard let id = order.member("id")?.integer else { return nil }
        func time(_ name: StaticString) -> Int64? { order.string(name).flatMap { CivilTime.parse($0 + "Z") } }
        let json = ByteBuffer()
        Self.copy(order, to: json)
        self.init(
            id: String(id), placedAt: time("date_created_gmt"), modifiedAt: time("date_modified_gmt"), value: json.array
        )
    }

    private static func copy(_ node: Node, to json: ByteBuffer) {
        if node.isString { return json.appendJSON(node.bytes) }
        if node.isNull { return json.append(text: "null") }
        guard node.isContainer else { return json.append(contentsOf: node.bytes) }
        json.append(text: node.isArray ? "[" : "{")
        let kept = node.children.filter { node.isArray || !omittedMembers.contains($0.memberName) }
        for (index, child) in kept.enumerated() {
            if index > 0 { json.append(text: ",") }
            if node.isObject {
                json.appendJSON(child.key)
                json.append(text: ":")
            }
            copy(child, to: json)
        }
        json.append(text: node.isArray ? "]" : "}")
    }
}
