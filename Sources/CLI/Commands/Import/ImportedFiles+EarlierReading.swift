// Keeps a table from being imported by other columns than before. Its orders would get other ids, and count twice.
import Guesser
import History
import Import
import ImportSending
import Model
import Options
import Settings
import TextIO

extension ImportedFiles {
    private static let identifyingRoles: [ImportChoices.Role] = [.order, .buyer, .time, .amount, .quantity]

    /// Throws if neither the latest upload nor the latest sending with these headers chose these columns, and most of
    /// these orders seem to be new. `compare` is called only in the first case, because it is slow.
    func requireEarlierColumns(_ settings: Settings, compare: () throws -> ImportComparison?) throws {
        if importer.replacesEarlierOrders { return }
        let store = UploadStore(in: settings.cockpit.folder.value)
        let uploads = (try? store.all()) ?? []
        let sent = uploads.filter { $0.isSent && $0.layout == layout?.description }
        guard let uploaded = sent.first?.answers,
            let latest = store.rememberedReading(of: layout?.description, among: sent)
        else { return }
        let before = try Self.columnOptions(among: latest.answers)
        let own = try Self.columnOptions(among: ImportAnswers.remembered(from: self))
        guard own != before, try own != Self.columnOptions(among: uploaded),
            let counts = try compare()?.counts, counts.new > counts.known + counts.changed
        else { return }
        let options = before.isEmpty ? "without options" : "with \(before)"
        throw TextFailure(
            text:
                "nothing was sent: a table with these columns was imported \(options), so its orders could count twice. "
                + "Choose the same columns again, or upload the files in the cockpit, which first shows what would change. "
                + "If that import was wrong, first take it back with 'rfmd undo', or from a backup (docs/orders/files.md)"
        )
    }

    func readingToRemember(_ settings: Settings) -> (files: [String], answers: [String]) {
        let names = invocation.operands.map { lastComponent(ofPath: $0) }
        // If the shop's zone is corrected, later uploads must follow it.
        return (names, ImportAnswers.remembered(from: self).filter { $0 != "zone=\(settings.time.zone.value)" })
    }

    /// Returns the answers that the shop remembers for this layout, or nil if none are known.
    static func earlierAnswers(for layout: Digest?, _ settings: Settings) -> [String]? {
        let store = UploadStore(in: settings.cockpit.folder.value)
        let uploads = (try? store.all()) ?? []
        return store.rememberedReading(of: layout?.description, among: uploads)?.answers
    }

    private static func columnOptions(among answers: [String]) throws -> String {
        let values = try ImportAnswers(answers).values
        return commandLine(identifyingRoles.compactMap { role in values[role.rawValue].map { (role.rawValue, $0) } })
    }
}
