// Encodes the optional tagged sections that end a format 3 rules version, the stored form of the configured rules.
// Unused sections are omitted, so a configuration that needs none of them keeps its digest.
import Model
import Rules

extension Version {
    private enum Section: UInt16 {
        /// The `grace` and `margin` settings of every ladder, and the `rank` and `lost` settings of its rungs. A ladder
        /// is a customer segmentation, and its rungs are the segments.
        case ladders = 1
        case scores
        /// The fitted churn model and statistics.
        case fit
        /// An empty section whose presence means that `readsSignsOfLife` is true.
        case signsOfLife
        /// The hold of every ladder and warning. A hold is how long an unpaid or refunded order delays a downgrade or a
        /// warning. The section also marks the warnings that are raised at most once between two orders.
        case holds
        /// The declared attributes, dimensions and actions, the tags, and where each mapping finds their values in a
        /// record.
        case portraits
        /// The automated campaigns, and the policy that limits how they contact customers.
        case playbooks
        /// Where each mapping finds the fields of campaign feedback.
        case feedback
        /// An empty section whose presence means that `mergesCustomers` is true.
        case identity
        /// An empty section whose presence means that `erasesCustomers` is true.
        case erasure
        /// The `Edition`, unless it is the first.
        case edition
        /// The `VisitorPolicy`, and how each mapping marks anonymous ids.
        case visitors
        /// An empty section whose presence means that `writesProfiles` is true.
        case profiles
        case keptWindow
        /// An empty section whose presence means that `usesCorrectedFeature` is true, and `isUncorrected` is false.
        case corrections
        case lastEdit
    }

    var hasSections: Bool {
        hasLadderSection || scores != nil || fit != nil || readsSignsOfLife || hasHoldSection || hasPortraitSection
            || hasPlaybookSection || hasFeedbackSection || mergesCustomers || erasesCustomers
            || edition > .first || visitors != nil || writesProfiles || keptWindow > 0 || lastEdit != nil
    }

    /// The first edition is never corrected, so its versions need no mark.
    private var usesCorrectedFeature: Bool {
        edition > .first && (limits.bytes != nil || playbooks.contains { $0.onceTime != nil || $0.isCountedBySender })
    }

    private var hasFeedbackSection: Bool { mappings.contains { !$0.feedback.isEmpty } }

    private var hasPlaybookSection: Bool { !playbooks.isEmpty || contact != ContactPolicy() }

    private var hasPortraitSection: Bool {
        !schema.isEmpty || !tags.isEmpty || mappings.contains { !$0.portrait.isEmpty }
    }

    private var hasHoldSection: Bool {
        ladders.contains { $0.hold != 0 } || warnings.contains { $0.hold != 0 || $0.isOncePerSilence }
    }

    private var hasLadderSection: Bool {
        ladders.contains { ladder in
            ladder.grace != 0 || ladder.margin != LadderSource.noMargin
                || ladder.rungs.contains { $0.rank != nil || $0.isLost != nil }
        }
    }

    func appendSections(to buffer: ByteBuffer) {
        if hasLadderSection {
            buffer.appendSection(Section.ladders) {
                for ladder in ladders {
                    buffer.append(ladder.grace)
                    buffer.append(ladder.margin)
                    for rung in ladder.rungs {
                        buffer.append(UInt8(clamping: rung.rank ?? 0))
                        buffer.append(UInt8(rung.isLost.map { $0 ? 2 : 1 } ?? 0))
                    }
                }
            }
        }
        if let scores {
            buffer.appendSection(Section.scores) {
                buffer.append(Int64(scores.window))
                for dimension in scores.dimensions {
                    buffer.append(dimension.weight)
                    buffer.appendIntegers(dimension.cuts ?? [])
                }
            }
        }
        if let fit { buffer.appendSection(Section.fit) { buffer.append(contentsOf: fit.encoded) } }
        if readsSignsOfLife { buffer.appendSection(Section.signsOfLife) {} }
        if hasHoldSection {
            buffer.appendSection(Section.holds) {
                for ladder in ladders { buffer.append(ladder.hold) }
                for warning in warnings {
                    buffer.append(warning.hold)
                    buffer.append(UInt8(warning.isOncePerSilence ? 1 : 0))
                }
            }
        }
        if hasPortraitSection {
            buffer.appendSection(Section.portraits) {
                buffer.appendStrings(schema.attributes.map(\.name))
                for attribute in schema.attributes { buffer.appendLengthPrefixed(attribute.type.rawValue) }
                buffer.appendStrings(schema.dimensions)
                buffer.appendStrings(schema.actions)
                buffer.appendStrings(tags.map(\.name))
                for tag in tags { buffer.appendLengthPrefixed(tag.rule) }
                for mapping in mappings { mapping.portrait.append(to: buffer) }
            }
        }
        if hasPlaybookSection { buffer.appendSection(Section.playbooks) { appendPlaybooks(to: buffer) } }
        if hasFeedbackSection {
            buffer.appendSection(Section.feedback) { for mapping in mappings { mapping.feedback.append(to: buffer) } }
        }
        if mergesCustomers { buffer.appendSection(Section.identity) {} }
        if erasesCustomers { buffer.appendSection(Section.erasure) {} }
        if edition > .first { buffer.appendSection(Section.edition) { buffer.append(edition.rawValue) } }
        if let visitors {
            buffer.appendSection(Section.visitors) {
                buffer.append(visitors.keep)
                buffer.append(UInt8(visitors.clears ? 1 : 0))
                for mapping in mappings { buffer.appendSource(mapping.anonymous) }
            }
        }
        if writesProfiles { buffer.appendSection(Section.profiles) {} }
        if keptWindow > 0 { buffer.appendSection(Section.keptWindow) { buffer.append(keptWindow) } }
        if usesCorrectedFeature && !isUncorrected { buffer.appendSection(Section.corrections) {} }
        if let lastEdit {
            buffer.appendSection(Section.lastEdit) {
                buffer.append(UInt32(clamping: lastEdit.revision))
                buffer.append(contentsOf: lastEdit.without)
            }
        }
    }

