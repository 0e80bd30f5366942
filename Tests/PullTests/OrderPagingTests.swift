// Tests that paging by offset passes each order once, while the list changes.
import Testing

@testable import Pull

@Suite struct OrderPagingTests {
    /// Returns the ids that are passed on. `page` answers the request for an offset.
    private func readAll(_ page: (Int) -> (ids: [Int], total: Int)) throws -> [Int] {
        var (paging, passed) = (OrderPaging(), [Int]())
        for _ in 0..<200 where paging.list == .any {
            let (ids, total) = page(paging.offset)
            let orders = ids.map { PulledOrder(id: String($0), placedAt: nil, modifiedAt: nil, value: []) }
            let (newCount, next) = try paging.advance(over: OrderPage(slots: orders, size: 100, total: total))
            passed += ids.suffix(newCount)
            paging = OrderPaging(position: next?.position)
        }
        #expect(paging == OrderPaging(list: .trash))
        return passed
    }

    @Test(arguments: [0, 99, 100, 101, 199, 1_000], [0, 1, 99, 250])
    func anOrderThatStaysIsPassedOnce(count: Int, changes: Int) throws {
        // A change adds or removes an id. Even steps only meet the first orders, and odd ones also the gaps.
        for step in [2, 7, 14, 331] {
            var list = Set((0..<count).map { 2 * $0 + 1 })
            var (stayed, changed) = (list, 0)
            let passed = try readAll { offset in
                let page = (Array(list.sorted().dropFirst(offset).prefix(100)), list.count)
                for _ in 0..<changes where changed < 4 * changes {
                    let id = changed * step % 2_000 + 1
                    list.formSymmetricDifference([id])
                    stayed.remove(id)
                    changed += 1
                }
                return page
            }
            #expect(passed.filter(stayed.contains) == stayed.sorted())
        }
    }

    @Test(arguments: [10, 100], [1, 100, 101, 250])
    func aShortPageDoesNotEndTheList(limit: Int, unreadable: Int) throws {
        let passed = try readAll { ((1...250).dropFirst($0).prefix(limit).filter { $0 != unreadable }, 250) }
        #expect(passed == (1...250).filter { $0 != unreadable })
    }

    @Test(arguments: [Array(1...100), [2, 1]]) func aCachedOrUnsortedPageFails(ids: [Int]) {
        #expect(throws: PullFailure.ignoredPaging) { try readAll { _ in (ids, 500) } }
    }

    @Test(arguments: ["", "any 5", "all 5 9", "trash -1 9"]) func aDamagedPositionStartsAgain(position: String) {
        #expect(OrderPaging(position: position) == OrderPaging())
    }
}
