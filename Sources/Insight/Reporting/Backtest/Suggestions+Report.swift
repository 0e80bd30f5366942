// Formats suggested ladders as JSON and as text, each with the YAML that configures it. A ladder is a customer
// segmentation, and its rungs are the segments.
import Analysis
import Rules

extension Suggestions: HistoricalReportContent {
    var allGaps: [ShopHistory.Gap] { gaps }

    func write(to json: JSONWriter) {
        json.array("proposals") {
            for method in Method.allCases {
                json.object {
                    json.string("method", method.rawValue)
                    json.string("no_proposal_reason", proposals[method] == nil ? method.requirement : nil)
                    guard let proposal = proposals[method] else { return }
                    json.string("configuration", proposal.configuration.joined(separator: "\n") + "\n")
                    json.ratio("stability", proposal.stability)
                    json.ratio("agreement", proposal.agreement)
                    json.separation(proposal.separation)
                    json.objects("groups", zip(proposal.ladder.rungs, proposal.groups)) { rung, rule in
                        json.string("name", rung.name)
                        json.string("where", rule)
                    }
                }
            }
        }
    }

    var lines: [String] {
        let sections = Method.allCases.flatMap { method in
            guard let proposal = proposals[method] else {
                return ["\(method.title): no ladder is proposed, because \(method.requirement).", ""]
            }
            let approximation = proposal.agreement.map {
                " Rules can only approximate clusters: these rules put \(ReportText.percent($0)) of the customers on the rung that matches their cluster. The results shown are for the rules."
            }
            let heading =
                "\(method.title). Separation: \(ReportText.number(proposal.separation.value)). Stability: \(ReportText.number(proposal.stability))\(ReportText.estimateLabel(gaps)).\(approximation ?? "")"
            return [heading] + ReportText.table(proposal.separation) + [""] + proposal.configuration + [""]
        }
        if proposals.isEmpty { return sections.dropLast() }
        return sections + [
            ReportText.separationNote
                + " Stability is 1 if the customers are grouped in the same way when the method is run again a month later, and about 0 if the groups are unrelated. Preview a ladder with 'rfmd whatif' before you use it."
        ]
    }
}

extension Suggestions.Method {
    fileprivate var title: String {
        switch self {
        case .percentiles: "By spend percentiles of last year's buyers"
        case .kmeans: "By K-Means"
        case .tree: "By a decision tree"
        }
    }

    /// A description of the data that the method needs in order to propose a ladder.
    fileprivate var requirement: String {
        let customers = "the method needs at least \(Suggestions.minCustomers) customers who ordered"
        return switch self {
        case .percentiles: "\(customers) in the year before the cut, some of whom spent more than the median"
        case .kmeans: "\(customers) in the year before the cut, with some variation in their buying patterns"
        case .tree: "\(customers) one horizon or more before the cut, with some variation in their spend since then"
        }
    }
}

extension Suggestions.Proposal {
    /// The ladder as lines of YAML. Each `||` alternative in a rule goes on its own line.
    fileprivate var configuration: [String] {
        ["ladders:", "  - name: \(ladder.name)", "    rungs:"]
            + ladder.rungs.flatMap { rung in
                let name = "      - name: \(rung.name)"
                guard let parts = rung.rule?.split(separator: " || ") else { return [name] }
                if parts.count == 1 { return [name, "        when: \(parts[0])"] }
                return [name, "        when: >-", "          \(parts[0])"]
                    + parts.dropFirst().map { "          || \($0)" }
            }
    }
}
