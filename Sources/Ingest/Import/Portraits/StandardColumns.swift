// Recognises the columns of the standard customer attributes (such as `region` or `email`) and order dimensions (such
// as `category`) by their headers, in many languages. `PortraitSchema.usual` lists these standard names.
import Guesser
import Model
import Tables

struct StandardColumns {
    let table: Table
    /// The column roles for a table of orders, or nil for a table of customers.
    let roles: Columns?

    /// Returns the columns that hold the attribute or dimension `name`, in order of preference.
    func sources(of name: String) -> [PortraitSource] {
        name == "marketing" ? consentColumns(of: name).map(PortraitSource.cell) : namedSources(of: name)
    }

    /// Returns the columns whose headers are `name` or one of its usual translations.
    func namedSources(of name: String) -> [PortraitSource] {
        guard let words = StandardColumns.words[name] else {
            return table.column(named: name).map { [.cell($0)] } ?? []
        }
        let found = matches(words, for: name).map(PortraitSource.cell)
        switch name {
        case "name":
            let isFilled = found.contains { table.profiles[$0.columns[0]].filledRows > 0 }
            let family = matches(StandardColumns.familyNames, for: "").first
            guard let given = matches(StandardColumns.givenNames, for: "").first else { return found }
            // If there is a column for the given name but none for the family name, the general name column holds the
            // family name, unless it contains full names. An example is `Name` next to `Vorname`.
            if family == nil, let other = found.first?.columns[0], !hasFullNames(other, given: given) {
                return [.fullName(given: given, family: other)]
            }
            guard let family else { return found }
            let pair = PortraitSource.fullName(given: given, family: family)
            return isFilled && found[0].columns[0] != given ? found + [pair] : [pair]
        case "email":
            // A column whose addresses identify the buyers also holds their contact, whatever its header.
            let buyers = (roles?.customers ?? []).filter { table.profiles[$0].isEmail }.map(PortraitSource.cell)
            return found + buyers.filter { !found.contains($0) }
        case "product":
            let items = table.columns.indices.filter { isLineItem($0) }
            if found.isEmpty && !items.isEmpty { return [.members("name", items)] }
            return found + matches(StandardColumns.productCodes, for: "").map(PortraitSource.cell)
        case "joined" where found.isEmpty && roles == nil:
            // In a table of orders, these columns would hold the order date instead.
            return matches(StandardColumns.creationDates, for: name).map(PortraitSource.cell)
        case "coupon" where found.isEmpty:
            return table.column(named: "coupon_items").map { [.members("code", [$0])] } ?? []
        case "region" where found.isEmpty, "city" where found.isEmpty:
            let address = table.columns.firstIndex { StandardColumns.chineseAddresses.contains($0.normalised) }
            return address.map { [name == "region" ? .province($0) : .city($0)] } ?? []
        default: return found
        }
    }

    /// Returns whether the table has values for the attribute or dimension `name`.
    func has(_ name: String) -> Bool {
        sources(of: name).contains { $0.columns.contains { table.profiles[$0].filledRows > 0 } }
    }

    /// Returns the best matching column, followed by any columns that differ from it only in their prefix, such as
    /// `Billing country` and `Shipping country`. The shipping country can then replace an empty billing country.
    /// Columns with a different word are left out, so a province's code is never mixed with its name.
    private func matches(_ words: [String], for name: String) -> [Int] {
        var prefixes = StandardColumns.orderPrefixes
        if !PortraitSchema.usual.dimensions.contains(name) && words != StandardColumns.productCodes {
            let isPlace = ["region", "city", "country"].contains(name)
            prefixes = StandardColumns.buyerPrefixes + (isPlace ? StandardColumns.recipientPrefixes : [])
        }
        var found: [(isEmpty: Int, word: Int, prefix: Int, column: Int)] = []
        for (column, header) in table.columns.enumerated() {
            let text = StandardColumns.qualifierFirst(header)
            for (rank, prefix) in prefixes.enumerated() where text.hasPrefix(prefix) {
                guard let word = words.firstIndex(of: String(text.dropFirst(prefix.count))), fits(column, name) else {
                    continue
                }
                found.append((table.profiles[column].filledRows == 0 ? 1 : 0, word, rank, column))
                break
            }
        }
        found.sort { $0 < $1 }
        return found.filter { $0.word == found[0].word || name == "phone" }.map(\.column)
    }

