// swift-tools-version: 6.2
// rfmd keeps each customer's recency, frequency and monetary state from Kafka or an embedded log, and publishes tier
// changes and churn warnings exactly once. This file lists its targets by layer (docs/development/architecture.md
// describes them), and ends with the compiler's flags.
import PackageDescription

let package = Package(
    name: "rfmd",
    targets: [
        // Core: the pure, deterministic code that decides customers' tiers and churn warnings.
        library("Core/Model", ["CXXHash"], optimised),
        library("Core/Rules", ["Model"], optimised),
        library("Core/Engine", ["CMemory", "CXXHash", "Model", "Rules"], optimised),
        library("Core/Codec", ["CSimdJSON", "CSodium", "Model", "Rules"], optimised),

        // Support: threads, processes, files, logs and HTTP. This layer knows nothing about customers.
        library("Support/Assets", ["CAssets"]),
        library("Support/Disk", []),
        library("Support/SQLite", ["CSQLite"]),
        library("Support/Threads", ["CThread"], optimised),
        library("Support/TextIO", ["Model", "Disk"]),
        library("Support/Processes", ["CMemory", "CThread", "Model", "Threads", "TextIO"]),
        library("Support/Telemetry", ["CSystemd", "Model"]),
        library("Support/HTTPServer", ["CMicroHTTPD", "CThread", "Disk"]),
        library("Support/HTTPClient", ["CCurl", "Model", "Threads"]),
        library("Support/Protobuf", ["CProtobuf", "Model"], optimised),
        library("Support/SQLClient", ["CMariaDB", "CPostgres", "Model", "Threads"], optimised),

        // Ingest: turns webhooks, records and files of any shape into native events.
        library("Ingest/Intake", ["CSimdJSON", "CSodium", "Model", "Codec", "Protobuf"], optimised),
        library("Ingest/Webhooks", ["CCrypto", "CSodium", "CZlib", "Codec", "Intake"]),
        library(
            "Ingest/Tables", ["CExpat", "CFreeXL", "CUchardet", "CZip", "CZlib", "Model", "Codec", "Disk", "Intake"],
            optimised),
        library("Ingest/Guesser", ["Model", "Codec", "Intake", "Tables"], optimised),
        library("Ingest/Import", ["Model", "Codec", "Intake", "Tables", "Guesser"], optimised),
        library("Ingest/Registry", ["CCurl", "Model", "HTTPClient", "Intake"]),
        library(
            "Ingest/Pull", ["Model", "Codec", "Threads", "HTTPClient", "SQLClient", "Intake", "Webhooks"], optimised),

        // Runtime: runs the core exactly once, on Kafka or the embedded log, and on disk.
        library("Runtime/Worker", ["CMemory", "Model", "Rules", "Engine", "Codec", "Threads", "Intake"], optimised),
        library("Runtime/OAuth", ["Model", "Threads", "TextIO", "Processes", "HTTPClient", "Intake"]),
        library(
            "Runtime/KafkaTransport", ["CLZ4", "CRDKafka", "CThread", "Model", "Threads", "Worker", "OAuth"], optimised),
        library("Runtime/LocalLog", ["Model", "Disk", "SQLite", "Threads", "Worker"], optimised),
        library("Runtime/SnapshotStore", ["CZstd", "Model", "Codec", "Disk", "Threads", "Worker"]),

        // Deliver: follows rfmd's events, and sends them to other systems.
        library("Deliver/Feed", ["Model", "Codec", "Threads", "Intake", "Worker"]),
        library(
            "Deliver/Delivery",
            [
                "Model", "Rules", "Codec", "Assets", "SQLite", "Threads", "HTTPClient", "SQLClient", "Intake",
                "Webhooks", "Worker", "Feed",
            ]),

        // Insight: answers questions about customers.
        library("Insight/Analysis", ["Model", "Rules", "Engine", "Codec"], optimised),
        library("Insight/History", ["Model", "Disk", "SQLite"]),
        library(
            "Insight/Reporting",
            ["Model", "Rules", "Engine", "Codec", "Threads", "Intake", "Worker", "Feed", "Analysis", "History"]),
        library(
            "Insight/MonthlyReporting", ["Model", "Rules", "Assets", "Intake", "Analysis", "History", "Reporting"]),
        library(
            "Insight/Cockpit",
            [
                "CSodium", "Model", "Rules", "Engine", "Codec", "Assets", "Disk", "Threads", "HTTPServer", "Intake",
                "Worker", "Analysis", "History", "Reporting", "MonthlyReporting", "TextIO",
            ], assets: ["openapi.json"]),

        // Config: reads the configuration file, and compiles it.
        library(
            "Config/Settings", ["CYAML", "Model", "Assets", "TextIO", "Protobuf"], cold,
            assets: ["Formats", "Mappings", "Presets"]),
        library(
            "Config/Config",
            [
                "Model", "Rules", "Engine", "Codec", "TextIO", "HTTPServer", "HTTPClient", "SQLClient", "Intake",
                "Webhooks", "Threads",
                "Registry", "Pull", "Worker", "OAuth", "KafkaTransport", "LocalLog", "Delivery", "Analysis", "Settings",
            ], cold),

        // Operations: the jobs that a command or a service does to a shop.
        library(
            "Operations/Backup",
            ["Model", "Rules", "Engine", "Codec", "Threads", "Intake", "Worker", "SnapshotStore", "Feed"]),
        library(
            "Operations/Offline",
            [
                "Model", "Rules", "Engine", "Codec", "Threads", "TextIO", "Intake", "Registry", "Worker",
                "SnapshotStore", "Analysis", "History", "Reporting", "Cockpit", "Settings", "Config",
            ]),
        library(
            "Operations/Folders",
            [
                "Model", "Codec", "Disk", "SQLite", "Threads", "TextIO", "Processes", "Telemetry", "Intake", "Worker",
                "SnapshotStore", "Feed", "Delivery", "History", "Reporting", "Cockpit", "Settings", "Config", "Backup",
            ]),
        library(
            "Operations/Topics",
            [
                "Model", "Rules", "Codec", "Threads", "TextIO", "Processes", "Telemetry", "Intake", "Worker",
                "SnapshotStore", "Settings", "Config", "Backup", "Offline", "Folders",
            ]),
        library(
            "Operations/DeadLetters",
            ["Model", "Codec", "Threads", "Intake", "Registry", "Worker", "Offline"]),
        library(
            "Operations/Repairs",
            [
                "Model", "Engine", "Codec", "Disk", "Threads", "TextIO", "Processes", "Intake", "Worker", "LocalLog",
                "SnapshotStore", "Delivery", "Cockpit", "Settings", "Config", "Backup", "Offline", "Folders", "Topics",
                "DeadLetters", "Rules",
            ]),
        library(
            "Operations/Refits",
            [
                "Model", "Rules", "Codec", "Threads", "TextIO", "Intake", "Worker", "Analysis", "Settings", "Config",
                "Offline", "Topics", "Queries",
            ]),
        library(
            "Operations/ImportSending",
            [
                "Model", "Rules", "Engine", "Codec", "Disk", "Threads", "TextIO", "Intake", "Tables", "Import",
                "Worker", "SnapshotStore", "Analysis", "History", "Reporting", "Settings", "Config", "Backup",
                "Offline", "Folders", "Topics", "DeadLetters", "Refits", "Queries", "HTTPServer",
            ]),
        library(
            "Operations/Setup",
            [
                "Model", "Rules", "Codec", "Disk", "Threads", "TextIO", "Processes", "Intake", "Webhooks", "Tables",
                "Import", "Pull", "Worker", "LocalLog", "Delivery", "Settings", "Config", "Offline", "Folders",
                "Topics", "Engine", "Registry",
            ]),
        library(
            "Operations/Queries",
            [
                "Model", "Rules", "Engine", "Codec", "Disk", "Threads", "TextIO", "Processes", "Telemetry",
                "HTTPServer", "HTTPClient", "Intake", "Worker", "SnapshotStore", "Analysis", "History", "Reporting",
                "Cockpit", "Settings", "Config", "Backup", "Offline", "Folders", "Topics", "Repairs",
            ]),
        library(
            "Operations/Identity",
            [
                "Model", "Engine", "Codec", "SQLite", "Threads", "TextIO", "HTTPServer", "Intake", "Worker",
                "KafkaTransport", "LocalLog", "SnapshotStore", "Delivery", "Reporting", "Settings", "Config", "Backup",
                "Offline", "Folders", "Queries", "Protobuf",
            ]),

        // Services: the four programs that keep running, and `rfmd serve`, which supervises them.
        library(
            "Services/Hosting",
            [
                "Model", "Codec", "Threads", "TextIO", "Processes", "Telemetry", "HTTPServer", "HTTPClient", "Intake",
                "Worker", "KafkaTransport", "Feed", "Delivery", "Reporting", "Cockpit", "Settings", "Config", "Folders",
                "Webhooks", "OAuth",
            ]),
        library(
            "Services/Receiver",
            [
                "Model", "Disk", "Threads", "Processes", "Telemetry", "HTTPServer", "Webhooks", "Worker", "LocalLog",
                "Feed", "Reporting", "Settings", "Config", "Backup", "Folders", "Hosting",
            ]),
        library(
            "Services/Poller",
            [
                "Model", "Codec", "Disk", "SQLite", "Threads", "TextIO", "Telemetry", "Intake", "Pull", "Worker",
                "Reporting",
                "Settings", "Config",
            ], optimised),
        library(
            "Services/Daemon",
            [
                "Model", "Rules", "Engine", "Codec", "Disk", "Threads", "TextIO", "Processes", "Telemetry",
                "HTTPServer", "Intake", "Registry", "Worker", "LocalLog", "SnapshotStore", "Feed", "Analysis",
                "Reporting", "Settings", "Config", "Backup", "Offline", "Folders", "Topics", "Refits", "Hosting",
                "Poller",
            ]),
        library(
            "Services/SenderService",
            [
                "Model", "Rules", "Codec", "SQLite", "Threads", "Processes", "Telemetry", "HTTPServer", "Intake",
                "Worker", "Feed", "Delivery", "History", "Reporting", "Settings", "Config", "Folders", "Topics",
                "Hosting",
            ]),
        library(
            "Services/CockpitService",
            [
                "Model", "Rules", "Codec", "Disk", "Threads", "TextIO", "Processes", "Telemetry", "HTTPServer",
                "Intake", "Worker", "LocalLog", "Feed", "Delivery", "Analysis", "History", "Reporting", "Cockpit",
                "Settings", "Config", "Folders", "Topics", "Queries", "Hosting", "Offline", "DeadLetters",
            ]),
        library(
            "Services/Supervisor",
            [
                "Model", "Threads", "Processes", "Telemetry", "HTTPServer", "Worker", "LocalLog",
                "Reporting", "Cockpit", "Settings", "Config", "Folders", "Topics", "Repairs", "Hosting", "Receiver",
                "Daemon", "SenderService", "CockpitService", "TextIO", "Setup", "Delivery", "Pull", "HTTPClient",
            ]),

        // CLI: parses arguments and prints.
        library("CLI/Options", ["CGetopt", "Model"], cold),
        library(
            "CLI/Demo",
            [
                "Model", "Rules", "Engine", "Codec", "Threads", "TextIO", "Telemetry", "HTTPServer", "Intake",
                "Webhooks", "Worker", "LocalLog", "SnapshotStore", "Delivery", "Analysis", "Settings", "Config",
                "Topics", "Setup", "Daemon",
            ]),
        library(
            "CLI/Commands",
            [
                "Model", "Rules", "Engine", "Codec", "Disk", "SQLite", "Threads", "TextIO", "Processes", "Telemetry",
                "HTTPServer", "Intake", "Webhooks", "Tables", "Guesser", "Import", "Pull", "Worker", "LocalLog",
                "SnapshotStore", "Feed", "Delivery", "Analysis", "History", "Reporting", "Cockpit", "Settings",
                "Config", "Backup", "Offline", "Folders", "Topics", "DeadLetters", "Repairs", "Refits", "ImportSending",
                "Setup", "Queries", "Identity", "Hosting", "Receiver", "Poller", "Daemon", "SenderService",
                "CockpitService",
                "Supervisor", "Options", "Demo", "Bench",
            ]),
        executable("CLI/rfmd", ["Commands"]),

        // Tools: the benchmarks, and the simulator, which is not shipped (docs/development/simulation.md).
        library(
            "Tools/Bench",
            [
                "CCurl", "CMemory", "CRDKafka", "Model", "Rules", "Engine", "Codec", "Threads", "HTTPServer",
                "HTTPClient", "Intake", "Webhooks", "Worker", "KafkaTransport", "SnapshotStore", "Feed", "Delivery",
                "Analysis", "History", "Reporting", "Cockpit",
            ]),
        library(
            "Tools/Simulator",
            ["CFiber", "Model", "Rules", "Engine", "Codec", "Threads", "Intake", "Worker", "SnapshotStore", "Backup"],
            optimised),
        executable("Tools/rfmd-simulate", ["Simulator"]),

        // C: module maps for Debian's libraries, and rfmd's own small amount of C and C++.
        debianLibrary("CRDKafka", pkgConfig: "rdkafka", package: "librdkafka-dev"),
        debianLibrary("CCurl", pkgConfig: "libcurl", package: "libcurl4-openssl-dev"),
        debianLibrary("CMicroHTTPD", pkgConfig: "libmicrohttpd", package: "libmicrohttpd-dev"),
        debianLibrary("CYAML", pkgConfig: "yaml-0.1", package: "libyaml-dev"),
        debianLibrary("CXXHash", pkgConfig: "libxxhash", package: "libxxhash-dev"),
        debianLibrary("CLZ4", pkgConfig: "liblz4", package: "liblz4-dev"),
        debianLibrary("CZlib", pkgConfig: "zlib", package: "zlib1g-dev"),
        debianLibrary("CZstd", pkgConfig: "libzstd", package: "libzstd-dev"),
        debianLibrary("CSystemd", pkgConfig: "libsystemd", package: "libsystemd-dev"),
        debianLibrary("CZip", pkgConfig: "libzip", package: "libzip-dev"),
        debianLibrary("CExpat", pkgConfig: "expat", package: "libexpat1-dev"),
        debianLibrary("CFreeXL", pkgConfig: "freexl", package: "libfreexl-dev"),
        debianLibrary("CUchardet", pkgConfig: "uchardet", package: "libuchardet-dev"),
        debianLibrary("CSQLite", pkgConfig: "sqlite3", package: "libsqlite3-dev"),
        debianLibrary("CPostgres", pkgConfig: "libpq", package: "libpq-dev"),
        debianLibrary("CCrypto", pkgConfig: "libcrypto", package: "libssl-dev"),
        debianLibrary("CSodium", pkgConfig: "libsodium", package: "libsodium-dev"),
        .systemLibrary(name: "CGetopt", path: "Sources/C/CGetopt"),
        .systemLibrary(name: "CMemory", path: "Sources/C/CMemory"),
        .target(name: "CThread", path: "Sources/C/CThread", cSettings: [.unsafeFlags(strictC)]),
        .target(name: "CAssets", path: "Sources/C/CAssets", cSettings: [.unsafeFlags(strictC + ["-std=c23"])]),
        .target(name: "CFiber", path: "Sources/C/CFiber", cSettings: [.unsafeFlags(strictC)]),
        .target(name: "CMariaDB", path: "Sources/C/CMariaDB", cSettings: [.unsafeFlags(strictC)]),
        .target(
            name: "CSimdJSON", path: "Sources/C/CSimdJSON", cxxSettings: [.unsafeFlags(strictC)],
            linkerSettings: [.linkedLibrary("simdjson")]),
        .target(
            name: "CProtobuf", path: "Sources/C/CProtobuf", cxxSettings: [.unsafeFlags(strictC)],
            linkerSettings: [.linkedLibrary("protobuf")]),

        .target(name: "TestSupport", dependencies: ["Model"], path: "Tests/TestSupport", swiftSettings: strict),
        // Builds a shop inside the test process. It is apart from TestSupport, because most tests need no engine.
        .target(
            name: "ShopSupport", dependencies: ["Model", "Rules", "Engine", "Codec"], path: "Tests/ShopSupport",
            swiftSettings: strict),
        // The contract that Kafka, the embedded log and the simulated ports must all fulfil. Ports are a worker's
        // interfaces to its topics and to disk.
        .target(
            name: "PortContract", dependencies: ["Model", "Worker", "Threads"], path: "Tests/PortContract",
            swiftSettings: strict),
        // A slow and obviously correct reference implementation of the rules.
        .target(
            name: "SlowRules", dependencies: ["Model", "Rules", "TestSupport"], path: "Tests/SlowRules",
            swiftSettings: strict),
        // Fuzz targets and their invariants. `make fuzz` runs them under libFuzzer (docs/development/testing.md).
        .target(
            name: "Fuzzing",
            dependencies: [
                "Config", "Commands", "Model", "Rules", "Engine", "Codec", "Intake", "Guesser", "Import", "Worker",
                "SnapshotStore", "Settings", "Options", "Analysis", "Delivery", "HTTPClient", "Reporting", "Cockpit",
                "History", "KafkaTransport", "Backup", "SlowRules", "TestSupport", "Threads", "Webhooks", "Tables",
                "DeadLetters", "Protobuf",
            ], path: "Tests/Fuzzing", swiftSettings: strict),
        .target(name: "CFuzzer", path: "Tests/CFuzzer"),
        .executableTarget(
            name: "rfmd-fuzz", dependencies: ["CFuzzer", "Fuzzing"], path: "Tests/rfmd-fuzz", swiftSettings: strict),
        tests("FuzzingTests", ["Config", "Codec", "Fuzzing", "Intake", "Model", "Worker", "TestSupport", "Threads"]),
        tests("AssetsTests", ["Assets", "TestSupport"]),
        tests("ModelTests", ["Model", "TestSupport"]),
        tests(
            "SnapshotStoreTests",
            ["SnapshotStore", "Model", "Rules", "Engine", "Codec", "Worker", "PortContract", "TestSupport", "Threads"]),
        tests(
            "BackupTests",
            [
                "Backup", "Model", "Rules", "Engine", "Codec", "Intake", "Worker", "SnapshotStore", "ShopSupport",
                "TestSupport", "Threads",
            ]),
        tests("TelemetryTests", ["Telemetry", "Model"]),
        tests("HTTPServerTests", ["HTTPServer", "TestSupport"]),
        tests(
            "CockpitTests",
            [
                "Analysis", "Reporting", "Cockpit", "Codec", "Engine", "History", "HTTPServer", "Intake", "Model",
                "Rules", "ShopSupport", "TestSupport", "Worker", "Feed", "Threads", "MonthlyReporting",
            ]),
        tests("SystemdTests", ["TestSupport"]),
        tests("DemoTests", ["Demo", "LocalLog", "Worker", "TestSupport", "Threads"]),
        tests("LocalLogTests", ["LocalLog", "SQLite", "Worker", "PortContract", "TestSupport", "Threads"]),
        .systemLibrary(name: "CRDKafkaMock", path: "Tests/CRDKafkaMock"),
        tests("KafkaTransportTests", ["CRDKafka", "CRDKafkaMock", "KafkaTransport", "Worker", "TestSupport"]),
        tests("OAuthTests", ["Model", "OAuth", "TestSupport"]),
        tests("SchemaTests", ["Codec", "TestSupport"]),
        tests("RegistryTests", ["Registry", "Intake", "TestSupport"]),
        tests(
            "PullTests",
            [
                "Model", "Codec", "SQLite", "Threads", "Telemetry", "HTTPClient", "SQLClient", "Intake", "Webhooks",
                "Pull", "Worker", "LocalLog", "Reporting", "Settings", "Config", "Poller", "TestSupport", "Disk",
            ]),
        tests("RulesTests", ["Rules", "Model", "SlowRules", "TestSupport"]),
        tests("EngineTests", ["CMemory", "Engine", "Rules", "Model", "TestSupport"]),
        tests(
            "IntakeTests",
            [
                "Config", "Offline", "Intake", "Settings", "Worker", "Engine", "Codec", "Model", "Guesser", "Import",
                "LocalLog", "Options", "TestSupport", "Threads", "TextIO", "ImportSending", "Setup", "Commands",
                "Rules",
                "Protobuf",
            ]),
        tests("ImportTests", ["Guesser", "Import", "Intake", "Model", "TestSupport", "Tables"]),
        tests("AnalysisTests", ["Analysis", "Codec", "Engine", "Rules", "Model", "ShopSupport", "TestSupport"]),
        tests("CodecTests", ["Codec", "Rules", "Model", "TestSupport"]),
        tests(
            "WorkerTests", ["Bench", "Worker", "Intake", "Codec", "Rules", "Model", "TestSupport", "Engine", "Threads"]),
        tests(
            "SettingsTests",
            [
                "Config", "Commands", "Analysis", "CRDKafka", "Settings", "Codec", "Engine", "Rules", "Model",
                "Delivery", "TestSupport", "Setup", "Registry",
            ]),
        tests(
            "DaemonTests",
            [
                "TextIO", "Config", "Offline", "Daemon", "Commands", "Analysis", "Reporting", "Cockpit", "Codec",
                "HTTPServer", "KafkaTransport", "Model", "Options", "Rules", "Settings", "Telemetry", "Worker",
                "Delivery", "History", "Intake", "LocalLog", "TestSupport", "Engine", "Threads", "Processes",
                "Webhooks", "SnapshotStore", "Backup", "Folders", "Topics", "DeadLetters", "Repairs", "Refits",
                "ImportSending", "Setup", "Queries", "Identity", "Hosting", "Receiver", "SenderService",
                "CockpitService", "Supervisor",
            ]),
        tests(
            "DeliveryTests",
            [
                "Config", "Commands", "Delivery", "History", "HTTPClient", "HTTPServer", "Intake", "Model", "Rules",
                "Settings", "Telemetry", "Worker", "Feed", "TestSupport", "Codec", "Threads", "Webhooks",
                "SnapshotStore", "Backup", "Folders", "Setup", "SenderService", "SQLite", "LocalLog",
            ]),
        tests("OptionsTests", ["Options", "TestSupport"]),
        tests("TidyTests", ["Config", "Settings", "Codec", "Rules", "Model", "TestSupport"]),
        tests("OracleTests", ["TestSupport"]),
        tests("ServeTests", ["TestSupport"]),
        tests(
            "SimulatorTests",
            [
                "Simulator", "rfmd-simulate", "Model", "Rules", "Engine", "Codec", "Worker", "SnapshotStore",
                "PortContract", "TestSupport", "Intake", "Threads", "Backup",
            ]),
        tests(
            "BrokerTests",
            [
                "CRDKafka", "Model", "Rules", "Engine", "Codec", "Intake", "Worker", "KafkaTransport", "SnapshotStore",
                "Bench", "Config", "Settings", "Reporting", "Cockpit", "PortContract", "TestSupport", "LocalLog",
                "Threads",
            ]),
    ],
    cxxLanguageStandard: .cxx17
)

