// The extra fields that each purchase carries in the portrait benchmark: five customer attributes and two order
// dimensions. A portrait is a customer's attributes, tags and preferences.

enum PortraitFields {
    static let declarations = """
        attributes: { region: text, born: date, customer_type: text, marketing: consent, name: contact }
        dimensions: [category, channel]

        """
    static let tags = """
        tags:
          - { name: senior, when: 'years(customer.born) >= 60 && customer.region in ["region-1", "region-2"]' }
          - { name: fan, when: 'top(category, 90d) == "category-1"' }

        """
    static let maxBytes = 256

    /// Returns the JSON members that replace the closing brace of a record.
    static func text(customer: Int, number: Int) -> String {
        """
        ,"category":"category-\((customer + number % 3) % 40)","channel":"\(number % 4 == 0 ? "web" : "app")",\
        "attributes":{"region":"region-\(customer % 31)","born":"\(1_950 + customer % 55)-05-17",\
        "customer_type":"private","marketing":\(customer % 10 > 0),"name":"Customer \(customer)"}}
        """
    }
}
