// Keeps a table from being imported by other columns than before. Its orders would get other ids, and count twice.
import Guesser
import History
import Import
import ImportSending
import Model
import Settings

extension ImportedFiles {
    private static let identifyingRoles: [ImportChoices.Role] = [.order, .buyer, .time, .amount, .quantity]

    /// Throws if the latest upload with these headers chose other columns, and most of these orders seem to be new.
    /// `compare` is called only in the first case, because it is slow.
    func requireEarlierColumns(_ settings: Settings, compare: () throws -> ImportComparison?) throws {
        if importer.replacesEarlierOrders { return }
        guard let earlier = Self.earlierAnswers(for: layout, settings) else { return }
        let before = try Self.columnOptions(among: earlier)
        guard try before != Self.columnOptions(among: ImportAnswers.remembered(from: self)),
            let counts = try compare()?.counts, counts.new > counts.known + counts.changed
        else { return }
        let options = before.isEmpty ? "without options" : "with \(before)"
        throw TextFailure(
            text:
                "nothing was sent: a table with these columns was imported \(options), so its orders could count twice. "
                + "Choose the same columns again, or upload the files in the cockpit, which first shows what would change. "
                + "If the shop holds nothing but that import, you can instead set it up anew in an empty folder")
    }

    /// Returns the answers of the latest upload with this layout, or nil if there was none.
    static func earlierAnswers(for layout: Digest?, _ settings: Settings) -> [String]? {
        let uploads = (try? UploadStore(in: settings.cockpit.folder.value).all()) ?? []
        return uploads.first { $0.isSent && $0.layout == layout?.description }?.answers
    }

    private static func columnOptions(among answers: [String]) throws -> String {
        let values = try ImportAnswers(answers).values
        return commandLine(identifyingRoles.compactMap { role in values[role.rawValue].map { (role.rawValue, $0) } })
    }
}
