// Recognises the headers of consent columns in many languages, and whether a yes under them grants or refuses.
import Tables

package struct ConsentHeader {
    package enum Polarity {
        case optIn, optOut
        /// The header does not prove what a yes means.
        case unclear
    }

    package let polarity: Polarity
    /// Whether the header alone shows that the column is about being contacted.
    package let isRecognised: Bool
    /// The channels and purposes other than email that the header names, such as `sms`.
    package let otherChannels: [String]
    private let mentionsMail: Bool

    package var coversEmail: Bool { otherChannels.isEmpty || mentionsMail }

    /// `values` decides about a header such as `Unsubscribed via link`, which may state an opt-out or only describe one.
    package init(_ header: String, values: ColumnProfile? = nil) {
        let name = ColumnName.normalised(header).replacing("e mail", with: "email")
            .replacing(" yes no", with: " yes").replacing(" no yes", with: " yes")
        let words = name.split(separator: " ").map(String.init)
        let joined = words.joined()
        /// A stem of up to four bytes must be a whole word.
        func occurs(_ stem: String) -> Bool { stem.utf8.count <= 4 ? words.contains(stem) : joined.contains(stem) }
        func has(_ stems: [String]) -> Bool { stems.contains(where: occurs) }
        otherChannels = Self.channels.filter(occurs)
        mentionsMail = has(Self.mail)
        let hasTopic = has(Self.topics)
        let hasChannel = mentionsMail || !otherChannels.isEmpty
        // A final `No` stands for "number".
        let isNegated = words.dropLast().contains(where: Self.negations.contains)
        var rest = words.filter { !Self.fillers.contains($0) && !Self.negations.contains($0) }.joined()
        for stem in Self.optInStems { rest = rest.replacing(stem, with: "") }
        let isEvent = has(Self.events)
        let hasYes = values?.valueCounts.keys.contains {
            Self.yesOrNo($0, beside: []) ?? ($0.lowercased() == "x")
        }
        let isFlag = hasYes == true && (values?.valueCounts.count ?? 0) <= 4 && !has(["id", "rate"])
        let isDetail = has(Self.details) && !isFlag && !(isEvent && values?.isSerialTime == true && !has(["id"]))
        if has(Self.prohibitions) {
            polarity = .optOut
            isRecognised = !isDetail
        } else if has(Self.optOuts) || has(Self.objections) || hasTopic && has(["cancel", "kundig"]) {
            let isMixed = isNegated || words.contains("in") || has(["optin", "未退订", "未退訂"])
            // `Email rejected` may describe one message.
            let isCertain = has(Self.optOuts) || hasTopic || has(Self.consents)
            polarity = isMixed || !isCertain || has(Self.details) && !isEvent ? .unclear : .optOut
            isRecognised = !isDetail && (isCertain || hasChannel)
        } else {
            let isUnderstood = rest.isEmpty && (hasTopic || has(Self.agreements))
            polarity = !isUnderstood ? .unclear : isNegated ? .optOut : .optIn
            isRecognised = isUnderstood && (hasTopic || hasChannel)
        }
    }

    /// Reads a word or a mark. `others` are the values of the same column.
    package static func yesOrNo(_ value: String, beside others: [String]) -> Bool? {
        func plain(_ text: String) -> String {
            String(String(text.unicodeScalars.filter { $0 != "\u{FE0F}" }).map(\.halfWidth)).lowercased()
        }
        func isBeside(_ marks: [String]) -> Bool { others.contains { marks.contains(plain($0)) } }
        let text = plain(value)
        let ticks = ["✓", "✔", "√", "☑", "✅", "○", "◯", "〇", "⭕"]
        let crosses = ["x", "×", "✗", "✘", "✕", "✖", "❌"]
        // A cross ticks a box in some countries, and means no in others.
        if crosses.contains(text) { return isBeside(ticks + ["o"]) ? false : nil }
        // `O` is a circle or the French "oui", but it can also stand for "out".
        if text == "o" { return isBeside(crosses + ["n"]) ? true : nil }
        if (ticks + ["t", "on", "wahr", "vrai", "verdadero", "vero", "waar", "あり"]).contains(text) { return true }
        if ["f", "off", "falsch", "faux", "falso", "onwaar", "nao", "なし"].contains(text) { return false }
        return ColumnProfile.yesOrNo(text)
    }

    package static func list(_ text: String) -> [String] { text.split(separator: ",").map { compact(String($0)) } }

    /// Returns the text without case, accents, blanks and punctuation.
    package static func compact(_ text: String) -> String { ColumnName.normalised(text).filter { $0 != " " } }

    private static let optInStems = (topics + agreements + mail + channels + fillers.filter { $0.utf8.count > 4 })
        .sorted { $0.utf8.count > $1.utf8.count }

    private static let topics = list(
        """
        marketing, newsletters, newsletter, opt in, opted in, subscribed, mailing list, promotional emails, contactable, \
        werbung, werbe, infolettre, publicite, publicidad, boletin, publicidade, nieuwsbrief, nyhetsbrev, nyhedsbrev, \
        marketingowa, рассылка, рассылку, рассылки, 营销, 行銷, 订阅, 訂閱, メルマガ, メールマガジン, 마케팅, 수신동의
        """)
    private static let consents = list(
        "consent, einwilligung, consentement, consentimiento, consenso, consentimento, toestemming, zgoda, согласие")
    private static let agreements =
        consents
        + list(
            """
            accepts, accept, accepted, allows, allow, allowed, agreed, permission, ok, may, can, wants, subscription, \
            subscriber, subscribe, erlaubt, zustimmung, abonniert, abonne, accepte, acepta, aceita, подписка, 同意, 接受, \
            希望, 購読, 동의
            """)
    private static let mail = list("emails, email, mail, courriel, correo, 邮件, 郵件, メール, 이메일")
    private static let channels = list(
        """
        sms, text, phone, telefon, mobile, call, calls, fax, push, post, postal, whatsapp, cookie, tracking, sale, survey, \
        短信, 电话, 電話, 문자, 전화
        """)
    private static let fillers = list(
        """
        is, has, to, for, of, de, a, la, na, на, y, n, yes, flag, status, state, customer, buyer, contact, receive, given, \
        是否, 状态, 여부, 수신, 配信
        """)
    private static let negations = list("no, not, non, never, kein, keine, nicht, pas, sans, sin, sem, nao, geen, не")
    private static let prohibitions = list(
        """
        do not contact, do not email, do not mail, do not market, do not send, do not call, do not sms, don't contact, \
        don't email, no contact, dnc, nicht kontaktieren, nicht anschreiben, ne pas contacter, no contactar, \
        non contattare, nao contatar, nao contactar, niet mailen, не беспокоить
        """)
    private static let optOuts = list(
        """
        unsub, opt out, opted out, opt in out, suppressed, suppressions, blocklisted, blacklisted, marked as spam, spam complaint, spam report, abgemeldet, abmeld, \
        abbestellt, ausgetragen, desabonn, desinscri, desuscri, dado de baja, disiscri, descadastr, afgemeld, afmeld, \
        uitgeschreven, wypisan, avregistr, odhlas, leiratkoz, abonelikten, отпис, відпис, 退订, 退訂, 取消订阅, 取消訂閱, \
        免打扰, 配信停止, 配信解除, 購読解除, 受信拒否, 配信拒否, 수신거부, 구독취소, 구독해지
        """)
    /// These words mark an opt-out only beside a word about marketing.
    private static let objections = list(
        """
        refus, declin, denied, reject, revoked, withdraw, objection, block, blacklist, exclude, stop, stopped, disabled, \
        sperr, widerspr, widerruf, verbot, opposition, baja, rechaz, revoca, sprzeciw, rezygn, отказ, 拒绝, 拒絕, 拒收, \
        不接受, 不同意, 拒否, 停止, 不要, 不可, 거부, 철회
        """)
    /// These words say that an opt-out has happened.
    private static let events = list("unsubscribed, opted out, abgemeldet, via, by, per, through")
    /// A column with one of these words usually only describes an opt-out, or offers one.
    private static let details = list(
        "reason, link, url, token, hash, key, id, ip, campaign, source, method, rate, grund, motif, motivo, 原因, 理由, 사유")
}

extension ColumnProfile {
    /// True for a column of a few states, of which one is an opt-out whatever the header says.
    package var hasUnsubscribes: Bool {
        valueCounts.count <= 8
            && valueCounts.keys.contains { ["unsubscribed", "optedout", "optout"].contains(ConsentHeader.compact($0)) }
    }
}
