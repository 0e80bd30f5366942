// Tests that the import report accounts for every row and every amount, and that returns are deducted from the right
// orders.
import Testing

@testable import Import

@Suite("The report reconciles")
struct ReconciliationTests {
    private func read(_ texts: String...) throws -> Importer {
        try Importer.read(texts.enumerated().map { MemoryFile("\($0).csv", Array($1.utf8)) }, currency: "EUR")
    }

    @Test func everyReasonHasItsRowsAndItsSum() throws {
        let importer = try read(
            """
            Order,Date,Customer,Total,Refunded,Status
            1,2025-09-14,ann,100.00,10.00,paid
            2,2025-09-15,ann,50.00,,paid
            3,2025-09-16,bo,60.00,,pending
            4,2025-09-17,,40.00,,paid
            5,2025-09-18,ann,-20.00,,paid
            6,2025-09-19,cy,-15.00,,paid
            """)
        #expect(
            importer.reconciliationSection == """
                Reconciliation
                  rows     EUR
                     6  215.00  in the files
                        -10.00  less refunds found in a refund column, status or refund list
                     6  205.00  in all
                     2  150.00  imported as orders
                     1  -30.00  imported as refunds
                     1   60.00  left out, not paid yet: row 4
                     1   40.00  left out, no customer: row 5
                     1  -15.00  left out, refund of an order that is not in the files: row 7

                """)
    }

    @Test func itemsShippingAndDiscountsAreAccountedFor() throws {
        let importer = try read(
            """
            Order,Date,Customer,Item,Unit price,Quantity,Discount amount,Shipping,Status
            1,2025-09-14,ann,tea,10.00,2,1.50,4.00,paid
            1,2025-09-14,ann,cup,5.00,1,0.00,4.00,cancelled
            2,2025-09-15,ann,pot,30.00,1,0.00,0.00,cancelled
            2,2025-09-15,ann,tea,10.00,1,0.00,0.00,paid
            3,2025-09-16,,tea,10.00,3,0.00,0.00,paid
            3,2025-09-16,,cup,5.00,1,0.00,0.00,paid
            """)
        #expect(
            importer.reconciliation == [
                "rows EUR", "6 100.00 in the files", "4.00 plus shipping", "-1.50 less discounts", "6 102.50 in all",
                "2 32.50 imported as orders", "2 35.00 left out, cancelled, failed or lost: rows 3, 4",
                "2 35.00 left out, no customer: row 6 and 1 more",
            ])
    }

    @Test func repeatedTotalsAndOrdersAreAccountedFor() throws {
        let header = "Order,Date,Customer,Item,Order total\n"
        let importer = try read(
            header + "1,2025-09-14,ann,tea,25.00\n1,2025-09-14,ann,cup,25.00\n2,2025-09-15,bo,tea,9.00\n",
            header + "2,2025-09-15,bo,tea,9.00\n")
        #expect(
            importer.reconciliation.dropFirst() == [
                "4 68.00 in the files", "3 34.00 imported as orders",
                "25.00 left out, already included in the order total: 0.csv, row 2",
                "1 9.00 left out, also in another table: 1.csv, row 2",
            ])
    }

    @Test func currenciesAreNeverAddedUp() throws {
        let importer = try read(
            """
            Order,Date,Customer,Amount,Currency
            1,2025-09-14,ann,30.00,EUR
            1,2025-09-14,ann,700,JPY
            2,2025-09-15,ann,2000,JPY
            3,2025-09-16,ann,-40.00,EUR
            """)
        #expect(ImportResults.orders(importer.events) == ["ann 30.00 -30.00", "ann 2000"])
        #expect(
            importer.reconciliation == [
                "rows EUR JPY", "4 -10.00 2700 in the files", "2 30.00 2000 imported as orders",
                "-30.00 imported as refunds", "1 700 left out, not in the same currency as its order: row 3",
                "1 -10.00 left out, a refund that exceeds the amount purchased: row 5",
            ])
    }

    /// The first return names a product that was never sold. The second return matches an order that the first return
    /// has already refunded in full.
    @Test func unmatchedReturnIsDeductedFromEarlierOrders() throws {
        let importer = try read(
            """
            Invoice no,Date,Customer,Product,Unit price,Quantity
            1,2025-09-14,ann,basket,5.00,6
            2,2025-09-15,ann,basket,65.00,6
            C3,2025-09-16,ann,manual,390.00,-1
            4,2025-09-17,ann,basket,65.00,1
            C5,2025-09-18,ann,basket,5.00,-6
            """)
        #expect(ImportResults.orders(importer.events) == ["ann 30.00 -30.00", "ann 390.00 -390.00", "ann 65.00"])
    }

    @Test func aLargeReturnIsSpreadNewestFirstAndNeverOverLaterOrders() throws {
        let orders =
            "Order,Date,Customer,Total\n1,2025-09-14,ann,30.00\n2,2025-09-15,ann,20.00\n4,2025-09-17,ann,90.00\n"
        #expect(
            try ImportResults.orders(orders + "3,2025-09-16,ann,-45.00\n") == [
                "ann 30.00 -25.00", "ann 20.00 -20.00", "ann 90.00",
            ])
        let importer = try read(orders + "3,2025-09-16,ann,-58.00\n")
        #expect(ImportResults.orders(importer.events) == ["ann 30.00 -30.00", "ann 20.00 -20.00", "ann 90.00"])
        #expect(importer.reconciliation.last == "1 -8.00 left out, a refund that exceeds the amount purchased: row 5")
    }

    @Test func returnThatNamesItsOrderIsDeductedOnlyFromThatOrder() throws {
        let importer = try read(
            """
            Order,Date,Customer,Total,Original order
            11,2025-09-14,ann,30.00,
            12,2025-09-15,ann,20.00,
            13,2025-09-16,ann,-20.00,
            14,2025-09-17,ann,-20.00,12
            15,2025-09-18,ann,-5.00,3
            """)
        #expect(ImportResults.orders(importer.events) == ["ann 30.00 -20.00", "ann 20.00 -20.00"])
        #expect(importer.reconciliation.last == "1 -5.00 left out, refund of an order that is not in the files: row 6")
    }

    @Test func unaccountedAmountIsReported() throws {
        let importer = try read("Order,Date,Customer,Total\n1,2025-09-14,ann,30.00\n")
        importer.ledger.reconciliation.read.add(rows: 1, 500, in: 0)
        #expect(importer.reconciliation.last == "1 5.00 not accounted for: please report this bug")
    }
}
