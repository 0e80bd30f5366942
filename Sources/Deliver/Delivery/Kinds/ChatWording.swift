// The phrases of a chat digest (a message that summarises events) in English and Chinese. They use the same terms as
// rfmd's dashboard, the cockpit.
import Assets
import Intake
import Model
import Webhooks

struct ChatWording {
    let destination: Destination

    func pick(_ english: String, _ chinese: String) -> String { destination.language == .zh ? chinese : english }

    func title(isTest: Bool) -> String {
        let title = isTest ? pick("rfmd: TEST message", "rfmd：测试消息") : pick("rfmd: customer digest", "rfmd：客户动态")
        guard let keyword = destination.keyword, !keyword.isEmpty, !title.contains(keyword) else { return title }
        return "\(title) · \(keyword)"
    }

    var testNotice: String {
        pick(
            "This is a test message from rfmd deliver test. It does not reflect any real customer changes.",
            "这是 rfmd deliver test 发出的测试，没有客户发生变动。")
    }
    var shortened: String { pick("… (shortened to fit)", "…（内容过长，其余从略）") }
    var linkLabel: String { pick("Open the cockpit", "打开驾驶舱") }
    func linkLine(_ link: String) -> String { linkLabel + colon + link }
    func counted(_ text: String, _ count: Int) -> String { text + colon + grouped(String(count)) }
    func otherAlerts(_ count: Int) -> String { counted(pick("Other alerts", "其他提醒"), count) }

    func attentionHeading(listed: Int, of total: Int) -> String {
        let (heading, all) = (pick("Customers who need attention", "需要跟进的客户"), grouped(String(total)))
        return listed == total
            ? heading : heading + pick(" (top \(listed) of \(all) by spend)", "（共 \(all) 位，消费最高的 \(listed) 位）")
    }

    func alert(_ event: OutputEvent) -> String {
        let name = event.stringField("alert") ?? ""
        let tier = rung(event.stringField("rung"), of: event.stringField("ladder") ?? "")
        // A region is a value from the customers' records, so it is escaped like an id.
        let region = event.stringField("region")?.chatID ?? ""
        let input =
            event.stringField("input").map { pick($0.chatLabel, "“\($0.chatLabel)”") } ?? pick("the shop", "店铺")
        let about = event.stringField("about").map { $0.chatLabel + colon } ?? ""
        let problem = event.stringField("problem").map { about + sentence(onProblem: $0) } ?? ""
        if event.kind == .alertResolved {
            let subject =
                switch name {
                case "left_best": pick("unusually many customers leaving \(tier)", "离开“\(tier)”的客户偏多")
                case "churn": pick("an unusually high churn rate", "流失率偏高")
                case "rejected": pick("unusually many rejected records", "没有计入的记录偏多")
                case "refit_held_back": pick("a model update that was held back", "模型更新暂缓生效")
                case "clicks_without_orders": pick("more clicks but fewer orders in \(tier)", "“\(tier)”客户点击增多但下单减少")
                case "region_orders_fell": pick("unusually few orders from \(region)", "“\(region)”的订单偏少")
                case "orders_stopped": pick("no orders from \(input)", "没有收到\(input)的订单")
                case "orders_unreadable": pick("unreadable orders from \(input)", "\(input)的订单无法读取")
                case "clicks_stopped": pick("no clicks from \(input)", "没有收到\(input)的点击")
                case "problem": problem
                default: name.chatLabel
                }
            return pick("Resolved: ", "已解除：") + subject
        }
        func formatted(_ value: Double) -> String {
            event.stringField("unit") == "share" ? percent(value) : grouped(String(whole(value)))
        }
        let (value, day) = (formatted(event.numberField("value") ?? 0), event.stringField("since")?.chatLabel)
        let (since, isOne) = (day.map { pick(" since \($0)", "\($0) 以来") } ?? "", value == "1")
        let orders = pick("\(value) order\(isOne ? "" : "s") in 14 days", "14 天内 \(value) 单")
        let text =
            switch name {
            case "left_best":
                pick("\(value) customer\(isOne ? "" : "s") left \(tier)\(since)", "\(since)有 \(value) 位客户离开“\(tier)”")
            case "churn": pick("Churn rate rose to \(value)\(since)", "\(since)流失率升到 \(value)")
            case "rejected":
                pick(
                    "\(value) \(isOne ? "record was" : "records were") rejected in 24 hours",
                    "24 小时内有 \(value) 条记录没有计入")
            case "refit_held_back":
                pick(
                    "A model update would move \(value) of customers, so it is held back", "模型更新会使 \(value) 的客户变动，已暂缓生效"
                )
            case "clicks_without_orders":
                pick(
                    "Customers in \(tier) are clicking more but ordering less: \(orders)",
                    "“\(tier)”客户点击增多但下单减少：\(orders)")
            case "region_orders_fell": pick("Orders from \(region) fell: \(orders)", "“\(region)”的订单下降：\(orders)")
            case "orders_stopped": pick("No orders from \(input) for \(value) hours", "已有 \(value) 小时没有收到\(input)的订单")
            case "orders_unreadable": pick("The latest orders from \(input) cannot be read", "\(input)最近的订单无法读取")
            case "clicks_stopped": pick("No clicks from \(input) for \(value) hours", "已有 \(value) 小时没有收到\(input)的点击")
            case "problem":
                pick(
                    "rfmd needs attention: \(problem) Operations in the cockpit says what to do.",
                    "rfmd 需要处理：\(problem)处理方法见驾驶舱的“运行”页。")
            default: name.chatLabel + colon + value
            }
        guard let usual = event.numberField("usual") else { return text }
        if usual == 0 { return text + pick(" (usually none)", "（平时没有）") }
        return text + pick(" (usually about \(formatted(usual)))", "（平时约 \(formatted(usual))）")
    }

