// Decides what the shop, Stripe and the tracker report about an invented sale, and when each report arrives.
import TestSupport

extension InventedShop {
    enum Status: String {
        case pending, failed, processing, completed, cancelled, refunded
        case onHold = "on-hold"
    }

    enum News: Equatable {
        case signUp
        case order(Status, isCharged: Bool = false, refunded: Int = 0)
        case payer
        case charge(refunded: Int = 0)
        case dispute(isLost: Bool)
        case purchase
        case trackedRefund

        var topic: String {
            switch self {
            case .signUp, .order: "shop"
            case .payer, .charge, .dispute: "stripe"
            case .purchase, .trackedRefund: "web"
            }
        }
    }

    struct Report {
        var news: News
        var time: Int
        /// When its webhook arrives. A lost one never does, and a repeated one does twice.
        var arrivals: [Int]
    }

    func reports(of sale: Sale, _ random: inout RandomSource) -> [Report] {
        story(of: sale, &random).sorted { $0.after < $1.after }.map { after, news in
            // A vendor retries for up to three days, and a browser may block the tracker.
            var count = random.one(in: 7) ? 2 : 1
            if news.topic == "web" && random.one(in: 4) { count = 0 }
            if case .order = news, sale.fate == .unreported { count = 0 }
            let delays = (0..<count).map { _ in
                random.int(0...random.pick([5, 5, 5, 120, 120, 120, 3 * Self.hour, 3 * Self.day]))
            }
            return Report(news: news, time: sale.placed + after, arrivals: delays.map { sale.placed + after + $0 })
        }
    }

    private func story(of sale: Sale, _ random: inout RandomSource) -> [(after: Int, news: News)] {
        var story: [(after: Int, news: News)] = []
        // Without the shop's order, only the sign-up shows that an account and an address are one person.
        if !sale.isRenewal && !sale.isAsGuest && (sale.fate == .unreported || random.one(in: 4)) {
            story.append((0, .signUp))
        }
        if sale.isRenewal {
            story += [(0, .payer), (5, .charge())]
        } else if sale.fate.isTransfer {
            story += [(1, .order(.onHold)), (3, .purchase)]
        } else {
            if platform == .woocommerce { story.append((0, .order(.pending))) }
            if sale.fate == .abandoned { return story }
            var paid = 10
            if sale.fate == .failedThenPaid {
                story.append((8, .order(.failed)))
                paid = random.pick([90, 2 * Self.hour])
            }
            story += [(paid, .charge()), (paid + 2, .order(.processing, isCharged: true)), (paid + 4, .purchase)]
            if sale.fate != .paidThenCancelled && random.one(in: 2) {
                // The late notice of the declined card makes the shop mark the paid order as failed.
                let isNoticeLate = sale.fate == .failedThenPaid && sale.number.isMultiple(of: 2)
                story.append((Self.day, .order(isNoticeLate ? .failed : .completed, isCharged: true)))
            }
        }
        return story + ending(of: sale)
    }

    private func ending(of sale: Sale) -> [(after: Int, news: News)] {
        let (hour, day, all) = (Self.hour, Self.day, sale.cents)
        let inShop = News.order(.completed, isCharged: true, refunded: Self.refund)
        let inStripe = News.charge(refunded: Self.refund)
        return switch sale.fate {
        case .paidByCard, .failedThenPaid, .unreported, .transferNeverPaid, .abandoned: []
        case .paidByTransfer: [(2 * day, .order(.processing))]
        case .transferCancelled: [(7 * day, .order(.cancelled))]
        case .disputeWon, .disputeLost: [(20 * day, .dispute(isLost: sale.fate == .disputeLost))]
        case .refundedInShop: [(3 * day, inShop)]
        case .refundedInStripe: [(3 * day, inStripe)]
        case .refundedInBoth: [(3 * day, inStripe), (3 * day, inShop), (3 * day + 1, .trackedRefund)]
        case .refundedInFull:
            [(3 * day, .charge(refunded: all)), (3 * day, .order(.refunded, isCharged: true, refunded: all))]
        case .paidThenCancelled: [(hour, .order(.cancelled, isCharged: true)), (hour + 60, .charge(refunded: all))]
        }
    }

    /// The webhooks of a sale that rfmd receives, in the order of their arrival.
    func deliveries(of sale: Sale) -> [(arrival: Int, report: Report)] {
        let sent = sale.reports.filter { $0.time >= history?.liveFrom ?? 0 }
        return sent.flatMap { report in report.arrivals.map { (arrival: $0, report: report) } }
            .sorted { $0.arrival < $1.arrival }
    }
}
