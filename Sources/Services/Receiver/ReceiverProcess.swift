// `rfmd receive` verifies webhooks, and acknowledges each once it is stored. One thread serves the requests, the
// delivery reports and the signals. Of what a client sent, only an unknown path is ever logged.
import Config
import Disk
import Feed
import Folders
import Glibc
import HTTPServer
import Hosting
import LocalLog
import Model
import Processes
import Reporting
import Settings
import Synchronization
import Telemetry
import Threads
import Webhooks
import Worker

package final class ReceiverProcess {
    private let startedWith: Configuration
    private let host: any ServiceHost
    private var logger: Logger { host.logger }
    private var notifier: ServiceNotifier { host.notifier }
    private let status: ReceiverStatus
    private var routes: [ReceiveRoute] = [] { didSet { status.use(routes) } }
    private var producer: (any ConfirmingSink)?
    /// If there is a spool, the producer writes to it, and `SpoolForwarder` writes to Kafka.
    private var spool: Spool?
    private var throttle = UnpackThrottle()
    private var isStopping = false
    /// Limits the memory that strangers can fill with the bodies of unfinished requests.
    package var maxBufferedBytes = Int.max
    /// Whether a route whose secret cannot be read responds with 503, instead of stopping the start.
    package var waitsForSecrets = false
    private var waiting: [String: MissingSecret] = [:] {
        didSet {
            status.state.withLock { [waiting] in
                $0.missingSecrets = waiting.sorted { $0.key < $1.key }.map { path, secret in secret.problem.about(path)
                }
            }
        }
    }
    private let keyPrefix = "webhook-\(UInt64.random(in: 0...UInt64.max))-"
    private var recordCount = 0

    package init(_ configuration: Configuration, on host: any ServiceHost) {
        (startedWith, self.host) = (configuration, host)
        status = ReceiverStatus(
            WebhookNotes(configuration.settings), terms: configuration.settings.terms,
            clock: TrustedClock(configuration.settings))
    }

    package func run() throws(SettingsProblems) -> Int32 {
        host.onReload = { [unowned self] request in
            request.carryOut(logger) {
                try apply(request.configuration(after: startedWith, secrets: .kafka))
                return []
            }
        }
        var code = ExitCode.configuration
        defer { host.board[linkOf: .receiver]?.stop(exitCode: code) }
        do {
            try apply(startedWith)
            code = ExitCode.failure
            try serve(startedWith)
            code = ExitCode.success
        } catch let problems as SettingsProblems { throw problems } catch {
            logger.error(.fatalError, "rfmd cannot continue", [("reason", failureText(error))])
            notifier.status(failureText(error))
            return code
        }
        logger.flush()
        logger.notice(.stopped, "stopped")
        return ExitCode.success
    }

    /// Applies the configuration's routes. If it throws, nothing has changed.
    private func apply(_ configuration: Configuration) throws {
        try configuration.requireNoRestart(of: .receiver, after: startedWith)
        if configuration.settings.receive.routes.isEmpty {
            throw TextFailure(text: "\(configuration.settings.file) needs receive.routes: see docs/orders/webhooks.md")
        }
        (routes, waiting) = try configuration.receiveRoutes(mayWait: waitsForSecrets)
        let pulled = configuration.topicsCoveredByPulls
        status.watch.use(routes.filter { !pulled.contains($0.topic) }, hasPull: !pulled.isEmpty)
        host.board[linkOf: .receiver]?.apply(configuration)
    }

    private func serve(_ configuration: Configuration) throws {
        if let problem = ProcessSetup.checkResourceLimits() { throw TextFailure(text: problem) }
        ProcessMetrics.recordStart()
        let settings = configuration.settings.receive
        let spoolLock = try settings.spool.map(claimSpool)
        status.state.withLock { [spool] in $0.spool = spool }
        let monitor = try listen(settings.monitor) { [status, board = host.board] in
            try HTTPServer(at: $0) { board[linkOf: .receiver]?.respond($0) ?? status.respond($0) }
        }
        let server = try listen(settings.listen) {
            try PolledHTTPServer(at: $0.published, maxBufferedBytes: maxBufferedBytes, onLimit: record, handler: handle)
        }
        host.board.post(.receiver) { [status] in status.report }
        _ = GroupLink(.receiver, configuration, on: host) { [status] in status.report }
        let fields = [("at", server.address), ("monitor", monitor.address), ("version", programVersion)]
        logger.notice(.httpListening, "the receiver is listening", fields)
        let client = configuration.brokers(
            instance: "\(configuration.instance)-receive", onLog: logger.librdkafkaHandler())
        let watcher = watchTopics(client, readyFields: fields)
        defer { watcher.requestStop() }
        let forwarder = spool.map { forward($0, to: client) }
        defer { withExtendedLifetime(spoolLock) { forwarder?.stop() } }
        // Start-up does not wait for Kafka. Without it, a webhook goes to the spool or gets 503.
        notifier.ready()
        var (nextTickAt, timeout) = (Int64(0), Int32(0))
        while !isStopping || server.owesResponses {
            producer?.poll(timeout: timeout, orReadable: server.descriptor)
            let now = TrustedClock.monotonic()
            if now >= nextTickAt {
                nextTickAt = now + 250
                if producer?.hasFailed != false {
                    producer =
                        try spool?.makeProducer()
                        ?? client.confirmingProducer(timeout: PolledHTTPServer.responseMilliseconds)
                }
                if host.wait(milliseconds: 0) { isStopping = true }
                if isStopping { notifier.stopping() } else { notifier.watchdog() }
            }
            timeout = server.poll(at: now)
        }
        status.watch.note(isAvailable: status.problem == nil, isStopping: true, now: status.clock.now())
        withExtendedLifetime(monitor) {}
    }

    private func claimSpool(_ setting: ReceiveSettings.Spool) throws -> FileLock {
        do throws(TransportFailure) {
            let (spool, lock) = try Spool.claim(folder: setting.folder, maxBytes: setting.bytes)
            self.spool = spool
            return lock
        } catch { throw TextFailure(text: "receive.spool: \(error.text)") }
    }

    private func forward(_ spool: Spool, to client: any Brokers) -> FeedThread {
        let thread = FeedThread()
        thread.start("spool-forwarder") { [logger] in SpoolForwarder(spool, to: client, logger).run(on: thread) }
        return thread
    }

    private func listen<Server>(_ setting: Located<String>, _ start: (ListenAddress) throws -> Server) throws -> Server
    {
        guard let address = ListenAddress(setting.value) else { preconditionFailure("an address was not validated") }
        do { return try start(address) } catch let failure as HTTPFailure {
            throw TextFailure(text: "\(setting.key): cannot listen on \(setting.value): \(failure.text)")
        }
    }

    /// Keeps the readiness current without any traffic, because a load balancer sends none to an unready process.
    private func watchTopics(_ client: any Brokers, readyFields: [(String, String)]) -> FeedThread {
        let (thread, counter, log) = (FeedThread(), TopicPartitionCounter(client), client as? LocalLog)
        thread.start("topic-watcher") { [status, logger, hasSpool = spool != nil] in
            var wasReady = false
            func logReadiness() {
                let problem = status.problem
                if let problem {
                    logger.error(.receiverUnavailable, "the receiver is not ready", [("reason", problem)])
                }
                if problem == nil && !wasReady { logger.notice(.ready, "the receiver is ready", readyFields) }
                wasReady = problem == nil
                status.watch.note(isAvailable: wasReady, now: status.clock.now())
            }
            // A spool is ready at once, whereas asking an absent broker takes a while.
            if hasSpool { logReadiness() }
            while thread.shouldRun {
                let (topics, logProblem) = (try? counter.fetch(), log?.problem)
                status.state.withLock { ($0.knownTopics, $0.logProblem) = (topics, logProblem) }
                logReadiness()
                sleep(status.topicProblem == nil ? 5 : 1)
            }
        }
        return thread
    }

    // MARK: Requests

    private func route(for path: String) -> ReceiveRoute? {
        routes.first { $0.path == path } ?? routes.first { $0.takesBatches(at: path) }
    }

    private func handle(_ request: HTTPRequest, _ exchange: PolledHTTPServer.Exchange) {
        guard let route = route(for: request.path) else {
            exchange.respond(HTTPResponse(404, "not_found\n"))
            if request.method == "POST" { reportUnknownPath(request.path) }
            return status.count("not_found", at: "", topic: nil)
        }
        let isBatch = route.takesBatches(at: request.path)
        func respond(_ code: UInt32, _ outcome: String) {
            // Segment's Ruby library sends a batch again unless the response is JSON.
            let response =
                isBatch && code == 200
                ? HTTPResponse(code, "{\"success\":true}\n", type: "application/json")
                : HTTPResponse(code, outcome + "\n", headers: code == 405 ? [("Allow", "POST")] : [])
            guard exchange.respond(response) else { return }
            status.count(outcome, at: code == 503 ? "" : route.path, topic: route.topic)
        }
        guard request.method == "POST" else { return respond(405, "wrong_method") }
        if waiting[route.path] != nil { return respond(503, "unavailable") }
        switch throttle.verify(request, at: route, now: TrustedClock.systemClocks().real) {
        case .ping: respond(200, "ping")
        case .refused(let refusal):
            logRefusal(refusal.advice, at: route.path)
            respond(refusal.status, refusal.rawValue)
        case .records(let records):
            guard let producer, !isStopping else { return respond(503, "unavailable") }
            status.watch.noteWebhook(at: route, headers: request.headers, now: status.clock.now())
            store(records, of: route, with: producer) { [self] in
                guard let failure = $0 else { return respond(200, "stored") }
                logUnconfirmed(failure.text)
                respond(503, "unavailable")
            }
        }
    }

    /// Calls `completion` with nil once all records are stored, or else with each failure.
    private func store(
        _ records: [ReceiveRoute.Record], of route: ReceiveRoute, with producer: any ConfirmingSink,
        completion: @escaping (TransportFailure?) -> Void
    ) {
        // One partition keeps a refund behind its order and an erasure behind the customer's records, although they
        // share no id.
        var partition = TopicPartition(topic: route.topic, partition: 0)
        if let spool {
            do { partition = try spool.partition(for: route.topic, hasPublicKey: route.isLimitedToClicks) } catch {
                return completion(error)
            }
        }
        var unconfirmed = records.count
        for record in records {
            // Each record has a unique key, so that compaction deletes none.
            recordCount += 1
            let copy = CopiedRecord(
                key: Array("\(keyPrefix)\(recordCount)".utf8), value: record.value,
                headers: record.headers.map { RecordHeader($0.name, $0.value) })
            producer.send(copy, to: partition) { failure in
                if failure == nil { unconfirmed -= 1 }
                if failure != nil || unconfirmed == 0 { completion(failure) }
            }
        }
    }

    private func record(_ limit: PolledHTTPServer.Limit, at path: String) {
        let outcome = limit == .bodySize ? "too_large" : limit == .requestTime ? "too_slow" : "unavailable"
        status.count(outcome, at: "", topic: route(for: path)?.topic)
        if limit == .bodySize { logRefusal("the body exceeds \(HTTPServer.maxBodyBytes) bytes", at: "") }
        if limit == .bufferSpace { logRefusal("too many large bodies are arriving at once", at: "") }
        if limit == .responseTime { logUnconfirmed("no acknowledgement arrived in time") }
    }

    /// Anyone can send any path. So this keeps only the start of it, with the characters that a route may have, and tells
    /// two paths apart only by the route that they resemble. A scanner therefore cannot hide a mistyped address.
    private func reportUnknownPath(_ sent: String) {
        let path = String(decoding: sent.utf8.prefix(64), as: UTF8.self)
            .replacing(/[^A-Za-z0-9._~\/-]/.matchingSemantics(.unicodeScalar), with: "?")
        let hint = Spelling.hint(path, among: routes.map(\.path))
        let reason = "no route has this path\(hint)"
        logger.log(.warning, .webhookRefused, "webhook refused", [("path", path), ("reason", reason)], id: reason)
        status.state.withLock { $0.unknownPaths[reason] = (path, TrustedClock.systemClocks().real) }
    }

    private func logRefusal(_ reason: String, at path: String) {
        logger.log(
            .warning, .webhookRefused, "webhook refused", [("route", path), ("reason", reason)], id: path + reason)
    }

    private func logUnconfirmed(_ reason: String) {
        logger.log(.error, .receiverUnavailable, "a webhook could not be stored", [("reason", reason)], id: reason)
    }
}
