// Runs two writers that race to publish edits, and checks the shards against the winners. Every revision sets the
// cooldown of the warning `edited` to its serial number, so a rules version shows which revision it came from.
// The exceptions are a mistake, which changes all thresholds, and its undo.
import Codec
import Model
import Rules
import Worker

final class EditPublisher {
    private unowned let world: World
    private let random: SeededRandom
    private var writers: [SimulatedProcess] = []
    private var serial: Int64 = 0
    /// The serial number of each revision's first record, or nil if workers must leave it out or it sets none.
    private var winners: [Int64?] = []
    /// The revision of the mistake that is to be undone.
    private var mistake: Int?
    /// The number of revisions that must survive. A disaster may take those that came after the backup.
    private var savedCount: Int?

    /// Returns true for one seed in five. The random stream was chosen so that no older regression seed is among them.
    static func isEnabled(_ seed: UInt64) -> Bool { SeededRandom(seed, 1295).one(in: 5) }

    init(_ world: World) {
        (self.world, random) = (world, SeededRandom(world.options.seed, 80))
        for name in ["editor 1", "editor 2"] where world.options.hasEdits {
            let process = SimulatedProcess(world, name: name, instance: name, version: 0, rebuilds: false, skew: 0)
            writers.append(process)
            world.scheduler.start(name, process) { [unowned self] in while !process.isDead { publish(as: process) } }
        }
    }

    func stop() { for writer in writers { writer.kill() } }

    func noteBackup() { savedCount = savedCount ?? winners.count }

    func rules(_ number: Int) -> EditableRules? {
        let file = world.versions[number]
        guard world.options.hasEdits, let rules = try? file.ruleset() else { return nil }
        return EditableRules(file: (file, rules)) { edits in
            var edited = edits.reduce(into: file) { version, edit in
                guard case .set(let text) = edit.change else { return }
                if edit.object.kind == .pause { return version.playbooks.removeAll { $0.name == edit.object.name } }
                if edit.object.kind == .ladder { return version.makeMistake() }
                if !file.playbooks.isEmpty, let serial = Int64(text), serial % 3 != 0 {
                    version.playbooks.append(SimulatedPlaybooks.oneOff)
                }
                let rule = Int64(text).map { "orders_total > \($0 % 4)" } ?? text
                version.warnings.append(
                    .init(name: edit.object.name, severity: .low, rule: rule, cooldown: Int64(text) ?? 0))
            }
            // A pause releases the entries of a playbook with destinations. `moved` has none, and still counts them.
            for (index, playbook) in edited.playbooks.enumerated() where !edits.isEmpty {
                edited.playbooks[index].destinations = playbook.arms.map { _ in playbook.name == "moved" ? nil : "crm" }
            }
            return edited
        }
    }

    private func publish(as process: SimulatedProcess) {
        // The writers often wake at the same moment.
        world.scheduler.wait(random.int64(1...3) * 1_000 - world.scheduler.now % 1_000)
        serial += 1
        let (serial, isUsable, isDamaged) = (serial, !random.one(in: 4), random.one(in: 8))
        var edits = [Edit(object: .init(kind: .warning, name: "edited"), change: .set("\(serial)"))]
        edits.append(Edit(object: .init(kind: .pause, name: "cart"), change: random.pick([.set(""), .revert])))
        let lacksFit = !world.options.hasFits || !world.fitPublisher.published.isEmpty
        let bad = random.pick(["(", "orders(900d) > 1"] + (lacksFit ? ["recency > percentile(recency, 7)"] : []))
        if !isUsable || random.one(in: 3) {
            edits.append(Edit(object: .init(kind: .warning, name: "bad"), change: isUsable ? .revert : .set(bad)))
        }
        let (number, nonce) = (winners.count + 1, Digest(high: 0, low: UInt64(serial)))
        var revision = Revision(number: number, nonce: nonce, author: "", time: world.scheduler.now, edits: edits)
        let isAboutMistake = !isDamaged && (mistake != nil || serial % 3 == 0)
        if isAboutMistake {
            let change: Edit.Change = mistake == nil ? .set("") : .revert
            revision.edits = [Edit(object: .init(kind: .ladder, name: "mistake"), change: change)]
            revision.undoes = mistake
        }
        var (isFirst, hasWon) = (false, Bool?.none)
        func write(_ record: (key: [UInt8], value: [UInt8])) throws(TransportFailure) {
            try process.request("edit") { [self] in
                if process.isDead { return }
                if winners.count < number {
                    isFirst = true
                    winners.append(isUsable && !isDamaged && !isAboutMistake ? serial : nil)
                    if isAboutMistake { mistake = revision.undoes == nil ? number : nil }
                    world.statistics.edits += 1
                }
                world.trace.record(world.scheduler.now, "edit \(serial) is written as revision \(number)")
                world.publish((record.key, record.value + (isDamaged ? [0] : [])))
            }
            if random.one(in: 4) { throw .retriable("the response was lost") }
        }
        while hasWon == nil && !process.isDead {
            hasWon = try? FitCatalog().publish(
                revision, group: World.group, topic: World.outputs.versions, SimulatedReader(world, process),
                id: Digest(high: 0, low: random.next()), write: write)
            world.scheduler.wait(100)
        }
        if let hasWon, hasWon != (isFirst && !isDamaged) {
            world.report("the writer of edit \(serial) was misinformed")
        }
    }

    /// Returns the revision that a shard runs, which must be a usable winner and no older than `earliest`.
    @discardableResult
    func revision(of version: Version?, from earliest: Int) throws(Violation) -> Int {
        let serial = version?.warnings.first { $0.name == "edited" }?.cooldown
        guard let number = serial == nil ? 0 : winners.firstIndex(of: serial).map({ $0 + 1 }), number >= earliest else {
            throw Violation(
                "a shard runs edit \(serial ?? 0), which lost, is unusable or precedes revision \(earliest)")
        }
        return number
    }

    func checkFinal(_ version: Version?) throws(Violation) {
        try revision(of: version, from: 1 + (winners.prefix(savedCount ?? .max).lastIndex { $0 != nil } ?? -1))
    }
}

extension Version {
    /// Puts every buyer on the first rung, and ends the warnings of the file.
    fileprivate mutating func makeMistake() {
        for index in ladders.indices { ladders[index].rungs[0].rule? += " || orders_total > 0" }
        for index in warnings.indices where warnings[index].name != "edited" {
            warnings[index].rule = "(\(warnings[index].rule)) && orders_total > 900"
        }
    }
}
