// Loads portraits (each customer's attributes, tags and preferences) for a query. A customer may be stored under rules
// that declare different fields from the query's rules, so field indexes are translated when necessary.
import Model
import Rules

final class PortraitReader {
    private let engine: Engine
    /// The query is retained because `portrait` refers to its time zone.
    private let query: Query
    private let portrait: Portrait
    private let translation: FieldTranslation?
    /// The translation for customers who have not been re-evaluated since the rules last changed.
    private let previousTranslation: FieldTranslation?
    private var translated = UnsafeMutableBufferPointer<PortraitItem>(start: nil, count: 0)

    init(_ engine: Engine, _ query: Query) {
        (self.engine, self.query) = (engine, query)
        portrait = engine.makePortrait(zone: query.constants.zone)
        translation = query.rules === engine.rules ? nil : FieldTranslation(from: engine.rules, to: query.rules)
        previousTranslation = engine.sweep.flatMap { FieldTranslation(from: $0.oldRules, to: query.rules) }
    }

    deinit { translated.deallocate() }

    func load(_ ordinal: Int, day: Int64) -> Portrait {
        var items = engine.portraits.items(ordinal)
        let isCurrent = engine.table.row(ordinal).pointee.version == UInt8(truncatingIfNeeded: engine.versionNumber)
        if let translation = isCurrent ? translation : previousTranslation {
            if items.count > translated.count {
                translated.deallocate()
                translated = .allocate(capacity: items.count)
            }
            let count = translated.initialize(fromContentsOf: translation.translated(items))
            items = UnsafeBufferPointer(rebasing: translated[..<count])
        }
        portrait.load(ordinal, items: items, texts: engine.portraits.texts.all, day: day)
        return portrait
    }
}
