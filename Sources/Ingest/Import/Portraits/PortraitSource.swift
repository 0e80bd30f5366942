// Describes where an imported row holds the value of a customer attribute or an order dimension, and extracts that
// value.
import Tables

enum PortraitSource: Equatable {
    case cell(Int)
    case fullName(given: Int, family: Int)
    /// The values of one key in cells such as `name:Tea|quantity:1`.
    case members(String, [Int])
    /// The province or the city at the start of a Chinese address.
    case province(Int)
    case city(Int)

    var columns: [Int] {
        switch self {
        case .cell(let column), .province(let column), .city(let column): [column]
        case .fullName(let given, let family): [given, family]
        case .members(_, let columns): columns
        }
    }

    /// Returns the row's non-empty values.
    func texts(_ row: Row) -> [String] {
        switch self {
        case .cell(let column): return PortraitSource.text(row, column).map { [$0] } ?? []
        case .fullName(let given, let family):
            let parts = [given, family].compactMap { PortraitSource.text(row, $0) }
            if parts.isEmpty { return [] }
            // Chinese, Japanese and Korean names begin with the family name, and have no space.
            let isEastAsian = parts.allSatisfy { $0.unicodeScalars.allSatisfy { (0x3040...0xD7A3).contains($0.value) } }
            return [isEastAsian ? parts.reversed().joined() : parts.joined(separator: " ")]
        case .members(let key, let columns):
            let (label, cells) = ("\(key):", columns.map(row.text).joined(separator: "|"))
            let members: [Substring] = cells.split(whereSeparator: { $0 == "|" || $0 == ";" })
            return members.filter { $0.hasPrefix(label) && $0 != label }.map { String($0.dropFirst(label.count)) }
        case .province(let column): return PortraitSource.places(row.text(column)).prefix(1).map { $0 }
        case .city(let column): return PortraitSource.places(row.text(column)).dropFirst().map { $0 }
        }
    }

    /// Returns the cell's text, or nil if the cell is empty or holds a null marker such as `NULL`.
    private static func text(_ row: Row, _ column: Int) -> String? {
        let text = row.text(column)
        return text.isEmpty || text.utf8.count <= 4 && ["null", "\\n", "n/a", "nan"].contains(text.lowercased())
            ? nil : text
    }

    /// Returns the province and the city at the start of a Chinese address. Each is included only if its suffix
    /// identifies it.
    private static func places(_ address: String) -> [String] {
        if let city = ["北京", "上海", "天津", "重庆"].first(where: address.hasPrefix) { return ["\(city)市", "\(city)市"] }
        var (rest, places) = (address[...], [String]())
        for endings in [["省", "自治区", "特别行政区"], ["市", "自治州", "地区", "盟"]] {
            rest = rest.drop { !$0.isLetter }
            let start = rest.prefix(12).prefix { $0.isLetter }
            guard let end = endings.compactMap({ start.firstRange(of: $0)?.upperBound }).min() else { break }
            places.append(String(rest[..<end]))
            rest = rest[end...]
        }
        return places
    }
}
