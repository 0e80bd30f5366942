// Measures how many webhooks per second `rfmd deliver` queues and sends, compared with a plain libcurl loop.
import Delivery
import HTTPServer
import History
import Model
import SnapshotStore
import Synchronization
import Webhooks
import Worker

struct DeliverBench {
    private static let concurrency = 16
    private static let (eventsPerWebhook, maxWebhooks) = (40, 500_000)

    private let topic: TierChangeTopic

    init(customers: Int, events: Int) {
        let count = min(max(1, events / DeliverBench.eventsPerWebhook), DeliverBench.maxWebhooks)
        topic = TierChangeTopic(count: count, customers: customers)
    }

    /// The results that the receiver and destination threads record.
    private final class Observations: Sendable {
        let requests = Atomic(0)
        let problem = Mutex<String?>(nil)
    }

    private typealias Cost = (seconds: Double, cpu: Double)

    func measure() throws(TextFailure) -> [BenchMeasurement] {
        let seen = Observations()
        guard let loopback = ListenAddress("127.0.0.1:0") else { preconditionFailure("the address is not valid") }
        let receiver: HTTPServer
        do throws(HTTPFailure) {
            receiver = try HTTPServer(at: loopback, HTTPServer.Options(acceptsPosts: true)) { _ in
                seen.requests.add(1, ordering: .relaxed)
                return HTTPResponse(204, "")
            }
        } catch { throw TextFailure(text: "the receiver cannot listen: \(error.text)") }
        defer { withExtendedLifetime(receiver) {} }
        let url = "\(receiver.address)/events"
        var (plain, rfmd): (Cost, Cost) = ((.infinity, 0), (.infinity, 0))
        let runs = 3
        for _ in 0..<runs {
            let baseline = try cost { () throws(TextFailure) in
                try PlainPostLoop.post(topic, to: url, concurrency: DeliverBench.concurrency)
            }
            let measured = try deliver(to: url, seen)
            if baseline < plain { plain = baseline }
            if measured < rfmd { rfmd = measured }
        }
        let (received, expected) = (seen.requests.load(ordering: .relaxed), 2 * runs * topic.count)
        guard received == expected else {
            throw TextFailure(text: "the receiver got \(received) requests instead of \(expected)")
        }
        let count = Double(topic.count)
        return [
            BenchMeasurement("deliver_webhooks", count, "webhooks"),
            BenchMeasurement(
                "deliver_rate", count / rfmd.seconds, "webhooks/s", over: count / plain.seconds,
                "the rate of a plain libcurl loop"),
            BenchMeasurement(
                "deliver_cpu", rfmd.cpu / count * 1e9, "ns/webhook", over: plain.cpu / count * 1e9,
                "that loop's CPU time (both include the receiver)"),
        ]
    }

    private func cost(_ body: () throws(TextFailure) -> Void) throws(TextFailure) -> Cost {
        let (start, cpuStart) = (Machine.seconds(), Machine.processCPUSeconds)
        try body()
        return (Machine.seconds() - start, Machine.processCPUSeconds - cpuStart)
    }

    /// Runs a destination with a new queue until it has stored the outcome of every event.
    private func deliver(to url: String, _ seen: Observations) throws(TextFailure) -> Cost {
        let folder = try ScratchFolder()
        defer { withExtendedLifetime(folder) {} }
        let queue: DeliveryQueue
        do throws(DatabaseFailure) { queue = try DeliveryQueue(DeliveryQueue.path(of: "bench", in: folder.path)) } catch
        {
            throw TextFailure(text: error.text)
        }
        var destination = Destination(name: "bench", kind: .webhook)
        (destination.url, destination.concurrency) = (Secret(url), DeliverBench.concurrency)
        destination.secrets = [Secret("whsec_" + String(repeating: "A", count: 44))]
        destination.startsAtEarliest = true
        var running: RunningDestination?
        defer {
            running?.requestStop()
            while running?.hasStopped == false { Machine.pause(milliseconds: 5) }
        }
        return try cost { () throws(TextFailure) in
            let topics = DestinationTopics(events: [TierChangeTopic.name], ladders: [])
            running = RunningDestination(destination, topics, queue, topic.ports) { event in
                switch event {
                case .beginsTopic, .response(.done): break
                default: seen.problem.withLock { $0 = $0 ?? "the destination reported \(event)" }
                }
            }
            while (try? queue.counts().done) != Int64(topic.count) {
                if let problem = seen.problem.withLock({ $0 }) { throw TextFailure(text: problem) }
                Machine.pause(milliseconds: 5)
            }
        }
    }
}
