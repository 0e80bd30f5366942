// One request to a source. It decides whether a changed order is written live or as backfill, and how it is dated.
import Intake
import Model
import Pull
import Reporting

struct Reading {
    enum Purpose: String { case history, poll, reread, lookUp, removal }
    enum Treatment {
        case live, backfill, leftToPoll
        /// Backfill cannot raise an order that a live record has refunded, so a later reading writes it live too.
        case backfillForNow
    }

    /// An order that comes to count later than this after its last change is history, and must not start a welcome.
    private static let longestDelay = 2 * CivilTime.millisecondsPerDay

    let purpose: Purpose
    /// A time before the request, which is ahead of neither the source's clock nor rfmd's.
    let time: Int64
    /// Tells this reading from others, which may have the same time.
    let id = Int64.random(in: 1 ..< .max)

    func treatment(of order: PulledOrder, _ row: PulledOrderStore.Row?, _ verdict: Verdict, _ mark: PullMark)
        -> Treatment
    {
        if purpose == .history {
            // An old order that is shipped during the first history is no news, and must not start a welcome.
            let cursor = mark.cursor ?? time
            let isNews = order.placedAt ?? .min >= cursor || row != nil && order.modifiedAt ?? .min >= cursor
            return isNews ? .leftToPoll : .backfill
        }
        let mayBeLate =
            verdict.outcome == .counts && row.map { $0.outcome.isRetried || $0.outcome == .unjudged } == true
        if mayBeLate && max(order.placedAt ?? time, order.modifiedAt ?? .min) < time - Self.longestDelay {
            return .backfillForNow
        }
        guard purpose == .poll || purpose == .reread else { return .live }
        // Only backfill is recognised as a rolled-up order if an export has dated that order a few hours off.
        let rolledUpUntil = time - Int64(Limits.orderRetentionDays) * CivilTime.millisecondsPerDay
        return row?.isUpToDate != true && order.placedAt ?? .max < rolledUpUntil ? .backfill : .live
    }

    /// Returns true for an old order that may be written although it has not changed. Polls write such orders too
    /// until a reread has replaced lost digests, and a query without the parameter makes them write all.
    func isReread(of order: PulledOrder, _ mark: PullMark) -> Bool {
        (purpose == .reread || mark.reread == .owed) && order.placedAt ?? .min < mark.cursor ?? .min
    }

    /// Returns the time for the record's header, which beats the order's earlier records, and the time that the next
    /// record must beat.
    func dates(of order: PulledOrder, _ row: PulledOrderStore.Row?) -> (header: Int64, dated: Int64) {
        // A date far ahead is a mistake. If later records inherited it, its correction would be rejected too.
        func plausible(_ date: Int64?) -> Int64 {
            guard let date, date <= time + CivilTime.millisecondsPerDay else { return 0 }
            return date
        }
        let header = max(time, plausible(row?.dated) + 1)
        return (header, max(header, plausible(order.modifiedAt)))
    }
}
