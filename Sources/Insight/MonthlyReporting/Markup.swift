// An HTML fragment. Interpolated strings are always escaped, so that user input cannot inject markup.

struct Markup: ExpressibleByStringInterpolation {
    struct StringInterpolation: StringInterpolationProtocol {
        fileprivate var html = ""

        init(literalCapacity: Int, interpolationCount: Int) {}

        mutating func appendLiteral(_ literal: String) { html += literal }

        mutating func appendInterpolation(_ markup: Markup) { html += markup.html }

        mutating func appendInterpolation(_ pieces: [Markup]) { for piece in pieces { html += piece.html } }

        mutating func appendInterpolation(_ number: Int) { html += String(number) }

        /// Appends escaped text. It iterates over Unicode scalars, because `<` followed by a combining mark is a single
        /// `Character` and would not be escaped.
        mutating func appendInterpolation(_ text: String) {
            for scalar in text.unicodeScalars {
                switch scalar {
                case "&": html += "&amp;"
                case "<": html += "&lt;"
                case ">": html += "&gt;"
                case "\"": html += "&quot;"
                case "'": html += "&#39;"
                default: html.unicodeScalars.append(scalar)
                }
            }
        }
    }

    let html: String

    init(stringLiteral html: String) { self.html = html }

    init(stringInterpolation: StringInterpolation) { html = stringInterpolation.html }

    /// Returns a table whose first column holds the row headers. Columns in which every cell is nil are omitted.
    static func table(_ headings: [String], _ rows: [[Markup?]]) -> Markup {
        let columns = headings.indices.dropFirst().filter { column in rows.contains { $0[column] != nil } }
        let head = ([0] + columns).map { column -> Markup in "<th scope=\"col\">\(headings[column])</th>" }
        let body = rows.map { row -> Markup in
            let cells = columns.map { column -> Markup in "<td>\(row[column] ?? unknown)</td>" }
            return "<tr><th scope=\"row\">\(row[0] ?? unknown)</th>\(cells)</tr>\n"
        }
        return "<div class=\"wide\"><table>\n<thead><tr>\(head)</tr></thead>\n\(body)</table></div>\n"
    }

    static func text(_ text: String) -> Markup { "\(text)" }

    static func note(_ text: String) -> Markup { "<p class=\"note\">\(text)</p>\n" }

    static func list(_ items: [Markup]) -> Markup {
        let items = items.map { item -> Markup in "<li>\(item)</li>\n" }
        return "<ul>\n\(items)</ul>\n"
    }

    /// Returns a section with a heading, or nothing if it has no content.
    static func section(_ heading: String, _ content: [Markup]) -> Markup {
        content.isEmpty ? "" : "<section>\n<h2>\(heading)</h2>\n\(content)</section>\n"
    }

    private static let unknown: Markup = "–"
}
