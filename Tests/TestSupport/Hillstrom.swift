// Reads Kevin Hillstrom's e-mail experiment (MineThatData, 2008) from the folder named by `RFMD_TEST_DATA`.
import Foundation

package struct HillstromCustomer: Sendable {
    /// One of `No E-Mail`, `Mens E-Mail` or `Womens E-Mail`.
    package var group: String
    package var hasVisited: Bool
    /// The amount that the customer spent in the two weeks after the email, in cents.
    package var cents: Int64

    package static func all() throws -> [HillstromCustomer] {
        let run = try Command.run("xz", ["-dc", "\(SampleOrder.dataFolder ?? "")/hillstrom/hillstrom.csv.xz"])
        guard run.status == 0 else { throw Command.Failure(description: run.errorText) }
        return try run.outputText.split(whereSeparator: \.isNewline).dropFirst().map { line in
            // An earlier column has commas inside quotes, so the cells are counted from the end.
            let cells = Array(line.split(separator: ",").suffix(4))
            guard let spend = Double(cells[3]) else { throw Command.Failure(description: "cannot read '\(line)'") }
            return HillstromCustomer(
                group: String(cells[0]), hasVisited: cells[1] == "1", cents: Int64((spend * 100).rounded()))
        }
    }
}
