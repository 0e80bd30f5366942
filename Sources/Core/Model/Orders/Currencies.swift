// The number of decimal places in each currency. Sources: ISO 4217, list one with amendments up to 179 (2025), and Java
// 17's `Currency` class for withdrawn currencies.

package enum Currencies {
    /// Returns a currency's number of decimal places, or nil if the code is unknown.
    package static func exponent(_ code: String) -> Int? {
        if zeroPlaces.contains(code) { return 0 }
        if threePlaces.contains(code) { return 3 }
        if fourPlaces.contains(code) { return 4 }
        return twoPlaces.contains(code) || withdrawnTwoPlaces.contains(code) ? 2 : nil
    }

    private static func set(_ codes: String) -> Set<String> { Set(codes.split(separator: " ").map(String.init)) }

    private static let zeroPlaces = set(
        """
        BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XOF XPF \
        ADP BEF BYB BYR ESP GRD ITL LUF MGF PTE ROL TPE TRL
        """)
    private static let threePlaces = set("BHD IQD JOD KWD LYD OMR TND")
    private static let fourPlaces = set("CLF UYW")
    private static let twoPlaces = set(
        """
        AED AFN ALL AMD AOA ARS AUD AWG AZN BAM BBD BDT BMD BND BOB BOV BRL BSD BTN BWP BYN BZD CAD CDF CHE CHF CHW CNY COP \
        COU CRC CUP CVE CZK DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GEL GHS GIP GMD GTQ GYD HKD HNL HTG HUF IDR ILS INR IRR JMD KES \
        KGS KHR KPW KYD KZT LAK LBP LKR LRD LSL MAD MDL MGA MKD MMK MNT MOP MRU MUR MVR MWK MXN MXV MYR MZN NAD NGN NIO NOK NPR NZD \
        PAB PEN PGK PHP PKR PLN QAR RON RSD RUB SAR SBD SCR SDG SEK SGD SHP SLE SOS SRD SSP STN SVC SYP SZL THB TJS TMT TOP TRY TTD \
        TWD TZS UAH USD USN UYU UZS VED VES WST XAD XCD XCG YER ZAR ZMW ZWG
        """)
    /// Withdrawn currencies, which still occur in old orders.
    private static let withdrawnTwoPlaces = set(
        """
        AFA ANG ATS AYM AZM BGL BGN CSD CUC CYP DEM EEK FIM FRF GHC GWP HRK IEP LTL LVL MRO MTL MZM NLG RUR SDD SIT SKK SLL SRG STD TMM \
        USS VEB VEF YUM ZMK ZWD ZWL ZWN ZWR
        """)
}