package.targets.removeAll { target in
    guard target.isTest else { return false }
    // BrokerTests has no quick test.
    guard let chosenTests else { return target.name == "BrokerTests" }
    return !chosenTests.contains(target.name) && chosenTests != ["all"]
}

// MARK: Kinds of targets

// The variables below are computed, because a stored one would not yet have its value when `package` reads it.

/// A target's path under Sources is `Layer/Name`, and the target is named after the last component.
func name(of path: String) -> String { String(path.split(separator: "/")[1]) }

func library(
    _ path: String, _ dependencies: [Target.Dependency], _ more: [SwiftSetting] = [], assets: [String] = []
) -> Target {
    .target(
        name: name(of: path), dependencies: dependencies, path: "Sources/\(path)", exclude: assets,
        swiftSettings: strict + more)
}

func executable(_ path: String, _ dependencies: [Target.Dependency]) -> Target {
    .executableTarget(name: name(of: path), dependencies: dependencies, path: "Sources/\(path)", swiftSettings: strict)
}

func debianLibrary(_ name: String, pkgConfig: String, package: String) -> Target {
    .systemLibrary(name: name, path: "Sources/C/\(name)", pkgConfig: pkgConfig, providers: [.apt([package])])
}

func tests(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .testTarget(
        name: name, dependencies: dependencies, exclude: fixtures[name] ?? [],
        swiftSettings: strict + (chosenTests == nil ? [] : [.define("SLOW_TESTS")]))
}

