// swift-tools-version: 6.2
// The targets of rfmd and who may import whom (docs/ARCHITECTURE.md draws the same graph).
import PackageDescription

let strict: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .treatAllWarnings(as: .error),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    // A hot path crosses targets: docs/development/decisions/0003-inlining-across-targets.md.
    .unsafeFlags(["-cross-module-optimization", "-enforce-exclusivity=unchecked"], .when(configuration: .release)),
]

/// What tests run many times over: optimized also for them, and still with every check of a debug build.
let busy: [SwiftSetting] = [.unsafeFlags(["-O", "-assert-config", "Debug"], .when(configuration: .debug))]

func library(
    _ name: String, _ dependencies: [Target.Dependency], _ more: [SwiftSetting] = [], resources: [Resource]? = nil
) -> Target {
    .target(name: name, dependencies: dependencies, resources: resources, swiftSettings: strict + more)
}

func tests(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .testTarget(
        name: name, dependencies: dependencies, exclude: fixtures[name] ?? [], swiftSettings: strict)
}

// Folders of test data, read by path and not compiled.
let fixtures: [String: [String]] = [
    "BrokerTests": ["Preload", "Support/openapi.py"], "DaemonTests": ["Preload"], "EngineTests": ["Scripts"],
    "IntakeTests": ["Topics"],
    "ImportTests": ["Histories", "Workbooks"],
    "RegistryTests": ["registry.py"], "SchemaTests": ["validate.py"],
    "SettingsTests": ["Fixtures"], "SnapshotStoreTests": ["Left"],
]

