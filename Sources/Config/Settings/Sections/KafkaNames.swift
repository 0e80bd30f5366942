// Validates Kafka names and broker addresses when the configuration is read, before a broker or client rejects them.

package enum KafkaNames {
    private static let maxLength = 249

    /// Validates a topic name. Returns an error message, or nil if the name is valid.
    static func topicProblem(_ name: String) -> String? {
        if name == "." || name == ".." { return "'\(name)' is not a valid topic name" }
        return problem(name, maxLength: maxLength)
    }

    /// Validates an instance name. Returns an error message, or nil if the name is valid. The instance name, a worker
    /// number and a digest together identify a member of the consumer group.
    static func instanceProblem(_ name: String) -> String? { problem(name, maxLength: 200) }

    /// Validates the prefix of topic names, which must leave room for the rest of each name.
    static func prefixProblem(_ name: String) -> String? { problem(name, maxLength: 100) }

    private static func problem(_ name: String, maxLength: Int) -> String? {
        if !name.unicodeScalars.allSatisfy(isAllowed) {
            return "'\(name)' contains characters other than a-z, A-Z, 0-9, '.', '_' and '-'"
        }
        return name.utf8.count > maxLength ? "is longer than \(maxLength) characters" : nil
    }

    private static func isAllowed(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar {
        case "a"..."z", "A"..."Z", "0"..."9", ".", "_", "-": true
        default: false
        }
    }

    /// Turns a host name into a valid instance name by truncating it and replacing invalid characters with `-`.
    package static func instance(ofHost name: String) -> String {
        String(String.UnicodeScalarView(name.unicodeScalars.prefix(200).map { isAllowed($0) ? $0 : "-" }))
    }

    /// Validates a group id. Returns an error message, or nil if the id is valid. A group id may contain any printable
    /// character.
    static func groupProblem(_ name: String) -> String? {
        if name.unicodeScalars.contains(where: { $0.properties.generalCategory == .control }) {
            return "contains a control character"
        }
        return name.utf8.count > maxLength ? "is longer than \(maxLength) bytes" : nil
    }

    /// Validates a `host:port,host:port` list. Returns an error message, or nil if the list is valid. The port is
    /// optional and defaults to 9092.
    static func bootstrapProblem(_ text: String) -> String? {
        for address in text.split(separator: ",", omittingEmptySubsequences: false) {
            if let problem = addressProblem(address) { return "'\(address)' is not a valid broker address: \(problem)" }
        }
        return nil
    }

    private static func addressProblem(_ address: Substring) -> String? {
        var rest = address.drop { $0 == " " }
        while rest.last == " " { rest.removeLast() }
        // librdkafka accepts a protocol before the address, as in PLAINTEXT://host:9092.
        if let colon = rest.firstRange(of: "://") { rest = rest[colon.upperBound...] }
        var host = rest
        var port: Substring?
        if rest.hasPrefix("[") {
            guard let end = rest.firstIndex(of: "]") else { return "']' is missing" }
            host = rest[rest.index(after: rest.startIndex)..<end]
            let suffix = rest[rest.index(after: end)...]
            if !suffix.isEmpty {
                guard suffix.first == ":" else { return "expected [address]:port" }
                port = suffix.dropFirst()
            }
        } else if let colon = rest.lastIndex(of: ":") {
            (host, port) = (rest[..<colon], rest[rest.index(after: colon)...])
            if host.contains(":") { return "an IPv6 address must be in brackets, such as [::1]:9092" }
        }
        if host.isEmpty { return "expected host:port" }
        for scalar in host.unicodeScalars where !isAllowed(scalar) && scalar != ":" && scalar != "%" {
            return "a host name cannot contain '\(scalar)'"
        }
        guard let port else { return nil }
        guard port.allSatisfy({ $0.isASCII && $0.isNumber }), let number = Int(port), (1...65_535).contains(number)
        else {
            return "the port must be a number from 1 to 65535"
        }
        return nil
    }
}