/// The test targets to compile, or `all`. They include their slow tests, which are wrapped in `#if SLOW_TESTS`.
/// Without this variable, only the quick tests are compiled.
nonisolated var chosenTests: [String]? { Context.environment["RFMD_TESTS"]?.split(separator: " ").map(String.init) }

// Folders of test data, read by path and not compiled.
nonisolated var fixtures: [String: [String]] {
    [
        "BrokerTests": ["Preload", "Support/log-faults.c", "Support/openapi.py"], "DaemonTests": ["Preload"],
        "EngineTests": ["Scripts"],
        "IntakeTests": ["OwnTopics", "Protobuf", "Topics"], "KafkaTransportTests": ["Plugin"],
        "DeliveryTests": ["pool_server.py"], "DemoTests": ["Preload"],
        "ImportTests": ["Histories", "Workbooks"],
        "RegistryTests": ["registry.py"], "SchemaTests": ["validate.py"],
        "SettingsTests": ["Fixtures"], "SnapshotStoreTests": ["Left"],
    ]
}

// MARK: Compiler flags

/// The Makefile sets this for the optimised build (docs/development/testing.md).
nonisolated var isOptimised: Bool { Context.environment["RFMD_OPTIMISED"] == "1" }

nonisolated var strict: [SwiftSetting] {
    [
        .swiftLanguageMode(.v6),
        .treatAllWarnings(as: .error),
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("MemberImportVisibility"),
        // The hot path spans several targets, so release builds optimise across modules
        // (docs/development/decisions/0003-inlining-across-targets.md).
        .unsafeFlags(["-cross-module-optimization", "-enforce-exclusivity=unchecked"], .when(configuration: .release)),
        // One compiler process per target does less work in all than one per batch of files.
        .unsafeFlags(
            ["-whole-module-optimization", "-num-threads", "2", "-disable-batch-mode"], .when(configuration: .debug)),
        .unsafeFlags(["-no-emit-module-separately-wmo"], .when(configuration: .debug)),
        // The compiler spends a fifth of its time on checks of its own work, which the release build keeps.
        .unsafeFlags(
            [
                "-sil-verify-none", "-disable-sil-ownership-verifier", "-disable-llvm-verify", "-disable-ast-verifier",
                "-disable-round-trip-debug-types", "-disable-experimental-parser-round-trip",
            ].flatMap { ["-Xfrontend", $0] }, .when(configuration: .debug)),
        // Line numbers are enough for backtraces and profiles. Remove this to see variables in a debugger.
        .unsafeFlags(["-Xfrontend", "-gline-tables-only"]),
    ]
}

/// The optimised build optimises the modules that every event passes through, and keeps all debug checks. The development
/// build optimises nothing, because a module then takes three to six times as long to compile.
nonisolated var optimised: [SwiftSetting] {
    isOptimised ? [.unsafeFlags(["-O", "-assert-config", "Debug"], .when(configuration: .debug))] : []
}

/// Even the release build does not optimise the modules that only read the command line and the configuration.
nonisolated var cold: [SwiftSetting] {
    [.unsafeFlags(["-Onone", "-assert-config", "Release"], .when(configuration: .release))]
}

nonisolated var strictC: [String] { ["-O2", "-Wall", "-Wextra", "-Werror"] }
