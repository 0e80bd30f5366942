// Runs `rfmd backtest` and `rfmd suggest` in a temporary folder, and decodes their JSON.
import Foundation
import TestSupport
import Testing

/// The fields in the JSON reports from `rfmd backtest` and `rfmd suggest`.
struct BacktestCommandOutput: Decodable, Equatable {
    struct Rung: Decodable, Equatable {
        var name: String
        var customers: Int
        var revenueShare: Double?
    }

    struct Ladder: Decodable, Equatable {
        var separation: Double?
        var rungs: [Rung]
        var estimated: [String]
    }

    struct Warning: Decodable, Equatable {
        var raised: Int
        var right: Int
        var estimated: [String]
    }

    struct Bin: Decodable, Equatable {
        var customers: Int
        var predicted: Double?
    }

    struct Proposal: Decodable, Equatable {
        var configuration: String?
        var separation: Double?
        var stability: Double?
        var agreement: Double?
        var rungs: [Rung]?
    }

    var cut: String
    var horizon: Int
    var customers: Int
    var estimated: [String]
    var churned: Int?
    var auc: [String: Double?]?
    var betterThanRecency: Bool?
    var expectedLoss: Double?
    var actualLoss: Double?
    var brier: Double?
    var calibrationError: Double?
    var calibration: [Bin]?
    var warningPeriod: [String: String?]?
    var warnings: [Warning]?
    var ladders: [Ladder]?
    var proposals: [Proposal]?

    var riskAUC: Double? { auc?["churn_risk"] ?? nil }
}

struct BacktestRuns {
    let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    func write(_ text: String) throws -> String { try folder.write(text, to: UUID().uuidString) }

    func configuration(_ rules: String = "preset: adaptive", input: String = "") throws -> String {
        try write("kafka: { bootstrap: b }\ninputs: [{ topic: t, \(input) }]\n\(rules)\n")
    }

    @discardableResult
    func rfmd(_ arguments: [String], status: Int32 = 0) throws -> Command {
        let run = try Command.run(try Repository.binary(), arguments)
        try #require(run.status == status, "\(run.errorText)")
        return run
    }

    /// Returns a report's text, with each run of whitespace collapsed to one space.
    func words(_ arguments: String...) throws -> String {
        try rfmd(arguments).outputText.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }

    func result(_ arguments: String...) throws -> BacktestCommandOutput {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        return try decoder.decode(BacktestCommandOutput.self, from: try rfmd(arguments + ["--json"]).output)
    }

    /// Replays the events and returns the path of the resulting state file.
    func state(_ events: String, _ configuration: String) throws -> String {
        let path = folder.url("\(UUID().uuidString).snapshot").path
        try rfmd(["replay", events, "-c", configuration, "--state", path])
        return path
    }
}
