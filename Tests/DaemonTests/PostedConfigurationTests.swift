// Tests that the operator's real file, with its variables, secrets and format file, can still be previewed: through the
// commands, which resolve it themselves, and as the body of a request, which can refer to nothing.
import HTTPServer
import TestSupport
import Testing

@testable import Commands
@testable import Offline
@testable import Queries

@Suite struct PostedConfigurationTests {
    private let runs: BacktestRuns
    private let state: String

    /// Every key here depends on the machine, and none of them affects a preview.
    private static let deployment = """
        instance: ${SHOP}
        kafka: { bootstrap: "${SHOP}:9092", properties: { sasl.password: { credential: kafka-password } } }
        schema_registry: { url: "https://${SHOP}", username: rfmd, password: { file: /nonexistent } }
        http: { listen: "${HOST}:9469" }
        inputs: [{ topic: "${SHOP}.orders", format: ./shop.yaml }]
        workers: ${TWO}
        partitions: ${TWO}
        emit_from: ${START:-earliest}
        deliver: { folder: "/srv/${SHOP}/queues" }
        receive: { listen: "${HOST}:9472" }
        backup: { folder: "/srv/${SHOP}/backups" }
        snapshots: { folder: "/srv/${SHOP}/snapshots" }
        outputs: { topics: { tier: "${SHOP}.tier" } }
        cockpit:
          listen: "${HOST}:9470"
          names: ["${SHOP}"]
          socket: /run/${SHOP}/socket
          folder: /srv/${SHOP}/cockpit
          customer_link: "https://${SHOP}/{customer_id}"
          history: { days: "${TWO}" }
          lists: [{ name: all, folder: "/srv/${SHOP}/lists" }]
          report: { shop: "${SHOP}" }
        destinations:
          - { name: crm, kind: webhook, url: "https://${SHOP}", secrets: [{ credential: crm }], certificates: "/${SHOP}.pem" }
        playbooks:
          - name: back
            trigger: { ladder: tier, to: rest }
            to: crm
            with: { code: "${SHOP}" }
            arms: [{ name: a, with: { text: "${SHOP}" } }, { name: b }]

        """
    /// What remains of `deployment` without the machine.
    private static let playbook =
        "playbooks: [{ name: back, trigger: { ladder: tier, to: rest }, arms: [{ name: a }, { name: b }] }]\n"

    private static func ladder(_ orders: String) -> String {
        "ladders: [{ name: tier, rungs: [{ name: top, when: 'orders(90d) >= \(orders)' }, { name: rest }] }]\n"
    }

    init() throws {
        runs = try BacktestRuns()
        let events = try runs.write(SampleOrder.shop(customers: 60, days: 300).ndjson)
        state = try runs.state(events, runs.configuration(Self.ladder("1")))
    }

    private func post(_ text: String, to path: String) throws -> CockpitClient.Response {
        try CustomerQueryRunner(SavedState.read(state)).send(HTTPRequest(path, post: Array(text.utf8)))
    }

    #if SLOW_TESTS
    @Test(arguments: ["/v1/whatif", "/v1/fit", "/v1/backtest", "/v1/suggest"])
    func aWholeFileGivesTheResultOfItsRules(path: String) throws {
        let whole = try post(Self.deployment + Self.ladder("2"), to: path)
        #expect(whole.status == 200, "\(whole.text)")
        #expect(try whole.text == post(Self.playbook + Self.ladder("2"), to: path).text)
    }
    #endif

    /// A default must not apply either, because the operator's variable may have another value.
    @Test(arguments: ["${PATH}", "$PATH", "${PATH:-2}"])
    func aVariableInARuleIsRefusedWithAdvice(reference: String) throws {
        let response = try post(Self.ladder(reference), to: "/v1/whatif")
        let advice =
            "can read the environment variable 'PATH': write the value itself, or give the file to 'rfmd whatif'"
        #expect(response.status == 422 && response.text.contains(advice), "\(response.text)")
    }

    #if SLOW_TESTS
    @Test(arguments: [["whatif"], ["fit", "--output", "-", "--config"], ["backtest", "--config"]])
    func commandsResolveTheFileThemselves(command: [String]) throws {
        let format = "events: [{ type: click, fields: { customer_id: /buyer, occurred_at: /at } }]\n"
        _ = try runs.folder.write(format, to: "shop.yaml")
        func output(_ text: String) throws -> String {
            let variables = ["SHOP=shop", "HOST=127.0.0.1", "TWO=2"]
            let arguments = try [Repository.binary()] + command + [runs.write(text), "--state", state]
            let run = try Command.run("env", variables + arguments)
            try #require(run.status == 0, "\(run.errorText)")
            return run.outputText
        }
        #expect(try output(Self.deployment + Self.ladder("${TWO}")) == output(Self.playbook + Self.ladder("2")))
    }
    #endif
}
