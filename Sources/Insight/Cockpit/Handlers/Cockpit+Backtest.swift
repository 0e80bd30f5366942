// HTTP handlers that run a backtest or propose ladders (customer segmentations), using the orders in the live state.
import Analysis
import Codec
import HTTPServer
import Model
import Reporting
import Rules
import Synchronization

/// Runs one historical analysis at a time, to limit memory and CPU use.
final class Backtester: Sendable {
    fileprivate let running = Mutex(())
    let cache = ResultCache<[UInt8]>()
}

extension Cockpit {
    /// Responds with a backtest. A GET may return a cached result that is a few minutes old. A POST always computes a
    /// new result, and its body may contain a configuration to test.
    func backtest(_ request: HTTPRequest) throws(Problem) -> HTTPResponse { try analyse(request, .backtest) }

    func suggest(_ request: HTTPRequest) throws(Problem) -> HTTPResponse { try analyse(request, .suggest) }

    private func analyse(_ request: HTTPRequest, _ report: HistoricalReport) throws(Problem) -> HTTPResponse {
        func parameter(_ name: String, _ parse: (String) -> Int64?, _ expected: String) throws(Problem) -> Int64? {
            guard let text = request.parameters[name] else { return nil }
            if let value = parse(text) { return value }
            throw .invalidParameter(name, text, expected)
        }
        let cut = try parameter("cut", CivilTime.day(_:), CivilTime.expectedDate)
        let givenHorizon = try parameter("horizon", ChurnModel.horizon, ChurnModel.expectedHorizon)
        let format = request.parameters["as"] ?? "json"
        guard ["json", "text"].contains(format) else { throw .invalidParameter("as", format, "expected json or text") }
        let (active, isPost) = (try fitter.shards.activeRules(), request.method == "POST")
        let version = isPost && !request.body.isEmpty ? try candidate(request).version : active.version
        if version.money.currency != active.version.money.currency {
            throw Problem(
                422, "these rules cannot be tested",
                "their currency is \(version.money.currency), but the state is in \(active.version.money.currency)")
        }
        let horizon = givenHorizon ?? options.fitHorizon ?? active.version.fit?.model?.horizon
        func compute() throws(Problem) -> [UInt8] {
            let history = try ShopHistory(fitter.shards, version: version, now: options.now())
            do { return try report.render(history, cut: cut, horizon: horizon, asJSON: format == "json") } catch {
                throw Problem(422, "cannot run the backtest", error.text)
            }
        }
        let body = try backtester.running.withLock { _ throws(Problem) in
            if isPost { return try compute() }
            let key = "\(report) \(active.digest) \(format) \([cut, horizon])"
            return try backtester.cache.value(key, requiresFresh: false, compute)
        }
        return format == "json"
            ? HTTPResponse(200, .whole(body), type: RowFormat.json.contentType)
            : HTTPResponse(200, String(decoding: body, as: UTF8.self))
    }
}