let package = Package(
    name: "rfmd",
    targets: [
        .systemLibrary(name: "CRDKafka", pkgConfig: "rdkafka", providers: [.apt(["librdkafka-dev"])]),
        .systemLibrary(name: "CCurl", pkgConfig: "libcurl", providers: [.apt(["libcurl4-openssl-dev"])]),
        .systemLibrary(
            name: "CMicroHTTPD", pkgConfig: "libmicrohttpd", providers: [.apt(["libmicrohttpd-dev"])]),
        .systemLibrary(name: "CYAML", pkgConfig: "yaml-0.1", providers: [.apt(["libyaml-dev"])]),
        .systemLibrary(name: "CXXHash", pkgConfig: "libxxhash", providers: [.apt(["libxxhash-dev"])]),
        .systemLibrary(name: "CZstd", pkgConfig: "libzstd", providers: [.apt(["libzstd-dev"])]),
        .systemLibrary(name: "CSystemd", pkgConfig: "libsystemd", providers: [.apt(["libsystemd-dev"])]),
        .systemLibrary(name: "CZip", pkgConfig: "libzip", providers: [.apt(["libzip-dev"])]),
        .systemLibrary(name: "CExpat", pkgConfig: "expat", providers: [.apt(["libexpat1-dev"])]),
        .systemLibrary(name: "CUchardet", pkgConfig: "uchardet", providers: [.apt(["libuchardet-dev"])]),
        .systemLibrary(name: "CSQLite", pkgConfig: "sqlite3", providers: [.apt(["libsqlite3-dev"])]),
        .systemLibrary(name: "CSodium", pkgConfig: "libsodium", providers: [.apt(["libsodium-dev"])]),
        .systemLibrary(name: "CGetopt"),
        .systemLibrary(name: "CMemory"),
        .systemLibrary(name: "CThread"),
        .target(name: "CFiber", cSettings: [.unsafeFlags(["-O2", "-Wall", "-Wextra", "-Werror"])]),
        .target(
            name: "CSimdJSON",
            cxxSettings: [.unsafeFlags(["-O2", "-Wall", "-Wextra", "-Werror"])],
            linkerSettings: [.linkedLibrary("simdjson")]),

        library("Model", ["CXXHash"], busy),
        library("Rules", ["Model"], busy),
        library("Engine", ["Model", "Rules", "CXXHash", "CMemory"], busy),
        library("Codec", ["Model", "Rules", "CSimdJSON"], busy),
        library("Intake", ["Model", "Codec", "CSimdJSON"], busy),
        library("Import", ["CUchardet", "CZip", "CExpat", "Model", "Codec", "Intake"], busy),
        library("Worker", ["CMemory", "CThread", "Model", "Rules", "Engine", "Codec", "Intake"]),
        library("KafkaTransport", ["CRDKafka", "Model", "Worker"]),
        library("SnapshotStore", ["CZstd", "Model", "Worker"]),
        library("HTTPClient", ["CCurl", "Model"]),
        library("Registry", ["CCurl", "Model", "Intake", "HTTPClient"]),
        library("Telemetry", ["CSystemd", "Model"]),
        library("HTTPServer", ["CMicroHTTPD"]),
        library("History", ["CSQLite"]),
        library(
            "Cockpit", ["CSodium", "Model", "Rules", "Engine", "Codec", "Intake", "Worker", "HTTPServer", "History"],
            resources: [.embedInCode("Page"), .embedInCode("openapi.json")]),
        library("Settings", ["CYAML", "Model"], resources: [.embedInCode("Formats")]),
        library("Options", ["CGetopt", "Model"]),
        library("Demo", ["CRDKafka", "Model"]),
        library(
            "Bench",
            [
                "CMemory", "CRDKafka", "Model", "Rules", "Engine", "Codec", "Worker", "KafkaTransport", "SnapshotStore",
                "HTTPServer", "HTTPClient", "Cockpit",
            ]),
        library(
            "Daemon",
            [
                "CMemory", "Model", "Rules", "Engine", "Codec", "Intake", "Import", "Worker", "KafkaTransport",
                "SnapshotStore", "Registry", "Telemetry", "HTTPServer", "HTTPClient", "History", "Cockpit", "Settings",
                "Options", "Demo", "Bench",
            ]),
        .executableTarget(name: "rfmd", dependencies: ["Daemon"], swiftSettings: strict),

        // Not shipped: the whole daemon but its ports' real sides, under faults (docs/development/simulation.md).
        library("Simulator", ["CFiber", "Model", "Rules", "Engine", "Codec", "Intake", "Worker", "SnapshotStore"]),
        .executableTarget(name: "rfmd-simulate", dependencies: ["Simulator"], swiftSettings: strict),

        .target(name: "TestSupport", dependencies: ["Model"], path: "Tests/TestSupport", swiftSettings: strict),
        // What the real ports and the simulated ones promise alike.
        .target(
            name: "PortContract", dependencies: ["Model", "Worker"], path: "Tests/PortContract", swiftSettings: strict),
        // Rules and customers computed the slow, obvious way.
        .target(
            name: "SlowRules", dependencies: ["Model", "Rules", "TestSupport"], path: "Tests/SlowRules",
            swiftSettings: strict),
        // What holds for bytes of any kind, and what makes them up; `make fuzz` lets libFuzzer do that (docs/development/testing.md).
        .target(
            name: "Fuzzing",
            dependencies: [
                "Model", "Rules", "Engine", "Codec", "Intake", "Import", "Worker", "SnapshotStore", "Settings",
                "Options", "Daemon", "SlowRules", "TestSupport",
            ], path: "Tests/Fuzzing", swiftSettings: strict),
        .target(name: "CFuzzer", path: "Tests/CFuzzer"),
        .executableTarget(
            name: "rfmd-fuzz", dependencies: ["CFuzzer", "Fuzzing"], path: "Tests/rfmd-fuzz", swiftSettings: strict),
        tests("FuzzingTests", ["Fuzzing", "TestSupport"]),
        tests("ModelTests", ["Model", "TestSupport"]),
        tests(
            "SnapshotStoreTests",
            ["SnapshotStore", "CZstd", "Model", "Rules", "Engine", "Codec", "Worker", "PortContract", "TestSupport"]),
        tests("TelemetryTests", ["Telemetry"]),
        tests("HTTPServerTests", ["HTTPServer", "TestSupport"]),
        tests("CockpitTests", ["Cockpit", "Codec", "Engine", "History", "Model", "Rules", "TestSupport"]),
        tests("SystemdTests", ["TestSupport"]),
        tests("DemoTests", ["CRDKafka", "Demo", "TestSupport"]),
        tests("KafkaTransportTests", ["CRDKafka", "KafkaTransport", "Worker", "TestSupport"]),
        tests("SchemaTests", ["Codec", "TestSupport"]),
        tests("RegistryTests", ["Registry", "Intake", "TestSupport"]),
        tests("RulesTests", ["Rules", "Model", "SlowRules", "TestSupport"]),
        tests("EngineTests", ["CMemory", "Engine", "Rules", "Model", "TestSupport"]),
        tests("IntakeTests", ["Daemon", "Intake", "Settings", "Worker", "Engine", "Codec", "Model", "TestSupport"]),
        tests("ImportTests", ["Import", "Codec", "Model", "TestSupport"]),
        tests("CodecTests", ["Codec", "Rules", "Model", "TestSupport"]),
        tests("WorkerTests", ["Bench", "Worker", "Codec", "Rules", "Model", "TestSupport"]),
        tests("SettingsTests", ["CRDKafka", "Settings", "Daemon", "Codec", "Rules", "Model", "TestSupport"]),
        tests(
            "DaemonTests", ["Codec", "Daemon", "KafkaTransport", "Model", "Telemetry", "Worker", "TestSupport"]),
        tests("OptionsTests", ["Options", "TestSupport"]),
        tests("TidyTests", ["Daemon", "Settings", "Codec", "Rules", "Model", "TestSupport"]),
        tests("OracleTests", ["TestSupport"]),
        tests(
            "SimulatorTests",
            ["Simulator", "rfmd-simulate", "Model", "Worker", "SnapshotStore", "PortContract", "TestSupport"]),
        tests(
            "BrokerTests",
            [
                "CRDKafka", "Model", "Rules", "Engine", "Codec", "Intake", "Worker", "KafkaTransport", "SnapshotStore",
                "PortContract", "TestSupport",
            ]),
    ],
    cxxLanguageStandard: .cxx17
)
