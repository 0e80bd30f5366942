// Tests how a query's rows become records, with a scripted database.
import Config
import Model
import Pull
import SQLClient
import Testing

private final class ScriptedReader: SQLReader {
    typealias Cell = (name: String, kind: SQLColumn.Kind, value: String?)

    private let cells: [Cell]
    private let buffer = ByteBuffer()
    var remainingRows = 1
    var finalFailure: SQLFailure?
    private(set) var parameter = ""

    /// The required columns are NULL unless `cells` has them.
    init(_ cells: [Cell] = [], without omitted: [String] = []) {
        let taken = omitted + cells.map { $0.name.lowercased() }
        let required = ["order_id", "customer_id", "amount", "status", "occurred_at"]
        self.cells = cells + required.filter { !taken.contains($0) }.map { ($0, .text, nil) }
    }

    func now() -> Int64 { 5 }

    func start(_ query: String, since: String) -> [SQLColumn] {
        parameter = since
        return cells.map { SQLColumn(name: $0.name, kind: $0.kind) }
    }

    func nextRow() throws(SQLFailure) -> Bool {
        remainingRows -= 1
        if remainingRows < 0, let finalFailure { throw finalFailure }
        return remainingRows >= 0
    }

    func value(at column: Int) -> UnsafeRawBufferPointer? {
        guard let text = cells[column].value else { return nil }
        buffer.removeAll()
        buffer.append(text: text)
        return buffer.bytes
    }
}

@Suite struct SQLSourceTests {
    private static let zones = ["Berlin": "Europe/Berlin", "New York": "America/New_York"].compactMapValues {
        ZoneLoader.load($0)
    }