    /// Returns the header without blanks. A qualifier in final brackets moves to the front, so that `Email (Billing)`
    /// is read like `Billing Email`.
    private static func qualifierFirst(_ header: ColumnName) -> String {
        let parts = header.text.split(separator: "(").map { ConsentHeader.compact(String($0)) }
        guard parts.count == 2, (buyerPrefixes + recipientPrefixes).contains(parts[1]) else {
            return header.normalised.filter { $0 != " " }
        }
        return parts[1] + parts[0]
    }

    /// Returns whether the column can hold `name`. A header may be ambiguous, so the column's role and values are
    /// checked too.
    private func fits(_ column: Int, _ name: String) -> Bool {
        let (header, profile) = (table.columns[column].normalised, table.profiles[column])
        if name == "email" { return profile.filledRows == 0 || profile.isEmail }
        guard let roles else { return true }
        // Skip a column that holds the order number, status, amount or quantity, whatever its header. Shopify calls its
        // order number `Name`, and `State` may be an order's status.
        if column == roles.orderKey || column == roles.firstRowOrderID || roles.statuses.contains(column)
            || roles.amounts.contains(column) || column == roles.quantity
        {
            return false
        }
        if name == "name" && ColumnFinder.personNameHeaders.contains(header) {
            return header.contains(" ") || (roles.customers + roles.buyerColumns).contains(column)
        }
        // A description names a product only if the table has a quantity or product column. Payments have descriptions
        // too, but no quantities.
        if name == "product" && StandardColumns.descriptions.contains(header) {
            return roles.quantity != nil || roles.product != nil
        }
        // Product names and coupon codes are not amounts. A number in an `Item` column is a line number or a code. In a
        // `Coupon` column, it is usually the discount.
        return !(name == "product" && profile.isAmount || name == "coupon" && profile.isMoney)
    }

    private func hasFullNames(_ column: Int, given: Int) -> Bool {
        column == given
            || table.sample.count { !$0[given].isEmpty && $0[column].contains($0[given]) } * 2
                >= table.sample.count { !$0[given].isEmpty }
    }

    /// Returns whether the column holds one line item. WooCommerce has a column for each item, such as `line_item_1`.
    private func isLineItem(_ column: Int) -> Bool {
        let header = table.columns[column].normalised
        return header.hasPrefix("line item ") && header.dropFirst("line item ".count).allSatisfy(\.isNumber)
    }

    // MARK: Vocabulary

    private static let list = ConsentHeader.list

    private static let orderPrefixes = [""] + list("order, lineitem, line item, line, sales, 订单, 訂單, 下单")
    private static let buyerPrefixes =
        [""]
        + list(
            """
            customer, buyer, client, member, contact, billing, billing address, bill to, bill, default address, kunden, \
            kunde, rechnungs, rechnung, 客户, 客戶, 买家, 買家, 会员, 會員, 用户, 顾客, 顧客, 購入者, 注文者, 고객, 구매자, 주문자
            """)
    private static let recipientPrefixes = list(
        "shipping, shipping address, ship to, ship, delivery, liefer, 收货人, 收货, 收件人, 收件, 配送先")

    private static let descriptions = list(
        "description, beschreibung, bezeichnung, designation, descripcion, descrizione, descricao, omschrijving, opis")
    private static let productCodes = list(
        """
        sku, product sku, item sku, stock code, product code, item code, product id, item id, item number, article number, \
        artikelnummer, artikelnr, art nr, артикул, 商品编码, 商家编码, 商品编号, 商品id, 货号, 商品コード, 상품코드
        """)
    private static let givenNames = list(
        "first name, given name, vorname, prenom, voornaam, imie, fornamn, nombre, nome, имя, 名")
    private static let familyNames = list(
        """
        last name, surname, family name, nachname, nom de famille, apellidos, apellido, cognome, sobrenome, achternaam, \
        nazwisko, efternamn, фамилия, 姓
        """)
    private static let creationDates = list("created at, created, date created, created date, erstellt am, 创建时间")
    private static let chineseAddresses: Set = ["收货地址", "收货人地址", "收件地址", "收件人地址", "详细收货地址"]

