// Tests on invented shops that each sale counts once and each person is one customer, with restarts and with imports.
// The expected values come from `InventedShop` alone. RFMD_TEST_SEED selects a single shop.
import Foundation
import Model
import Settings
import TestSupport
import Testing
import Worker

@testable import Config

@Suite struct SaleModelTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    #if SLOW_TESTS
    @Test func webhooksGiveTheTruthAndRestartsChangeNoByte() throws {
        let configurations = try InventedShop.Platform.allCases.map { try configuration($0) }
        var verdict = Verdict()
        for seed in seeds(short: 40, long: 2_000) {
            let shop = InventedShop(seed: seed)
            let configuration = configurations[shop.platform == .woocommerce ? 0 : 1]
            let steady = try run(shop, configuration, seed: seed)
            verdict.judge(shop, .success(steady), seed: seed) { try run($0, configuration, seed: seed) }
            let restarted = try run(shop, configuration, seed: seed, restarts: true)
            let difference = difference(steady, restarted, configuration.outputs)
            #expect(difference == nil, "seed \(seed)")
        }
        verdict.conclude()
    }

    @Test func importsAndWebhooksTogetherGiveTheTruth() throws {
        let configuration = try configuration(.woocommerce)
        var verdict = Verdict()
        for seed in seeds(short: 15, long: 500) {
            let shop = InventedShop(seed: seed, hasHistory: true)
            func play(_ shop: InventedShop) throws -> RestartingIntake {
                try run(shop, configuration, seed: seed, restarts: true)
            }
            verdict.judge(shop, Result { try play(shop) }, seed: seed, again: play)
        }
        verdict.conclude()
    }

    @Test(arguments: ["sale/", "owner/", "alias/"]) func aRestartThatLosesStateIsFound(prefix: String) throws {
        let configuration = try configuration(.woocommerce)
        #expect(try findsAFault { try run($0, configuration, seed: 1, restarts: true, forgetting: prefix) })
    }
    #endif

    @Test func aWrongSettingIsFound() throws {
        let configuration = try configuration(.woocommerce, overlap: "none")
        #expect(try findsAFault { try run($0, configuration, seed: 1) })
    }

    private func findsAFault(_ play: (InventedShop) throws -> RestartingIntake) throws -> Bool {
        try (1...10).lazy.map { InventedShop(seed: $0) }.filter { $0.platform == .woocommerce }.contains { shop in
            Verdict.faults(of: shop, try play(shop)).contains { Verdict.limit(excusing: $0, in: shop) == nil }
        }
    }

    private func seeds(short: UInt64, long: UInt64) -> ClosedRange<UInt64> {
        let chosen = ProcessInfo.processInfo.environment["RFMD_TEST_SEED"].flatMap { UInt64($0) }
        return chosen.map { $0...$0 } ?? 1...TestMode.choose(short: short, long: long)
    }

    private func configuration(_ platform: InventedShop.Platform, overlap: String? = nil) throws -> Configuration {
        let text = """
            data: \(folder.url("data").path)
            preset: none
            money: { currency: EUR }
            attributes: { email: contact }
            identity: {}
            inputs:
              - { topic: shop, format: \(platform) }
              - { topic: stripe, format: stripe, overlap: \(overlap ?? (platform == .shopify ? "likely" : "proven")) }
              - { topic: web, format: segment }
            """
        return try Configuration.load(text: Array(text.utf8), file: "test", origin: .operatorFile, usesTopics: false)
    }

    // MARK: Running a shop

    private static func milliseconds(_ time: Int) -> Int64 { Int64(SeveralSources.start + time) * 1_000 }

    /// Delivers the shop's webhooks in batches, whose sizes do not depend on `restarts`. A record's offset is the
    /// number of its sale.
    private func run(
        _ shop: InventedShop, _ configuration: Configuration, seed: UInt64, restarts: Bool = false,
        forgetting prefix: String? = nil
    ) throws -> RestartingIntake {
        let intake = RestartingIntake(configuration)
        intake.forgottenPrefix = prefix
        var random = RandomSource(seed: ~seed)
        func deliver(_ inputs: [RestartingIntake.Input]) throws {
            var rest = inputs[...]
            while !rest.isEmpty {
                let (batch, fault) = (Array(rest.prefix(random.int(1...8))), random.int(1...8))
                let now = batch[batch.count - 1].record.timestamp ?? 0
                if restarts && fault == 1 { intake.restart() }
                if restarts && fault == 2 { try intake.loseCommit(of: batch, at: now) }
                try intake.commit(batch, at: now)
                rest = rest.dropFirst(batch.count)
            }
        }
        let inputs = shop.sales.flatMap { sale in
            shop.deliveries(of: sale).map { arrival, report -> RestartingIntake.Input in
                var record = CopiedRecord(value: Array(shop.webhook(report, of: sale).utf8))
                (record.offset, record.timestamp) = (Int64(sale.number), Self.milliseconds(arrival))
                return (report.news.topic, record)
            }
        }.sorted { $0.record.timestamp ?? 0 < $1.record.timestamp ?? 0 }
        let importedAt = shop.history.map { Self.milliseconds($0.exportedAt) } ?? .min
        let earlier = inputs.prefix { $0.record.timestamp ?? 0 < importedAt }
        try deliver(Array(earlier))
        if let history = shop.history { try send(history, of: shop, to: intake) }
        try deliver(Array(inputs.dropFirst(earlier.count)))
        try intake.finishMerges()
        return intake
    }

    private func send(_ history: InventedShop.History, of shop: InventedShop, to intake: RestartingIntake) throws {
        let orders = try shop.orderExport(history).map { [try folder.write($0, to: "orders.csv")] } ?? []
        let payments = try shop.paymentExport(history).map { [try folder.write($0, to: "unified_payments.csv")] } ?? []
        let commands =
            switch history.commands {
            case .together: [orders + payments]
            case .shopFirst: [orders, payments]
            case .stripeFirst: [payments, orders]
            }
        for files in commands where !files.isEmpty {
            try intake.send(files: files, at: Self.milliseconds(history.exportedAt))
        }
    }

    /// Describes the first event or stored record in which two runs differ.
    private func difference(_ one: RestartingIntake, _ other: RestartingIntake, _ outputs: OutputTopics) -> String? {
        func line(_ record: CopiedRecord) -> [UInt8] { (record.key ?? []) + [UInt8(ascii: " ")] + (record.value ?? []) }
        func lines(_ intake: RestartingIntake) -> [[UInt8]] {
            let stored = intake.topics.compacted(outputs.intake).map(line).sorted { $0.lexicographicallyPrecedes($1) }
            return intake.topics[outputs.events].map(line) + stored + [Array("the end".utf8)]
        }
        func text(_ line: [UInt8]) -> String {
            String(decoding: line.flatMap { $0 < 128 ? [$0] : Array("\\\($0)".utf8) }, as: UTF8.self).debugDescription
        }
        return zip(lines(one), lines(other)).first { $0 != $1 }.map { "\(text($0)) became \(text($1))" }
    }
}
