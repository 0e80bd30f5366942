// Searches the source text to check project conventions that the compiler cannot enforce.
import TestSupport
import Testing

@Suite struct HouseRuleTests {
    private func sources() throws -> [(path: String, text: String)] {
        try Repository.files("Sources", suffixes: [".swift"]).map { ($0, try Repository.text($0)) }
    }

    /// The core must be deterministic, so its callers pass in the time and any randomness.
    @Test(arguments: ["Model", "Rules", "Engine", "Codec", "Intake", "Tables", "Guesser", "Import"])
    func coreUsesNoClockRandomnessOrConcurrency(target: String) throws {
        let files = try Repository.sources(of: target).map { ($0, try Repository.text($0)) }
        #expect(!files.isEmpty)
        for (path, text) in files {
            for word in ["Date()", ".random(", "SystemRandomNumberGenerator", "ContinuousClock", "async ", "await "] {
                #expect(!text.contains(word), "\(path) contains '\(word)'")
            }
        }
    }

    /// Each C object has one owner, in the target that wraps its library.
    @Test func opaquePointersStayWithTheirOwners() throws {
        // These files hold the handles of C libraries: Kafka clients, the JSON parser, zip
        // archives, the HTTP server, the database and the snapshot compressor. They also hold a simulated thread's
        // stack, and the pointer in a raw record. In the simulation, that pointer is just the record's number.
        let allowed = [
            "Sources/Runtime/KafkaTransport/", "Sources/Runtime/Worker/Ports/Ports.swift",
            "Sources/Core/Codec/Records/RecordDecoder.swift",
            "Sources/Core/Codec/Records/Base64Data.swift", "Sources/Core/Codec/Records/ProductList.swift",
            "Sources/Core/Codec/Records/PortraitDecoder.swift", "Sources/Ingest/Intake/Records/Document.swift",
            "Sources/Core/Codec/Records/FeedbackDecoder.swift",
            "Sources/Ingest/Tables/", "Sources/Support/HTTPServer/",
            "Sources/Support/SQLite/Database.swift", "Sources/Runtime/LocalLog/",
            "Sources/Support/SQLClient/", "Sources/Support/Protobuf/ProtobufSchema.swift",
            "Sources/Tools/Bench/Harness/KafkaClients.swift", "Sources/Tools/Bench/Harness/TransactionalCopy.swift",
            "Sources/Runtime/SnapshotStore/", "Sources/Tools/Simulator/World/World.swift",
            "Sources/Tools/Simulator/Scheduler/Fiber.swift", "Sources/Tools/Simulator/Identity/ReadOrder.swift",
        ]
        for (path, text) in try sources() where text.contains("OpaquePointer") {
            #expect(allowed.contains { path.hasPrefix($0) }, "\(path) contains an OpaquePointer")
        }
    }

    /// A rename that is not followed by a sync of the folder may be undone by a power cut. The snapshot folder has its
    /// own calls, because the simulator replaces them.
    @Test func filesAreRenamedOnlyByFileReplacement() throws {
        let call = try Regex(#"(?:[ (!]|Glibc\.)rename(?:at2?)?\("#)
        let callers = try sources().filter { $0.1.contains("rename") && $0.1.contains(call) }.map(\.0)
        #expect(
            callers.filter { !$0.hasPrefix("Sources/Tools/Simulator/") }.sorted() == [
                "Sources/Runtime/SnapshotStore/FileCalls.swift", "Sources/Support/Disk/FileReplacement.swift",
            ])
    }

    @Test func kafkaClientsAreCreatedOnlyThroughBrokers() throws {
        let types = ["KafkaAdmin", "PartitionReader", "GroupConsumer", "PlainProducer", "TransactionalProducer"]
        let creations = Set(types + ["ConfirmingProducer", "rd_kafka_new"])
        var used: Set<String> = []
        for (path, text) in try sources() where text.contains("Kafka") {
            for name in creations where text.contains("\(name)(") || text.contains("\(name).init") {
                used.insert(name)
                #expect(path.hasPrefix("Sources/Runtime/KafkaTransport/"), "\(path) calls \(name): use Brokers")
            }
        }
        #expect(used == creations, "a client was renamed")
    }

    @Test func everyFileStatesItsPurposeAndIsShort() throws {
        let files =
            try Repository.files("Sources", suffixes: [".swift"]) + Repository.files("Tests", suffixes: [".swift"])
        #expect(files.count > 60)
        for path in files {
            let lines = try Repository.text(path).split(separator: "\n", omittingEmptySubsequences: false)
            #expect(lines[0].hasPrefix("// ") && lines[0].count > 20, "\(path): the first line must state its purpose")
            #expect(lines.count <= 501, "\(path) has \(lines.count) lines")
        }
    }

    @Test func noFolderHasMoreThanThirtySwiftFiles() throws {
        let paths = try Repository.files("Sources", suffixes: [".swift"])
        let folders = Dictionary(grouping: paths) { $0.split(separator: "/").dropLast().joined(separator: "/") }
        #expect(folders.count > 60)
        for (folder, files) in folders {
            #expect(files.count <= 30, "\(folder) has \(files.count) Swift files: group them in subfolders")
        }
    }

    @Test func noUnfinishedCodeRemains() throws {
        let banned = ["TO" + "DO", "FIX" + "ME", "try" + "! ", "fatalError(" + "\"unimplemented"]
        for path in try Repository.files("Sources", suffixes: [".swift"])
            + Repository.files("Tests", suffixes: [".swift"])
        {
            let text = try Repository.text(path)
            for word in banned { #expect(!text.containsBytes(of: word), "\(path) contains '\(word)'") }
        }
    }

    /// The repository must be self-contained, so no file may refer to a design document outside it.
    @Test func noFileRefersToAnExternalDocument() throws {
        let files =
            try Repository.files("Sources", suffixes: [".swift", ".h", ".cpp"])
            + Repository.files("Tests", suffixes: [".swift", ".py"]) + Repository.files("docs", suffixes: [".md"])
        let name = "DESI" + "GN"
        let externalDocument = try Regex("\\b\(name)\\b")
        for path in files {
            let text = try Repository.text(path)
            #expect(
                !text.containsBytes(of: name) || text.firstMatch(of: externalDocument) == nil,
                "\(path) refers to a document outside the repository")
        }
    }
}