    /// The column headers for each standard attribute and dimension, in order of preference.
    private static let words: [String: [String]] = [
        "region": list(
            """
            region, province name, state name, province, state, state province, state region, province code, state code, \
            county, prefecture, bundesland, kanton, provincia, regione, regiao, provincie, wojewodztwo, регион, область, \
            省份, 省, 所在省份, 地区, 区域, 地區, 都道府県, 지역
            """),
        "city": list(
            """
            city, town, stadt, ort, wohnort, ville, ciudad, localidad, citta, cidade, plaats, woonplaats, miasto, sehir, \
            город, 城市, 市, 所在城市, 市区町村, 도시
            """),
        "country": list(
            """
            country, country name, country code, country region, land, pays, pais, paese, nazione, kraj, ulke, страна, \
            国家, 國家, 国, 국가
            """),
        "born": list(
            """
            born, date of birth, birth date, birthday, dob, geburtsdatum, geburtstag, date de naissance, \
            fecha de nacimiento, data di nascita, data de nascimento, geboortedatum, data urodzenia, дата рождения, 出生日期, \
            生日, 出生年月日, 生年月日, 생년월일
            """),
        "joined": list(
            """
            joined, date joined, customer since, member since, signup date, registration date, date registered, registered, \
            kunde seit, registriert am, date d inscription, fecha de registro, дата регистрации, 注册时间, 注册日期, 入会时间, \
            入会日期, 登録日, 가입일
            """),
        "gender": list("gender, sex, geschlecht, sexe, sexo, genero, sesso, geslacht, plec, cinsiyet, пол, 性别, 性別, 성별"),
        "customer_type": list(
            """
            customer type, customer group, customer segment, client type, member type, member level, kundengruppe, \
            kundentyp, kundenart, type de client, tipo de cliente, tipo cliente, klanttype, тип клиента, 客户类型, 客戶類型, \
            会员类型, 会员等级, 客户等级, 顧客区分, 会員ランク, 회원등급
            """),
        "marketing": list(
            """
            marketing, accepts marketing, accepts email marketing, marketing consent, email marketing consent, \
            marketing opt in, email opt in, opt in, newsletter, newsletter subscription, werbeeinwilligung, \
            согласие на рассылку, 营销同意, 接受营销, 是否接受营销, 是否订阅, メルマガ, 마케팅수신동의
            """),
        "name": list(
            """
            name, full name, nom, nom du client, nombre del cliente, nombre, nome do cliente, nome cliente, nome, naam, \
            klantnaam, namn, navn, фио, 姓名, 名称, 氏名, お名前, 昵称, 이름, 성명
            """),
        "email": list(
            """
            email, email address, mail, e mail adresse, courriel, correo, correo electronico, e post, e posta, почта, \
            электронная почта, 邮箱, 电子邮箱, 电子邮件, 郵箱, 電子郵件, メールアドレス, メール, 이메일
            """),
        "phone": list(
            """
            phone, phone number, mobile, mobile phone, mobile number, telephone, tel, telefon, telefonnummer, handy, \
            telefono, telefone, celular, telefoon, телефон, 手机号, 手机号码, 手机, 联系手机, 联系电话, 电话, 手機, 電話番号, 電話, \
            전화번호, 휴대폰
            """),
        "category": list(
            """
            category, product category, item category, category name, product type, kategorie, warengruppe, \
            produktkategorie, categorie, categoria, kategoria, категория, 商品类目, 商品分类, 商品类别, 类目, 品类, 分类, 类别, \
            カテゴリ, カテゴリー, 카테고리
            """),
        "product": list(
            """
            product name, item name, lineitem name, product title, item title, product description, item description, \
            artikelname, artikelbezeichnung, produktname, nom du produit, nombre del producto, nome prodotto, \
            nome do produto, productnaam, nazwa produktu, наименование товара, 商品名称, 商品标题, 宝贝标题, 产品名称, 商品名稱, \
            商品名, 品名, 상품명, product, item, article, artikel, produkt, produit, producto, articulo, prodotto, \
            articolo, produto, товар, 商品, 产品, 상품
            """) + descriptions,
        "channel": list(
            """
            channel, source, kanal, vertriebskanal, verkaufskanal, canal, canal de venta, canale, kanaal, канал, 渠道, \
            销售渠道, 来源, チャネル, 채널
            """),
        "store": list(
            """
            store, store name, shop, shop name, branch, outlet, purchase point, location, store id, filiale, magasin, \
            boutique, tienda, sucursal, negozio, loja, winkel, sklep, магазин, 门店, 门店名称, 店铺, 店铺名称, 門市, 店舗, \
            店舗名, 매장
            """),
        "coupon": list(
            """
            coupon, coupon code, discount code, promo code, promotion code, voucher code, discount name, gutscheincode, \
            rabattcode, code promo, cupon, codigo de descuento, codice sconto, cupom, kortingscode, kod rabatowy, промокод, \
            优惠券名称, 优惠码, 优惠券, 優惠券, クーポンコード, クーポン, 쿠폰
            """),
    ]
}

