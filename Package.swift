// swift-tools-version: 6.2
// rfmd's targets and the dependencies between them (docs/ARCHITECTURE.md draws the same graph).
import PackageDescription

/// The Makefile sets this for the optimised build (docs/development/testing.md).
let isOptimised = Context.environment["RFMD_OPTIMISED"] == "1"

/// The test targets to compile, or `all`. They include their slow tests, which are wrapped in `#if SLOW_TESTS`.
/// Without this variable, only the quick tests are compiled.
let chosenTests = Context.environment["RFMD_TESTS"]?.split(separator: " ").map(String.init)

let strict: [SwiftSetting] = [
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

/// The optimised build optimises the modules that every event passes through, and keeps all debug checks. The development
/// build optimises nothing, because a module then takes three to six times as long to compile.
let optimised: [SwiftSetting] =
    isOptimised ? [.unsafeFlags(["-O", "-assert-config", "Debug"], .when(configuration: .debug))] : []

/// Even the release build does not optimise the modules that only read the command line and the configuration.
let cold: [SwiftSetting] = [.unsafeFlags(["-Onone", "-assert-config", "Release"], .when(configuration: .release))]

let strictC = ["-O2", "-Wall", "-Wextra", "-Werror"]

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

// Folders of test data, read by path and not compiled.
let fixtures: [String: [String]] = [
    "BrokerTests": ["Preload", "Support/log-faults.c", "Support/openapi.py"], "DaemonTests": ["Preload"],
    "EngineTests": ["Scripts"],
    "IntakeTests": ["Topics"], "KafkaTransportTests": ["Plugin"],
    "DeliveryTests": ["pool_server.py"], "DemoTests": ["Preload"],
    "ImportTests": ["Histories", "Workbooks"],
    "RegistryTests": ["registry.py"], "SchemaTests": ["validate.py"],
    "SettingsTests": ["Fixtures"], "SnapshotStoreTests": ["Left"],
]

let package = Package(
    name: "rfmd",
    targets: [
        // Core: the pure, deterministic code that decides customers' tiers and churn warnings.
        library("Core/Model", ["CXXHash"], optimised),
        library("Core/Rules", ["Model"], optimised),
        library("Core/Engine", ["Model", "Rules", "CXXHash", "CMemory"], optimised),
        library("Core/Codec", ["Model", "Rules", "CSimdJSON", "CSodium"], optimised),

        // Ingest: turns records and files of any shape into native events.
        library("Ingest/Intake", ["Model", "Codec", "CSimdJSON", "CSodium"], optimised),
        library(
            "Ingest/Import", ["CUchardet", "CZip", "CZlib", "CExpat", "CFreeXL", "Model", "Codec", "Intake"],
            optimised),
        library("Ingest/Registry", ["CCurl", "Model", "Intake", "HTTPClient"]),

        // Runtime: runs the core exactly once, on Kafka or the embedded log, and on disk.
        library("Runtime/Worker", ["CMemory", "CThread", "Model", "Rules", "Engine", "Codec", "Intake"], optimised),
        library("Runtime/KafkaTransport", ["CLZ4", "CRDKafka", "CThread", "Model", "Worker"]),
        library("Runtime/LocalLog", ["Model", "Worker", "Disk", "SQLite"], optimised),
        library("Runtime/SnapshotStore", ["CZstd", "Model", "Worker", "Disk"]),

        // Serve: answers queries about customers, and delivers their events.
        library("Insight/Analysis", ["Model", "Rules", "Engine", "Codec"], optimised),
        library("Deliver/Feed", ["Model", "Codec", "Intake", "Worker"]),
        library(
            "Operations/Backup", ["Model", "Rules", "Engine", "Codec", "Intake", "Worker", "SnapshotStore", "Feed"]),
        library("Insight/History", ["SQLite", "Disk"]),
        library(
            "Insight/Reporting",
            ["Model", "Rules", "Engine", "Codec", "Intake", "Worker", "History", "Assets", "Analysis", "Feed"]),
        library(
            "Insight/Cockpit",
            [
                "CSodium", "Model", "Rules", "Engine", "Codec", "Intake", "Worker", "HTTPServer", "History", "Assets",
                "Analysis", "Reporting", "Disk",
            ],
            assets: ["openapi.json"]),
        library(
            "Deliver/Delivery",
            [
                "CCrypto", "CPostgres", "CSodium", "CZlib", "Model", "Rules", "Codec", "Intake", "Worker", "HTTPClient",
                "History", "Feed",
            ]),

        // Support: logs, metrics, HTTP, durable and embedded files. This layer knows nothing about customers.
        library("Support/Assets", ["CAssets"]),
        library("Support/Disk", []),
        library("Support/SQLite", ["CSQLite"]),
        library("Support/Telemetry", ["CSystemd", "Model"]),
        library("Support/HTTPServer", ["CMicroHTTPD", "CThread"]),
        library("Support/HTTPClient", ["CCurl", "Model"]),

        // App: the configuration, the commands and the executable.
        library("Config/Settings", ["CYAML", "Model", "Assets"], cold, assets: ["Formats", "Presets"]),
        library("CLI/Options", ["CGetopt", "Model"], cold),
        library("CLI/Demo", ["Model", "Worker"]),
        library("Support/TextIO", ["Model", "Disk"]),
        library(
            "Config/Config",
            [
                "Model", "Rules", "Engine", "Codec", "Intake", "Worker", "KafkaTransport", "LocalLog", "Registry",
                "HTTPServer",
                "HTTPClient", "Settings", "Analysis", "Delivery", "TextIO",
            ], cold),
        library(
            "Operations/Offline",
            [
                "Model", "Rules", "Engine", "Codec", "Intake", "Worker", "SnapshotStore", "Registry", "History",
                "Reporting", "Cockpit", "Settings", "Analysis", "TextIO", "Config",
            ]),
        library(
            "Services/Daemon",
            [
                "CMemory", "CThread", "Model", "Rules", "Engine", "Codec", "Intake", "Worker", "KafkaTransport",
                "LocalLog", "SnapshotStore", "Registry", "Telemetry", "HTTPServer", "HTTPClient", "History",
                "Reporting", "Cockpit", "Settings", "Analysis", "Delivery", "Feed", "TextIO", "Config", "Backup",
                "Disk",
            ]),
        library(
            "CLI/Commands",
            [
                "Model", "Rules", "Engine", "Codec", "Intake", "Import", "Worker", "KafkaTransport", "LocalLog",
                "SnapshotStore", "Telemetry", "HTTPServer", "HTTPClient", "History", "Reporting", "Cockpit", "Settings",
                "Options", "Demo", "Bench", "Analysis", "Delivery", "Feed", "TextIO", "Config", "Offline", "Daemon",
                "Backup", "Disk",
            ]),
        executable("CLI/rfmd", ["Commands"]),

        // Tools: the benchmarks, and the simulator, which is not shipped (docs/development/simulation.md).
        library(
            "Tools/Bench",
            [
                "CCurl", "CMemory", "CRDKafka", "Model", "Rules", "Engine", "Codec", "Worker", "KafkaTransport",
                "SnapshotStore", "HTTPServer", "HTTPClient", "Reporting", "Cockpit", "Analysis", "History", "Delivery",
                "Feed", "Intake",
            ]),
        library(
            "Tools/Simulator",
            ["CFiber", "Model", "Rules", "Engine", "Codec", "Intake", "Worker", "SnapshotStore", "Backup"], optimised),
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
        .target(
            name: "CSimdJSON", path: "Sources/C/CSimdJSON", cxxSettings: [.unsafeFlags(strictC)],
            linkerSettings: [.linkedLibrary("simdjson")]),

        .target(name: "TestSupport", dependencies: ["Model"], path: "Tests/TestSupport", swiftSettings: strict),
        // Builds a shop inside the test process. It is apart from TestSupport, because most tests need no engine.
        .target(
            name: "ShopSupport", dependencies: ["Model", "Rules", "Engine", "Codec"], path: "Tests/ShopSupport",
            swiftSettings: strict),
        // The contract that Kafka, the embedded log and the simulated ports must all fulfil. Ports are a worker's
        // interfaces to its topics and to disk.
        .target(
            name: "PortContract", dependencies: ["Model", "Worker"], path: "Tests/PortContract", swiftSettings: strict),
        // A slow and obviously correct reference implementation of the rules.
        .target(
            name: "SlowRules", dependencies: ["Model", "Rules", "TestSupport"], path: "Tests/SlowRules",
            swiftSettings: strict),
        // Fuzz targets and their invariants. `make fuzz` runs them under libFuzzer (docs/development/testing.md).
        .target(
            name: "Fuzzing",
            dependencies: [
                "Config", "Commands", "Model", "Rules", "Engine", "Codec", "Intake", "Import", "Worker",
                "SnapshotStore", "Settings", "Options", "Analysis", "Delivery", "HTTPClient", "Reporting", "Cockpit",
                "History", "KafkaTransport", "Backup", "SlowRules", "TestSupport",
            ], path: "Tests/Fuzzing", swiftSettings: strict),
        .target(name: "CFuzzer", path: "Tests/CFuzzer"),
        .executableTarget(
            name: "rfmd-fuzz", dependencies: ["CFuzzer", "Fuzzing"], path: "Tests/rfmd-fuzz", swiftSettings: strict),
        tests("FuzzingTests", ["Config", "Codec", "Fuzzing", "Intake", "Model", "Worker", "TestSupport"]),
        tests("AssetsTests", ["Assets", "TestSupport"]),
        tests("ModelTests", ["Model", "TestSupport"]),
        tests(
            "SnapshotStoreTests",
            ["SnapshotStore", "CZstd", "Model", "Rules", "Engine", "Codec", "Worker", "PortContract", "TestSupport"]),
        tests(
            "BackupTests",
            [
                "Backup", "Model", "Rules", "Engine", "Codec", "Intake", "Worker", "SnapshotStore", "Feed",
                "ShopSupport", "TestSupport",
            ]),
        tests("TelemetryTests", ["Telemetry", "Model"]),
        tests("HTTPServerTests", ["HTTPServer", "TestSupport"]),
        tests(
            "CockpitTests",
            [
                "Analysis", "Reporting", "Cockpit", "Codec", "Engine", "History", "HTTPServer", "Intake", "Model",
                "Rules", "ShopSupport", "TestSupport", "Worker", "Feed",
            ]),
        tests("SystemdTests", ["TestSupport"]),
        tests("DemoTests", ["Demo", "LocalLog", "Worker", "TestSupport"]),
        tests("LocalLogTests", ["LocalLog", "Disk", "Model", "SQLite", "Worker", "PortContract", "TestSupport"]),
        .systemLibrary(name: "CRDKafkaMock", path: "Tests/CRDKafkaMock"),
        tests("KafkaTransportTests", ["CRDKafka", "CRDKafkaMock", "KafkaTransport", "Worker", "TestSupport"]),
        tests("SchemaTests", ["Codec", "TestSupport"]),
        tests("RegistryTests", ["Registry", "Intake", "TestSupport"]),
        tests("RulesTests", ["Rules", "Model", "SlowRules", "TestSupport"]),
        tests("EngineTests", ["CMemory", "Engine", "Rules", "Model", "TestSupport"]),
        tests(
            "IntakeTests",
            [
                "Config", "Offline", "Commands", "Intake", "Settings", "Worker", "Engine", "Codec", "Model", "Import",
                "LocalLog", "Options", "TestSupport",
            ]),
        tests("ImportTests", ["Import", "Intake", "Codec", "Model", "TestSupport"]),
        tests("AnalysisTests", ["Analysis", "Codec", "Engine", "Rules", "Model", "ShopSupport", "TestSupport"]),
        tests("CodecTests", ["Codec", "Rules", "Model", "TestSupport"]),
        tests("WorkerTests", ["Bench", "Worker", "Intake", "Codec", "Rules", "Model", "TestSupport"]),
        tests(
            "SettingsTests",
            [
                "Config", "Commands", "Analysis", "CRDKafka", "Settings", "Codec", "Engine", "Rules", "Model",
                "Delivery", "TestSupport",
            ]),
        tests(
            "DaemonTests",
            [
                "TextIO", "Config", "Offline", "Daemon", "Commands", "Analysis", "Reporting", "Cockpit", "Codec",
                "HTTPServer", "KafkaTransport", "Model", "Options", "Rules", "Settings", "Telemetry", "Worker",
                "Delivery", "History", "Intake", "LocalLog", "TestSupport",
            ]),
        tests(
            "DeliveryTests",
            [
                "Config", "Daemon", "Commands", "Delivery", "History", "HTTPClient", "HTTPServer", "Intake", "Model",
                "Rules", "Settings", "Telemetry", "Worker", "Feed", "TestSupport",
            ]),
        tests("OptionsTests", ["Options", "TestSupport"]),
        tests("TidyTests", ["Config", "Settings", "Codec", "Rules", "Model", "TestSupport"]),
        tests("OracleTests", ["TestSupport"]),
        tests("ServeTests", ["TestSupport"]),
        tests(
            "SimulatorTests",
            [
                "Simulator", "rfmd-simulate", "Model", "Rules", "Engine", "Codec", "Worker", "SnapshotStore",
                "PortContract", "TestSupport",
            ]),
        tests(
            "BrokerTests",
            [
                "CRDKafka", "Model", "Rules", "Engine", "Codec", "Intake", "Worker", "KafkaTransport", "SnapshotStore",
                "Bench", "Config", "Settings", "Reporting", "Cockpit", "PortContract", "TestSupport", "LocalLog",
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
