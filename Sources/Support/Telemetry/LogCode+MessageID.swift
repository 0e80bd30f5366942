// The MESSAGE_ID of each log message in the systemd journal. Operators filter on it, so it must not change.
import Model

extension LogCode {
    /// Returns the MESSAGE_ID for an entry with this code. It is the digest of the code, except for the messages that
    /// were released before codes existed, whose id is the digest of their released text.
    func messageID(text: String) -> String {
        if let id = LogCode.releasedIDs[self] { return id }
        let source = LogCode.identifiedByText.contains(self) ? text : rawValue
        return Digest(of: Array(source.utf8)).description
    }

    /// The released messages whose text contains names or numbers. They have no single id that could be frozen, so
    /// rewording one of them changes its ids. Do not add to this set.
    private static let identifiedByText: Set<LogCode> = [
        .topicSingleReplica,
        .topicMinInsyncReplicas,
        .topicUncleanElection,
        .deadLetterTopicTooSmall,
    ]

    /// The digests of the released texts. This table is frozen: do not change it, and do not add new codes to it.
    private static let releasedIDs: [LogCode: String] = [
        .starting: "06ad0c86e23f1d11948c12126913fc7d",
        .httpListening: "36ab884917446f9df64e2c272674aef0",
        .ready: "ecb187492321c57369b1dcb0abf24fc5",
        .stoppingBeforeStart: "cb0feed6f0c4fa1f9a838abc183816da",
        .stopping: "c89f16041c63ab31ff1098b6bbcdc248",
        .stopForced: "7403f6e43ec4c308b8c0789da7882ee4",
        .stopped: "ece84ccb967ab2d255addbab6613fd3e",
        .stoppedUncommitted: "c059e93f2013f12c214762c7053b5382",
        .workerFailed: "be1e87409bfdb6bc691a9c270c52c020",
        .fatalError: "5783325f44ff5dc1cdaed2e1e03f193e",
        .configReloaded: "18b61ce090311afe51d977176f86d252",
        .configRejected: "70c977fe61f8136f5316040cd1334c9d",
        .transactionTimeoutShort: "8549f175f9455b7f55d2f61bf741aefe",
        .transactionTimeoutLong: "9f4025493dc31da639da77de129b8bee",
        .statisticsIgnored: "3cadec9c8bb3f1d172c4fe56dc5a4952",
        .registryPasswordUnencrypted: "f21c2514eb92f4596e5fbb528d1b4e47",
        .noRules: "25d808b722db27466ff67d6e3ff0dff5",
        .stateBounded: "9666019f3ea501ce8f788bb2430363b3",
        .stateUnbounded: "f948248e497d2ef5a24c427af6dde5e1",
        .stateLimitExceedsMemory: "827374423624c6bc544c1e75deb31625",
        .stateLimitReached: "482eebfe77b622038d96d382e6a50ad5",
        .librdkafka: "cfaf9aa8f18a082dcfc802b70de847ce",
        .brokersUnreachable: "d3abb932e60bf28544fb1f366e373cf6",
        .brokersReachable: "32e943d3b7599e105d6cc333301e675d",
        .brokersReconnected: "0f9bc9ca0093166458e8a26e6ea281ca",
        .shardsAssigned: "f41bc01aa67e21f02e4ab5e58bc2cdd7",
        .shardsRevoked: "cf56022218f7ba09572bb72316779e4a",
        .groupInputsDiffer: "bcf2bd614f98b498f55f8e6102c909e0",
        .groupWaiting: "0b606102d112a36d150ea48db51c0244",
        .workerRestarting: "5435601c2345a9500af8ff01999f5f9a",
        .hangingTransaction: "ee89fd59a210a54a0708fd4b56838941",
        .shardRecovered: "78ba636c2a2f3c3855728751480cc9d0",
        .shardCaughtUp: "6b952ce87fb0438aa0236b9a4433e5d3",
        .shardRebuilt: "17eb1fdea9d16f744fda8730ece80666",
        .snapshotUnusable: "b5a6511c0f857e5447e044379f800525",
        .snapshotWriteFailed: "1b65a98d1377a4d7546bebfc1e644115",
        .snapshotWritten: "32ce3f45cd6475db39c831f00ac5c939",
        .journalTrimFailed: "7934a0e35b1182efc0669975230e2ba8",
        .rulesVersionActivated: "de62a7e9399d7256652a158fee13a317",
        .recordsRejected: "2652168b3b9179591eaa8080bfea472a",
        .recordKindsSkipped: "e6b395658611665d5ecc00a4ff0e1d7d",
        .inputNeedsIntake: "1898e2e9c31d84295b8eca1e0ac65b59",
        .deadLettersTruncated: "4fba3be004d1633b81957ffeb6390fb7",
        .clockJumped: "d657abe4181d681f643798e28b2eecdf",
        .recordsAheadOfClock: "dc9edfec2daf1d149f8063fd4db67b37",
        .inputsUnavailable: "4ec8aa01caf28bb747412daf55b1d9c8",
        .inputsAvailable: "2c31e1bb31dda1de1a5d2c0fb7937a60",
        .intakeStarted: "e6be54294ef788b4afddcf2d4c46b900",
        .intakeInputTakenOver: "20ead21b427de36069ae9db945a0ad92",
        .intakeNoEvents: "76b53d8200ade88d76ad7880061dd500",
        .intakeBlocked: "fb4e715f14a535b9c265877bacf25e45",
        .intakeRecordsLost: "cb9a920e049d121776aaccee664b3efd",
        .cockpitStarting: "75fd88574c1c992be1190da9fd73a91a",
        .cockpitListening: "796d40bafab8e0ba0b220f1e41ebcdbc",
        .cockpitLocalOnly: "7a0c7cc8dd7f97ab58b04f21726b96da",
        .cockpitNoUsers: "717a582bd25a6ea458e1449e842b17d5",
        .cockpitListenFailed: "febac1ac551af50c45d546d610e03d5b",
        .cockpitFatalError: "febac1ac551af50c45d546d610e03d5b",
        .cockpitReloadUnsupported: "7fceeece319ca1e8c6cd3cd130b09b45",
        .cockpitFolderUnwritable: "5d7abf3f75aa3ac6a3caf11a2df1a2d4",
        .historyStalled: "c24a5f9d7f8960c96883de42fb86ab2c",
        .customersExported: "f56dddc871cbfe66383323b8a9ea8ada",
        .followerStarted: "9340ee9b89a2240f9082e2010fc1ec07",
        .followerShardUnavailable: "6c2aa093e2bb346cb95d5942faee635d",
        .followerReplayMismatch: "7813a0092e91769437f87109ffdf1647",
        .followerSnapshotUnusable: "b5a6511c0f857e5447e044379f800525",
        .followerBrokersUnreachable: "2f80b8962e0976a62147bb9890bc3f6b",
        .followerBrokersReconnected: "d98ce3d6de2828ed1d64e9bee71d2a6b",
    ]
}