extension PortraitSchema {
    /// The standard attributes and dimensions. An import recognises their columns without a `--column` option.
    package static let usual = PortraitSchema(
        attributes: [
            .init("region", .text), .init("city", .text), .init("country", .text), .init("born", .date),
            .init("joined", .date),
            .init("gender", .text), .init("customer_type", .text), .init("marketing", .consent),
            .init("name", .contact), .init("email", .contact), .init("phone", .contact),
        ], dimensions: ["category", "product", "channel", "store", "coupon"])

    /// Creates a schema from the standard attributes and dimensions that have values in any of the tables.
    init(foundIn tables: [StandardColumns]) {
        self.init(
            attributes: PortraitSchema.usual.attributes.filter { usual in tables.contains { $0.has(usual.name) } },
            dimensions: PortraitSchema.usual.dimensions.filter { name in
                tables.contains { $0.roles != nil && $0.has(name) }
            })
    }

    /// Creates a schema from the standard attributes and dimensions that have values in an order or customer export.
    package init(foundIn file: any ImportFile) throws(Refusal) {
        var tables: [StandardColumns] = []
        for table in try TableFinder.contents(of: file, mayListCustomers: true).tables {
            let finder = ColumnFinder(table: table, choices: ImportChoices(), refusals: Refusals())
            switch try? finder.find() {
            case .some(.orders(let columns)): tables.append(StandardColumns(table: table, roles: columns))
            case .some(.none(.customers, _, _)): tables.append(StandardColumns(table: table, roles: nil))
            default: tables.append(StandardColumns(table: table, roles: finder.assumedColumns()))
            }
        }
        self.init(foundIn: tables)
    }

    /// The attributes, followed by the dimensions.
    package var names: [String] { attributes.map(\.name) + dimensions }

    /// Returns this schema, extended with any names that only `other` has.
    package func adding(_ other: PortraitSchema) -> PortraitSchema {
        PortraitSchema(
            attributes: attributes + other.attributes.filter { field(ofAttribute: $0.name) == nil },
            dimensions: dimensions + other.dimensions.filter { !dimensions.contains($0) },
            actions: actions + other.actions.filter { !actions.contains($0) })
    }

    /// The lines that declare these names in a configuration.
    package var configurationLines: [String] {
        let types = attributes.map { "\($0.name): \($0.type.rawValue)" }
        return (types.isEmpty ? [] : ["attributes: { \(types.joined(separator: ", ")) }"])
            + [("dimensions", dimensions), ("actions", actions)].filter { !$1.isEmpty }.map {
                "\($0): [\($1.joined(separator: ", "))]"
            }
    }
}
