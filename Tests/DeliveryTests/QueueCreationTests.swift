// Tests that several threads can create the same queue at once, as they do when a reload adds a destination.
import Delivery
import Foundation
import Synchronization
import TestSupport
import Testing

#if SLOW_TESTS
@Suite struct QueueCreationTests {
    @Test func everyThreadOpensAQueueThatAnotherIsCreating() throws {
        let folder = try TemporaryFolder()
        let failures = Mutex<[String]>([])
        for round in 0..<30 {
            let path = folder.url("\(round).db").path
            DispatchQueue.concurrentPerform(iterations: 4) { _ in
                do { _ = try DeliveryQueue(path) } catch { failures.withLock { $0.append("\(error)") } }
            }
        }
        #expect(failures.withLock { $0 } == [])
    }
}
#endif