    mutating func readSections(_ reader: inout ByteReader) throws(ByteReader.CorruptDataError) {
        (readsSignsOfLife, edition, isUncorrected) = (false, .first, true)
        defer { isUncorrected = isUncorrected && usesCorrectedFeature }
        try reader.readSections { (section: Section, reader) throws(ByteReader.CorruptDataError) in
            switch section {
            case .ladders:
                for ladder in ladders.indices {
                    (ladders[ladder].grace, ladders[ladder].margin) = (try reader.read(), try reader.read())
                    for rung in ladders[ladder].rungs.indices {
                        let (rank, lost) = (try reader.read(UInt8.self), try reader.read(UInt8.self))
                        ladders[ladder].rungs[rung].rank = rank == 0 ? nil : Int(rank)
                        ladders[ladder].rungs[rung].isLost = lost == 0 ? nil : lost == 2
                    }
                }
            case .scores:
                func dimension() throws(ByteReader.CorruptDataError) -> ScoreSettings.Dimension {
                    let (weight, cuts) = (try reader.read(Int64.self), try reader.readIntegers())
                    return .init(cuts: cuts.isEmpty ? nil : cuts, weight: weight)
                }
                var settings = ScoreSettings()
                settings.window = Int(try reader.read(Int64.self))
                (settings.recency, settings.frequency) = (try dimension(), try dimension())
                settings.monetary = try dimension()
                scores = settings
            case .fit:
                fit = Fit(encoded: try reader.readBytes(reader.remaining))
                if fit == nil { throw ByteReader.CorruptDataError(offset: 0) }
            case .signsOfLife: readsSignsOfLife = true
            case .holds:
                for ladder in ladders.indices { ladders[ladder].hold = try reader.read() }
                for warning in warnings.indices {
                    warnings[warning].hold = try reader.read()
                    warnings[warning].isOncePerSilence = try reader.read(UInt8.self) == 1
                }
            case .portraits:
                for name in try reader.readStrings() {
                    guard let type = PortraitSchema.AttributeType(rawValue: try reader.readString()) else {
                        throw ByteReader.CorruptDataError(offset: reader.offset)
                    }
                    schema.attributes.append(.init(name, type))
                }
                (schema.dimensions, schema.actions) = (try reader.readStrings(), try reader.readStrings())
                for name in try reader.readStrings() {
                    tags.append(TagSource(name: name, rule: try reader.readString()))
                }
                for mapping in mappings.indices { mappings[mapping].portrait = try PortraitMapping(&reader) }
            case .playbooks: try readPlaybooks(&reader)
            case .feedback: for index in mappings.indices { mappings[index].feedback = try FeedbackMapping(&reader) }
            case .identity: mergesCustomers = true
            case .erasure: erasesCustomers = true
            case .edition:
                guard let known = Edition(rawValue: try reader.read()) else { throw .init(offset: reader.offset) }
                edition = known
            case .visitors:
                visitors = VisitorPolicy(keep: try reader.read(), clears: try reader.read(UInt8.self) == 1)
                for index in mappings.indices { mappings[index].anonymous = try reader.readSource() }
            case .profiles: writesProfiles = true
            case .keptWindow: keptWindow = try reader.read()
            case .corrections: isUncorrected = false
            case .lastEdit:
                let revision = Int(try reader.read(UInt32.self))
                lastEdit = LastEdit(revision: revision, without: [UInt8](try reader.readBytes(reader.remaining)))
            }
        }
    }
}
