// Remembers the colour of each rung (segment), so that a new rung does not change the colours of the others.
import History
import Model
import Rules

extension HistoryQueries {
    /// Returns a number from 1 for the index of each rung, except for lost rungs, which are grey. The store has a digest
    /// of the name that holds each colour. A new rung takes the first colour that no present rung holds.
    package func colours(of ladder: LadderSource) throws(DatabaseFailure) -> [Int: Int64] {
        func key(_ colour: Int64) -> String { "colour \(colour) \(ladder.name)" }
        let digests: [Int64] = ladder.rungs.map { Int64(bitPattern: Digest(of: Array($0.name.utf8)).low) }
        var rungs = ladder.ranking.filter { !ladder.isLost($0) }
        // Without lost rungs, the worst one is grey.
        if rungs.count == ladder.rungs.count, rungs.count > 1 { rungs.removeLast() }
        var colours: [Int: Int64] = [:]
        var colour: Int64 = 1
        while let holder = try store.metadataValue(key(colour)) {
            if let rung = rungs.first(where: { digests[$0] == holder }) { colours[rung] = colour }
            colour += 1
        }
        var free: Int64 = 1
        for rung in rungs where colours[rung] == nil {
            while colours.values.contains(free) { free += 1 }
            try store.setMetadataValue(key(free), digests[rung])
            colours[rung] = free
        }
        return colours
    }
}
