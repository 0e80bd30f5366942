// Tests which command rfmd names for each loss in the table of docs/operate/recover.md, and how it spells that command.
import Daemon
import Folders
import Testing
import Worker

@testable import Repairs

@Suite struct RepairChoiceTests {
    private static let night: Int64 = 1_772_334_000_000
    private let whole = RepairChoice.Rehearsal.planned(time: night, losses: [], hasDoubts: false)
    private var choice = RepairChoice(
        commands: OperatorCommands(configPath: "usual.yaml"), bootstrap: "b:9092", group: "g", sessionSeconds: 46)

    /// Leaves out the usual configuration, which every command names.
    private func command(_ loss: Loss, _ rehearsal: RepairChoice.Rehearsal = .nothingToRestore) -> String {
        choice.repair(of: loss) { rehearsal }.command.replacing(" --config usual.yaml", with: "")
    }

    @Test(arguments: [Loss.shard, .source, .topic]) mutating func aCopyIsAlwaysRestored(loss: Loss) {
        (choice.hasBackup, choice.hasErasure) = (true, true)
        #expect(command(loss, whole) == "rfmd restore")
        #expect(command(loss, .planned(time: 0, losses: [], hasDoubts: true)) == "rfmd restore")
        #expect(command(loss, .planned(time: 0, losses: ["t: some"], hasDoubts: false)) == "rfmd restore --accept-loss")
        // A plan that cannot be made is no reason to give up the copy.
        #expect(command(loss, .failed("denied")) == "rfmd restore")
    }

    @Test func theCostSaysWhatThePlanLacks() {
        func cost(_ rehearsal: RepairChoice.Rehearsal) -> String { choice.repair(of: .topic) { rehearsal }.cost }
        #expect(cost(whole).hasPrefix("This restores the state of 2026-03-01T03:00:00.000Z, and loses no record"))
        #expect(cost(.planned(time: 0, losses: ["a", "b"], hasDoubts: false)).contains("and accepts this loss: a; b."))
        #expect(
            cost(.planned(time: 0, losses: [], hasDoubts: true)).contains(
                "and loses whatever only the lost topics held."))
        #expect(cost(.failed("denied")).contains("could not check what it lacks: denied."))
        #expect(cost(.nothingToRestore).contains("if you keep one elsewhere, run 'rfmd restore FILE'"))
    }

    @Test mutating func aLostShardWithoutAnIntactBackupIsRebuilt() {
        choice.hasSnapshots = true
        #expect(command(.shard, whole) == "rfmd run --rebuild")
        choice.hasBackup = true
        #expect(command(.shard) == "rfmd run --rebuild")
        #expect(command(.source) == "rfmd run --rebuild")
    }

    @Test mutating func aRecountIsTheLastResort() {
        #expect(command(.topic) == "rfmd recount --accept-loss")
        (choice.hasErasure, choice.emitsFromFirstStart) = (true, false)
        let repair = choice.repair(of: .shard) { .nothingToRestore }
        #expect(repair.command == "rfmd recount --accept-loss --config usual.yaml")
        #expect(repair.cost.hasPrefix("First set emit_from: first-start"))
        choice.hasSnapshots = true
        #expect(command(.shard) == "rfmd run --rebuild")
    }

    @Test mutating func aWholeStateIsNeverReplacedByAnOlderOne() {
        (choice.hasBackup, choice.hasSnapshots) = (true, true)
        #expect(command(.unreadRecords, whole) == "rfmd run --rebuild")
        #expect(
            command(.committedOffsets, whole)
                == "sleep 46 && kafka-consumer-groups.sh --bootstrap-server b:9092 --delete --group g")
        #expect(
            command(.partitioning, whole)
                == "rfmd backup move.rfmbackup && rfmd restore move.rfmbackup && rm move.rfmbackup")
        choice.hasBackupFolder = true
        #expect(command(.partitioning, whole) == "rfmd backup && rfmd restore")
    }

    @Test mutating func theCommandGetsTheSecretsOfTheService() {
        choice.commands.useService(units: ["rfmd"], hasCredentials: true, hasEnvironmentFile: true)
        #expect(
            command(.topic, whole).contains(
                " && systemd-run --quiet --pty --wait --collect --same-dir -p EnvironmentFile=/etc/default/rfmd "
                    + "env CREDENTIALS_DIRECTORY=/etc/rfmd/credentials rfmd restore; "))
    }

    @Test mutating func underServeTheCommandNamesItOrItsUnit() {
        (choice.bootstrap, choice.commands) = (nil, OperatorCommands(configPath: "/shop.yaml", isServe: true))
        #expect(command(.unreadRecords) == "rfmd serve --rebuild --config /shop.yaml")
        #expect(command(.committedOffsets, whole) == "rfmd restore --config /shop.yaml")
        #expect(choice.repair(of: .topic) { whole }.cost.hasPrefix("First stop 'rfmd serve'. This restores "))
        choice.commands.useService(units: ["rfmd-serve"], hasCredentials: false, hasEnvironmentFile: true)
        #expect(
            command(.topic, whole) == "systemctl reset-failed rfmd-serve; systemctl stop rfmd-serve && systemd-run "
                + "--quiet --pty --wait --collect --same-dir -p EnvironmentFile=/etc/default/rfmd-serve "
                + "rfmd restore --config /shop.yaml; systemctl start rfmd-serve")
        #expect(command(.unreadRecords).contains(" >> /etc/default/rfmd-serve; "))
        #expect(choice.repair(of: .topic) { whole }.cost.hasPrefix("This restores "))
    }

    @Test mutating func theCommandFitsTheInstallation() {
        choice.commands.configPath = "/srv/my shop.yaml"
        #expect(command(.unreadRecords) == "rfmd run --rebuild --config '/srv/my shop.yaml'")
        choice.commands = OperatorCommands(configPath: "usual.yaml", units: ["rfmd", "rfmd-deliver"])
        #expect(
            command(.topic, whole) == "systemctl reset-failed rfmd; systemctl stop rfmd rfmd-cockpit rfmd-deliver && "
                + "rfmd restore; systemctl start rfmd rfmd-deliver")
        #expect(command(.unreadRecords).hasPrefix(#"printf '\nRFMD_OPTS=--rebuild\n' >> /etc/default/rfmd; "#))
        #expect(command(.unreadRecords).hasSuffix("; sed -i '/^RFMD_OPTS=--rebuild$/d' /etc/default/rfmd"))
    }
}
