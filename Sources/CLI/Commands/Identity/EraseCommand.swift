// `rfmd erase ID` asks the daemon to erase a person, and `rfmd erase --verify ID` searches for any remaining data about
// that person. A person may have several ids that were merged. The id that remains in use is the survivor, and the
// others are its aliases.
import Codec
import Config
import DeadLetters
import Folders
import Identity
import Intake
import Model
import Offline
import Options
import Processes
import Queries
import Repairs
import TextIO
import Threads
import Worker

struct EraseCommand {
    private let invocation: Invocation
    private let configuration: Configuration
    private var id: String { invocation.operands[0] }
    private var isJSON: Bool { invocation.flags.contains("json") }

    static func run(_ invocation: Invocation) throws -> Int32 {
        let verifies = invocation.flags.contains("verify")
        if !verifies && invocation.value("log-dir") != nil {
            throw invocation.usageError("--log-dir needs --verify")
        }
        try invocation.checkCustomerIDs()
        let configuration = try invocation.configuration()
        let command = EraseCommand(invocation: invocation, configuration: configuration)
        if verifies { return command.verify() }
        try command.erase()
        return ExitCode.success
    }

    private func verify() -> Int32 {
        var search = ErasureSearch(configuration, id: id, .terminal)
        let report = search.run(logDirectories: invocation.all("log-dir"))
        printOut(isJSON ? report.json : report.text(now: ErasureSearch.now))
        return report.isClean ? ExitCode.success : ExitCode.failure
    }

    private func erase() throws {
        guard let policy = configuration.erasure else { throw invocation.missingFeature("erasure: { within: 30d }") }
        // With a wrong clock, the cutoff would drop the person's new orders until that date.
        try configuration.settings.requireTrustedClock("nobody was erased")
        let topics = try LiveTopics(configuration, .terminal, forIdentity: true)
        defer { topics.close() }
        let (aliases, alreadyErased) = (try topics.aliases(), try topics.erased())
        // The daemon erases every spelling of an email address. Show the plain one too, which the formats use.
        let spellings = (Array(id.utf8).withUnsafeBytes(\.respelledAddress).map { [$0] } ?? []) + [Array(id.utf8)]
        let survivors = spellings.map { aliases.survivor(of: $0) }
        let survivor = survivors[0]
        var seen = Set<[UInt8]>()
        var ids = survivors.flatMap { [$0] + aliases.aliases(of: $0) }.filter { seen.insert($0).inserted }
        if configuration.identity == nil { ids += try topics.ownPayers(of: survivors) }
        if let earlier = alreadyErased[survivor], earlier.returnedAt == nil {
            printError("\(IDText.word(survivor)) was already erased at \(CivilTime.text(earlier.erasedAt)).\n")
        } else if ids.count == 1 {
            printError(noteAboutUnknownID)
        }
        try invocation.confirm(
            "\(configuration.stateOwner)\n"
                + "Erase the person with \(ids.count == 1 ? "the id" : "the ids") \(IDText.list(ids)) permanently?")
        let erasedAt = try topics.erase(id)
        show(ids, erasedAt: erasedAt, deadline: erasedAt + policy.within)
    }

    private var noteAboutUnknownID: String {
        switch LiveCustomer.find(id, CockpitClient(configuration)) {
        case .found, .visitor: return ""
        case .unknown(let reason): return "rfmd cannot tell whether a customer has this id: \(reason).\n"
        case .absent(let similar):
            let hint = similar.map { " Did you mean \(IDText.word($0.utf8))?" } ?? ""
            return
                "No customer has the id \(IDText.word(id.utf8)).\(hint) If you erase it anyway, rfmd will drop any past records with this id.\n"
        }
    }

    private func show(_ ids: [[UInt8]], erasedAt: Int64, deadline: Int64) {
        if isJSON {
            let list = ids.map { String(decoding: $0, as: UTF8.self).quotedJSON }.joined(separator: ",")
            printOut(
                "{\"erased\":[\(list)],\"erased_at\":\"\(CivilTime.text(erasedAt))\",\"deadline\":\"\(CivilTime.text(deadline))\"}\n"
            )
        } else {
            printOut(
                "erased: \(IDText.list(ids))\n"
                    + "Copies in rfmd's snapshots, topics and databases will be removed by \(CivilTime.text(deadline)) at the latest.\n"
            )
        }
        NextStep(
            "see what remains",
            invocation.suggestedCommand(["erase", "--verify"], operands: [String(decoding: ids[0], as: UTF8.self)])
        )
        .show(afterMachineOutput: isJSON)
    }
}
