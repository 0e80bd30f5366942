// Tests that the cockpit's stores forget an import that was taken back.
import Foundation
import History
import Model
import TestSupport
import Testing

@Suite struct UndoneImportTests {
    @Test func theLayoutAndTheOrdersOfTheFileAreForgotten() throws {
        let folder = try TemporaryFolder()
        let (store, copy) = (UploadStore(in: folder.url.path), UploadStore(file: folder.url("copy.db").path))
        let (right, wrong) = (Digest(high: 1, low: 1), Digest(high: 2, low: 2))
        for each in [store, copy] { try each.save([(id: "a", time: 5)], of: right) }
        try store.save([(id: "b", time: 5)], of: wrong)
        try store.rewind(to: copy)
        let found = try store.orders(of: wrong, in: 0...9)
        let (isNew, hasOrder) = (found.isNew, found.contains("b"))
        #expect(isNew && !hasOrder)
    }
}
