// A file, a member of an archive or a sheet that an import leaves out.

package struct UnreadPart {
    /// A member or a sheet is named after its file, as in `export.zip: refunds.csv`.
    package let name: String
    private let reason: String

    package init(_ name: String, _ reason: String) { (self.name, self.reason) = (name, reason) }

    package var text: String { "\(name): \(reason)" }
}
