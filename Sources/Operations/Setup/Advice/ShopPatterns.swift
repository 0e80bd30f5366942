// Detects patterns in sample records, such as free orders or late payments, and builds the advice that `rfmd validate`
// prints about them. Only the shop can say what such a pattern means. Each pattern has a section in
// docs/orders/mapping.md.
import Codec
import Intake
import Model

package struct ShopPatterns {
    private static let addressPaths = [
        "/data/object/billing_details/email", "/data/object/receipt_email", "/data/object/payment/buyer_email_address",
        "/additionalData/shopperEmail", "/billing/email", "/customer_email", "/email", "/customer/email",
    ]
    private static let paymentTimePaths = [
        "/date_paid_gmt", "/paid_at", "/paid_on", "/date_paid", "/paid_date", "/payment_date", "/pay_time",
        "/payment_time", "/order/order_detail/pay_info/pay_time", "/msg/full_order_info/order_info/pay_time",
    ]
    private static let parentPaths = ["/parent_id", "/parent_order_id"]
    private static let deletionMarks = ["/deleted_at", "/deleted", "/is_deleted"]
    /// The paths and values that mark a row or an order as deleted.
    private static let deletions = [
        ("record/op", "d"), ("record/payload/op", "d"), ("/__deleted", "true"),
        ("header/X-WC-Webhook-Topic", "order.deleted"), ("header/X-Shopify-Topic", "orders/delete"),
    ]
    /// A payment counts as late after this many days. An ordinary bank transfer is faster than that.
    private static let lateDays: Int64 = 7

    /// True if the input already reads numeric timestamps as local times. If so, a suggested time field must be read
    /// the same way.
    var hasLocalNumericTimes = false
    /// True if the configuration declares contact attributes (personal data). If so, messages must not show email
    /// addresses.
    var hidesAddresses = false
    /// True if the input's mapping says which ids are anonymous.
    var marksAnonymousIDs = false
    /// What shows that a click's customer is a session or a browser that is not marked as anonymous.
    private(set) var browserEvidence: String?
    private var hasSkippedDeletion = false
    private var hasFreeOrder = false
    private var deletionMark: String?
    private var latePaymentPath: String?
    private var firstCustomerByAddress: [String: String] = [:]
    private var sharedAddress: (address: String, path: String)?
    private var orders: Set<String> = []
    /// Maps each parent order id to the path where it was found.
    private var parentPathByOrder: [String: String] = [:]

    mutating func examineSkipped(_ record: RecordMapper.Probe) {
        if record.hasOnlyID || ShopPatterns.deletions.contains(where: { record.text(at: $0.0) == $0.1 }) {
            hasSkippedDeletion = true
        }
    }

    /// Examines the event that `decoder` decoded last, and the part of the record that it came from.
    mutating func examineEvent(_ decoder: RecordDecoder, _ record: RecordMapper.Probe, isDirect: Bool) {
        let event = decoder.event.pointee
        if event.kind == .click && browserEvidence == nil && !marksAnonymousIDs && !record.isFlagSet(at: "/anonymous") {
            browserEvidence = BrowserIDs.evidence(in: record, customer: String(decoding: event.customer, as: UTF8.self))
        }
        guard event.kind == .purchase || event.kind == .order && !decoder.orderState.pointee.isVoided else { return }
        if event.amount == 0 { hasFreeOrder = true }
        if isDirect { deletionMark = deletionMark ?? ShopPatterns.deletionMarks.first { record.isFlagSet(at: $0) } }
        let late = event.occurredAt + ShopPatterns.lateDays * CivilTime.millisecondsPerDay
        for path in ShopPatterns.paymentTimePaths where latePaymentPath == nil {
            if let paidAt = record.time(at: path), paidAt > late { latePaymentPath = path }
        }
        let order = String(decoding: event.order, as: UTF8.self)
        orders.insert(order)
        for path in ShopPatterns.parentPaths {
            if let parent = record.text(at: path), parent != order { parentPathByOrder[parent] = path }
        }
        examineAddress(of: String(decoding: event.customer, as: UTF8.self), record)
    }

    private mutating func examineAddress(of customer: String, _ record: RecordMapper.Probe) {
        for path in ShopPatterns.addressPaths where sharedAddress == nil {
            // Ignore a customer whose id is the address itself. Such an id indicates a guest who may register later,
            // rather than a checkout that creates a new id for each purchase.
            guard let address = record.text(at: path)?.lowercased(), address != customer.lowercased(),
                !Array(address.utf8).withUnsafeBytes({ $0.isPlaceholderCustomer })
            else { continue }
            if let first = firstCustomerByAddress[address], first != customer { sharedAddress = (address, path) }
            firstCustomerByAddress[address] = firstCustomerByAddress[address] ?? customer
        }
    }

    package var advice: String {
        var text = ""
        func add(_ finding: String, _ line: String) { text += MappingAdvice.advice(finding, line) }
        if let browserEvidence {
            add(
                "The customer id of some clicks is that of a session or a browser, because \(browserEvidence). Each such id would become a customer for ever. Mark these clicks as 'anonymous', and set 'visitors', as shown in:",
                "docs/orders/mapping.md#anonymous-clicks")
        }
        if hasSkippedDeletion {
            add(
                "Some records delete an order. They are skipped, so the order is still counted. If you only delete orders that were created by mistake, follow the recipe in:",
                "docs/orders/mapping.md#deleted-orders")
        }
        if let deletionMark {
            add(
                "Some orders are counted even though \(deletionMark) marks them as deleted. To exclude them, add this line to the input (docs/orders/mapping.md#deleted-orders):",
                "deleted: \(deletionMark)")
        }
        if let path = parentPathByOrder.filter({ orders.contains($0.key) }).values.min() {
            add(
                "Some orders refer to a parent order in \(path), and both are counted. If they only repeat part of the parent, add this line to the input (docs/orders/mapping.md#sub-orders):",
                "events: [{ type: skip, when: { \(path): { not: [0, null] } } }]")
        }
        if hasFreeOrder {
            add(
                "Some orders have an amount of zero, and count as purchases. If they are replacements or samples, add this line to the input (docs/orders/mapping.md#free-orders):",
                "free_orders: skip")
        }
        if let path = latePaymentPath {
            let unit = path.hasSuffix("_gmt") ? "utc" : hasLocalNumericTimes ? "any, zone: input" : "any"
            add(
                "Some orders were paid more than \(ShopPatterns.lateDays) days after they were placed. To count them on the day of payment, add this line to the input's fields (docs/orders/mapping.md#late-payments):",
                "occurred_at: { at: \(path), unit: \(unit) }")
        }
        if let (address, path) = sharedAddress {
            add(
                "\(hidesAddresses ? "One address" : "The address \(address.prefix(64))") has several customer ids. If the checkout creates a new id for each purchase, add this line to the input's fields (docs/orders/mapping.md#several-ids-for-one-customer):",
                "customer_id: { at: \(path), case: lower }")
        }
        return text
    }
}