    private func read(_ reader: ScriptedReader, in city: String = "Berlin", since: Int64? = nil) throws -> [PulledOrder]
    {
        var orders: [PulledOrder] = []
        let source = SQLSource(query: "", zone: try #require(Self.zones[city])) { reader }
        let position = try source.read(since: since, from: nil) { orders.append($0) }
        #expect(position == nil)
        return orders
    }

    private func order(_ cells: ScriptedReader.Cell...) throws -> PulledOrder {
        try #require(read(ScriptedReader(cells)).first)
    }

    private func json(_ order: PulledOrder) -> String { String(decoding: order.value, as: UTF8.self) }

    @Test func aRowIsAFlatRecord() throws {
        let order = try order(
            ("ORDER_ID", .text, "9007199254740993"), ("marketing", .flag, "f"), ("vip", .flag, "t"),
            ("note", .text, "é\n"))
        #expect(order.id == "9007199254740993")
        #expect(json(order) == #"{"order_id":"9007199254740993","marketing":false,"vip":true,"note":"é\n"}"#)
    }

    @Test func aColumnNameIsEscaped() throws {
        #expect(try json(order((#"a"\b"#, .text, "x"))) == #"{"a\"\\b":"x"}"#)
    }

    @Test func aNullSumOfRefundsIsZero() throws {
        #expect(try json(order(("returned", .text, nil))) == #"{"returned":"0"}"#)
    }

    @Test(arguments: [
        (#"["a", "b"]"#, #"["a", "b"]"#), ("[null, 12]", "[null, 12]"), ("[new] tea", #""[new] tea""#),
        ("[new]", #""[new]""#), ("[12x]", #""[12x]""#), ("[007]", #""[007]""#), (#"[1],"a":[2]"#, #""[1],\"a\":[2]""#),
    ])
    func onlyAWholeArrayStaysJSON(value: String, written: String) throws {
        #expect(try json(order(("product", .text, value))) == #"{"product":\#(written)}"#)
    }

    @Test(arguments: [
        (SQLColumn.Kind.text, "2026-01-01 01:00:00"), (.utcTime, "2026-01-01 00:00:00"),
        (.text, "2025-12-31 19:00:00.000123-05"), (.text, "2026-01-01 05:30:00+05:30"), (.text, "01.01.2026 01:00"),
    ])
    func timesAreWrittenInUTC(kind: SQLColumn.Kind, value: String) throws {
        let order = try order(("occurred_at", kind, value), ("updated_at", kind, value))
        #expect(order.placedAt == 1_767_225_600_000 && order.modifiedAt == 1_767_225_600_000)
        #expect(json(order) == #"{"occurred_at":"2026-01-01T00:00:00.000Z","updated_at":"2026-01-01T00:00:00.000Z"}"#)
    }

    @Test(
        arguments: [
            ("2026-01-01", 1_767_222_000_000), ("1767225600", 1_767_225_600_000),
            ("1767225600.500000", 1_767_225_600_500),
            ("1767225600000", 1_767_225_600_000), ("infinity", nil), ("9999-12-31 00:00:00", nil),
        ] as [(String, Int64?)])
    func otherTimesAreLeftToTheIntake(value: String, time: Int64?) throws {
        let order = try order(("occurred_at", .text, value))
        #expect(order.placedAt == time && json(order) == #"{"occurred_at":"\#(value)"}"#)
    }

    @Test(arguments: [
        "0000-00-00 00:00:00", "1970-01-01 00:00:00", "1753-01-01 00:00:00", "-infinity",
        "1900-01-01 00:09:21+00:09:21", "0001-12-31 19:03:58-04:56:02 BC",
    ])
    func placeholderTimesAreLeftOut(value: String) throws {
        let order = try order(("updated_at", .text, value))
        #expect(order.modifiedAt == nil && json(order) == "{}")
    }

    @Test(arguments: [nil, "", "  "]) func rowsWithoutAnIDAreToldApartByTheirValues(id: String?) throws {
        let ids = try ["1", "1", "2"].map { try order(("order_id", .text, id), ("amount", .text, $0)).id }
        #expect(ids[0] == ids[1] && ids[0] != ids[2])
    }

    @Test func faultyColumnsFailEvenAnEmptyResult() {
        let faults: [(ScriptedReader, String)] = [
            (.init(without: ["amount", "status"]), "no column 'amount', and no column 'status'"),
            (.init(without: ["customer_id"]), "no column 'customer_id' or 'email'"),
            (.init([("Note", .text, nil), ("note", .text, nil)]), "two columns named 'note'"),
            (.init([("amount", .inexactNumber, nil)]), "'amount' has a type that rfmd cannot read exactly"),
            (.init([("returned", .inexactNumber, nil)]), "'returned' has a type that rfmd cannot read exactly"),
            (.init([("order_id", .inexactNumber, nil)]), "'order_id' has a type that rfmd cannot read"),
            (.init([("customer_id", .inexactNumber, nil)]), "'customer_id' has a type that rfmd cannot read"),
            (.init([("order_number", .inexactNumber, nil)]), "'order_number' has a type that rfmd cannot read"),
            (.init([("references", .inexactNumber, nil)]), "'references' has a type that rfmd cannot read"),
            (.init([("photo", .unreadable, nil)]), "'photo' has a type that rfmd cannot read exactly"),
        ]
        for (reader, text) in faults {
            reader.remainingRows = 0
            let failure = #expect(throws: PullFailure.self) { try read(reader) }
            #expect(failure?.text.contains(text) == true, "\(text)")
        }
    }

    @Test(arguments: [
        ("Berlin", "", "1970-01-01 00:00:00"), ("Berlin", "2026-01-15T12:00:00.900Z", "2026-01-15 00:00:00"),
        ("New York", "2026-01-15T12:00:00Z", "2026-01-15 00:00:00"),
        // In each of these, one of the two clocks has only just passed midnight.
        ("Berlin", "2026-01-15T00:50:00Z", "2026-01-14 00:00:00"),
        ("New York", "2026-01-15T05:50:00Z", "2026-01-14 00:00:00"),
    ])
    func theParameterSuitsUTCAndLocalTimes(city: String, since: String, parameter: String) throws {
        let reader = ScriptedReader()
        _ = try read(reader, in: city, since: CivilTime.parse(since))
        #expect(reader.parameter == parameter)
    }

    @Test func aFailureAfterSomeRowsFailsTheRead() {
        let reader = ScriptedReader()
        reader.finalFailure = SQLFailure(cause: .privilege, text: "denied")
        #expect(throws: PullFailure("denied", remedy: "grant this user SELECT on the query's tables")) {
            try read(reader)
        }
    }

    @Test func aPollUsesOneConnectionAndClosesIt() throws {
        weak var latest: ScriptedReader?
        var connections = 0
        let source = SQLSource(query: "", zone: .utc) {
            let reader = ScriptedReader()
            (latest, connections) = (reader, connections + 1)
            return reader
        }
        #expect(try source.now() == 5)
        _ = try source.read(since: nil, from: nil) { _ in }
        #expect(connections == 1 && latest == nil && source.columnNames.count == 5)
    }
}
