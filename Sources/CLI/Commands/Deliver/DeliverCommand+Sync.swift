// `rfmd deliver sync` queues every customer's current profile for one destination (a webhook or marketing system).
import Codec
import Config
import Delivery
import Folders
import HTTPServer
import Model
import Options
import Queries
import Rules
import SenderService
import Settings
import TextIO
import Threads

extension DeliverCommand {
    func sync() throws {
        let name = invocation.operands[1]
        guard let written = configuration.settings.destinations.first(where: { $0.name.value == name }),
            let topics = configuration.topics(ofDestination: name)
        else { throw unknownDestination(name) }
        let kind = written.kind
        if kind.isChat {
            throw invocation.usageError("\(name) is a chat, which keeps no profiles and cannot be synced")
        }
        if written.hasBody {
            throw invocation.usageError("\(name) has its own body, so a sync would send a message to every customer")
        }
        let runner = CustomerQueryRunner(try .forQueries(invocation.configPath), .terminal)
        let followed = topics.events + (kind.isMarketing ? topics.ladders : [])
        let queue = try QueueFolder(configuration).queue(name)
        let count = try queue.withReadingPaused { () throws(TextFailure) in
            var sync = ProfileSync(
                ladders: configuration.version.ladders.map(\.name), topics: followed,
                now: TrustedClock(configuration.settings).now())
            sync.policy = kind.isMarketing ? configuration.version.contact : nil
            sync.looksUpContact = written.contact != nil
            let request = HTTPRequest("/v1/customers.ndjson", ["offsets": "1", "end": "1", "as": "text"])
            return try sync.add(try runner.download(request), to: queue)
        }
        runner.reportWarnings(to: printError)
        printOut("Queued \(count.queued.counted("profile")) for \(name).\n")
        if count.skipped > 0 { printOut("Left out \(count.skipped.counted("customer")) who may not be contacted.\n") }
        senderStep.show()
    }
}