    func change(_ change: ChatDigest.Change) -> String {
        let (from, to) = (rung(change.from, of: change.name), rung(change.to, of: change.name))
        // `tier` is the default ladder (segmentation), so only the other ladders are named.
        let name = change.name == "lifecycle" ? pick("Lifecycle", "生命周期") : change.name.chatLabel
        let ladder = change.name == "tier" ? "" : pick(" (\(name))", "（\(name)）")
        return switch change.kind {
        case .move: "\(from) → \(to)\(ladder)"
        case .newCustomer: pick("First placed in “\(to)”", "首次评为“\(to)”") + ladder
        case .raised: pick("Warning “\(warning(change.name))” raised", "触发预警“\(warning(change.name))”")
        case .resolved: pick("Warning “\(warning(change.name))” resolved", "预警解除“\(warning(change.name))”")
        case .pending: pick("Pending downgrade \(from) → \(to)", "\(from)将降为\(to)") + ladder
        case .withdrawn: pick("Downgrade from \(from) withdrawn", "\(from)不再降级") + ladder
        case .tagEntered: pick("Tag “\(change.name.chatLabel)” added", "获得标签“\(change.name.chatLabel)”")
        case .tagLeft: pick("Tag “\(change.name.chatLabel)” removed", "失去标签“\(change.name.chatLabel)”")
        }
    }

    /// Describes a customer, listing at most `limit` of their changes.
    func customer(_ customer: ChatDigest.Customer, name: Secret?, _ changes: [ChatDigest.Change], limit: Int) -> String
    {
        let changeTexts = changes.prefix(limit).map(change) + (changes.count > limit ? ["…"] : [])
        var parts = [changeTexts.joined(separator: pick(", ", "，"))]
        if let (amount, days) = customer.spend {
            let money = "\(grouped(amount.chatLabel)) \(destination.currency)"
            parts.append(pick("\(money) in \(days) day\(days == 1 ? "" : "s")", "近 \(days) 天消费 \(money)"))
        }
        if let risk = customer.risk { parts.append(pick("risk ", "流失风险 ") + "\(whole(Double(risk) * 100))%") }
        return subject(String(decoding: customer.id, as: UTF8.self), name: name) + colon
            + parts.joined(separator: " · ")
    }

    /// Returns the customer's name followed by their id, or just the id if there is no name.
    func subject(_ customer: String, name: Secret?) -> String {
        let id = customer.chatID
        return name.map { $0.revealed().chatID + pick(" (\(id))", "（\(id)）") } ?? id
    }

    var colon: String { pick(": ", "：") }

    private func rung(_ name: String?, of ladder: String) -> String {
        name.map { (destination.rungLabels[ladder]?[$0] ?? $0).chatLabel } ?? pick("the best tier", "最高分层")
    }

    /// Returns the page's words for a kind of problem. The problem's own text is English, and names paths on the server.
    private func sentence(onProblem kind: String) -> String {
        let catalog: [UInt8] = Assets.file(pick("Page/en.json", "Page/zh-CN.json")) ?? []
        let unknown = kind.replacing("_", with: " ").chatLabel + pick(".", "。")
        let found = Document.reading(catalog) { root -> String in
            root.children.first(where: { $0.memberName == "trouble.\(kind)" })?.asText ?? unknown
        }
        return found ?? unknown
    }

    private func warning(_ name: String) -> String {
        switch name {
        case "overdue": pick("Overdue", "久未下单")
        case "slipping": pick("Slipping", "活跃下降")
        case "no_second_order": pick("No second order", "首单后未复购")
        case "leaving": pick("Leaving", "即将流失")
        default: name.chatLabel
        }
    }

    private func whole(_ value: Double) -> Int { Int(exactly: value.rounded()) ?? 0 }

    private func percent(_ share: Double) -> String {
        let tenths = whole(share * 1_000)
        return tenths % 10 == 0 ? "\(tenths / 10)%" : "\(tenths / 10).\(tenths % 10)%"
    }

    /// Inserts thousands separators into a decimal number.
    private func grouped(_ number: String) -> String {
        let integer = number.prefix { $0 != "." }
        var text = ""
        for (index, digit) in integer.enumerated() {
            text.append(digit)
            let left = integer.count - 1 - index
            if left > 0 && left % 3 == 0 && digit.isNumber { text += "," }
        }
        return text + number.dropFirst(integer.count)
    }
}
