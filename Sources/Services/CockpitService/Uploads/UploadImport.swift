// Runs `rfmd import --json` on an upload's files in a child process, so that no file can harm the services.
import Cockpit
import Codec
import Hosting
import Intake
import Model
import Processes
import Settings

final class UploadImport: Sendable {
    /// The import's last line, and what the server needs of it.
    struct Result: Sendable {
        let json: [UInt8]
        /// The importer's reason for refusing the files, or nil if it has read them.
        let refusal: String?
        let hasQuestions: Bool
        let layout: String?
        let hasKnownLayout: Bool
        let answersToRemember: [String]
        let orders: Int
        let counts: (new: Int64, changed: Int64, known: Int64)
        let doubtsAmount: Bool
        /// How many people the files list, if they are lists of opt-outs.
        let optOuts: Int?

        fileprivate init(_ json: [UInt8], _ root: Node) {
            func count(_ kind: StaticString) -> Int64 {
                Int64(root.member("comparison")?.member(kind)?.member("orders")?.integer ?? 0)
            }
            self.json = json
            refusal = root.string("type") == "refusal" ? root.string("message") ?? "" : nil
            hasQuestions = root.member("questions")?.element(0) != nil
            layout = root.string("layout")
            hasKnownLayout = root.member("known_layout")?.asText == "true"
            answersToRemember = root.member("remember")?.children.compactMap(\.text) ?? []
            orders = root.member("orders")?.integer ?? 0
            counts = (count("new"), count("changed"), count("known"))
            optOuts = root.member("opt_outs")?.member("people")?.integer
            doubtsAmount = root.member("reading")?.member("doubts_amount")?.asText == "true"
        }
    }

    private let child: ChildProcess
    /// The folder's path as it appears in the import's JSON. The page shows only the files' names.
    private let pathPrefix: [UInt8]

    /// A report grows with a file's columns and cells, so a file could otherwise fill this process's memory.
    private static let maxLineBytes = 8 << 20

    /// In the state `sending`, this sends the orders. Otherwise it only compares them with the shop's.
    init(_ upload: Upload, in folder: UploadFolder, configPath: String, _ files: ConfigurationFiles) throws(TextFailure)
    {
        let asking: [String] = upload.asksAboutConflicts ? ["--earlier=ask"] : []
        let options =
            ["--config=\(configPath)", "--json", "--compare", "--announce", "--max-unpacked=\(folder.unpackLimit)"]
            + ["--detect-opt-outs"] + (upload.state == .sending ? ["--send", "--fit"] : asking)
            + upload.answers.map { "--answer=\($0)" }
        let limits = ChildProcess.Limits(memoryBytes: MemoryLimit.bytes() / 2, seconds: Limits.uploadImportSeconds)
        child = try ChildProcess(
            ["import"] + options + ["--"] + upload.files.map { "\(folder.path)/\($0.name)" }, input: files.encoded,
            limits: limits)
        let quoted = ByteBuffer(capacity: 256)
        quoted.appendJSON("\(folder.path)/")
        pathPrefix = Array(quoted.array.dropFirst().dropLast())
    }

    func terminate() { child.terminate() }

    /// Throws the end of what else the import has printed if it ends without a result.
    func waitForResult(onProgress: ([UInt8]) -> Void) throws(TextFailure) -> Result {
        var (line, result, lastMessage) = ([UInt8](), Result?.none, "")
        let document = Document()
        func endLine() {
            let json = line.replacing(pathPrefix, with: [])
            line = []
            json.withUnsafeBytes { bytes in
                guard let root = document.read(bytes), let type = root.string("type") else {
                    if !json.isEmpty { lastMessage = String(decoding: json.suffix(1_000), as: UTF8.self) }
                    return
                }
                if type == "progress" { onProgress(json) } else { result = Result(json, root) }
            }
        }
        let ending = child.waitForExit(patience: Limits.uploadImportSeconds) { block in
            for byte in block {
                if byte == 0x0A {
                    endLine()
                } else if line.count < Self.maxLineBytes {
                    line.append(byte)
                }
            }
        }
        if let result, ending.hasSucceeded || result.refusal != nil { return result }
        throw TextFailure(
            text: [lastMessage, ending.cause].compactMap(\.self).filter { !$0.isEmpty }.joined(separator: "; "))
    }
}
