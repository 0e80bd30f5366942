// Configuration problems and the file locations that they point to.
import Model

/// A location in a file. Lines and columns start at 1.
package struct FileLocation: Hashable, Sendable {
    package var line: Int
    package var column: Int
    /// The index of the file. The configuration file is 0, and the files that it refers to are numbered in the order
    /// they were read.
    package var file = 0
    /// The value of `file` for an edit from the cockpit.
    static let edit = -1

    package init(line: Int, column: Int) {
        self.line = line
        self.column = column
    }
}

/// A value together with its location in a file.
package struct Located<Value: Sendable>: Sendable {
    package var value: Value
    package var location: FileLocation
    /// The location of each Unicode scalar in the string, followed by the end location. Empty if the string does not
    /// appear literally in the file.
    package var locations: [FileLocation]
    package var key: String

    package init(_ value: Value, location: FileLocation, locations: [FileLocation] = [], key: String = "") {
        self.value = value
        self.location = location
        self.locations = locations
        self.key = key
    }

    /// Returns the location of the byte at `offset` in `text`.
    package func location(atByte offset: Int, of text: String) -> FileLocation {
        if locations.isEmpty { return location }
        let scalars = String(decoding: Array(text.utf8.prefix(offset)), as: UTF8.self).unicodeScalars.count
        return locations[min(scalars, locations.count - 1)]
    }
}

package struct SettingsProblem: Error, Equatable, Sendable {
    package var file: String
    /// The location of the problem, or nil if it concerns the whole file.
    package var location: FileLocation?
    package var key: String
    package var message: String
    /// The offending line of the file, with a caret below it.
    package var snippet: String?
    package var cause: RefusalCause?

    package init(file: String, location: FileLocation?, key: String, message: String, snippet: String? = nil) {
        self.file = file
        self.location = location
        self.key = key
        self.message = message
        self.snippet = snippet
    }

    private static let maxKeyLength = 200
    private static let maxMessageLength = 1_000

    /// The problem as `file:line:col: error: key: message`, followed by the snippet.
    package var description: String {
        let lineAndColumn = location.map { "\($0.line):\($0.column):" } ?? ""
        let key = key.isEmpty ? "" : SourceText.sanitised(key, maxLength: SettingsProblem.maxKeyLength) + ": "
        let name = file.isEmpty ? "''" : file
        return
            "\(name):\(lineAndColumn) error: \(key)\(SourceText.sanitised(message, maxLength: SettingsProblem.maxMessageLength))"
            + (snippet.map { "\n" + $0 } ?? "")
    }
}

/// All problems found in a configuration, in file order.
package struct SettingsProblems: Error, Sendable {
    package var problems: [SettingsProblem]

    package init(problems: [SettingsProblem]) { self.problems = problems }
}

extension SettingsProblems {
    /// All problems, each beginning on a line of its own.
    package var text: String { problems.map(\.description).joined(separator: "\n") }
}
