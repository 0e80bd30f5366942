// Finds the customers whose spend is growing, and whom one more order would lift to the top rung.
import Engine
import Rules

extension TopRung {
    /// The length of the two periods whose spend is compared, in days.
    private static let growthDays: Int64 = 90

    /// Returns true for a repeat buyer who spent more in the latest period than in the one before, and who would reach
    /// this rung with an order of their average size today. It invalidates the reader's most recent features.
    func isWithinReach(of ordinal: Int, _ reader: CustomerReader) -> Bool {
        var features = reader.features(ordinal)
        let code = reader.query.rules.ladders[0].code
        let constants = reader.query.constants
        guard features.ordersTotal > 1, features.rungStringIDs[0] != code.stringID(ofRung: index) else { return false }
        var growth: Int64 = 0
        reader.forEachOrder(of: ordinal) { day, net, _ in
            let periodsAgo = (features.day - day) / TopRung.growthDays
            if periodsAgo < 2 { growth += periodsAgo == 0 ? net : -net }
        }
        // Somebody who usually skips a whole period would seem to grow with every order.
        guard growth > 0, (reader.usualGap(of: ordinal) ?? 0) <= TopRung.growthDays else { return false }

        let amount = features.spendTotal / features.ordersTotal
        features.ordersTotal += 1
        features.spendTotal += amount
        features.lastOrder = features.time
        features.lastEvent = features.time
        features.lastOrderDay = features.day
        for window in constants.windows.indices {
            features.windows[window].orders += 1
            features.windows[window].spend += amount
            features.windows[window].oldestDay = min(features.windows[window].oldestDay, features.day)
        }
        return code.decide(features, constants).rung == index
    }
}
