// Reads an export back from its temporary file.
import History
import Model

extension ExportFile {
    package func forEachBlock(_ body: ([UInt8]) throws(TextFailure) -> Void) throws(TextFailure) {
        for index in 0... {
            let bytes: [UInt8]?
            do { bytes = try block(index) } catch { throw TextFailure(text: error.temporaryFileText) }
            guard let bytes else { return }
            try body(bytes)
        }
    }
}
