// Maps the time zone names found in exported order files to tzdata names.

package enum ZoneNames {
    /// Returns the tzdata name for `text`, or `text` itself if it is not in the table.
    package static func canonical(_ text: String) -> String { names[text] ?? text }

    /// The zone names used by Ruby on Rails and by Windows. Many shops display the Rails names.
    private static let names: [String: String] = [
        "Eastern Time (US & Canada)": "America/New_York", "Central Time (US & Canada)": "America/Chicago",
        "Mountain Time (US & Canada)": "America/Denver", "Pacific Time (US & Canada)": "America/Los_Angeles",
        "Arizona": "America/Phoenix", "Alaska": "America/Juneau", "Hawaii": "Pacific/Honolulu",
        "Indiana (East)": "America/Indiana/Indianapolis", "Atlantic Time (Canada)": "America/Halifax",
        "Newfoundland": "America/St_Johns", "Saskatchewan": "America/Regina", "Mexico City": "America/Mexico_City",
        "Brasilia": "America/Sao_Paulo", "Buenos Aires": "America/Argentina/Buenos_Aires", "Bogota": "America/Bogota",
        "UTC": "UTC", "GMT": "UTC", "London": "Europe/London", "Edinburgh": "Europe/London", "Dublin": "Europe/Dublin",
        "Lisbon": "Europe/Lisbon", "Berlin": "Europe/Berlin", "Amsterdam": "Europe/Amsterdam", "Paris": "Europe/Paris",
        "Madrid": "Europe/Madrid", "Rome": "Europe/Rome", "Vienna": "Europe/Vienna", "Brussels": "Europe/Brussels",
        "Stockholm": "Europe/Stockholm", "Copenhagen": "Europe/Copenhagen", "Prague": "Europe/Prague",
        "Warsaw": "Europe/Warsaw", "Budapest": "Europe/Budapest", "Athens": "Europe/Athens",
        "Bucharest": "Europe/Bucharest",
        "Helsinki": "Europe/Helsinki", "Istanbul": "Europe/Istanbul", "Kyiv": "Europe/Kiev", "Moscow": "Europe/Moscow",
        "Jerusalem": "Asia/Jerusalem", "Cairo": "Africa/Cairo", "Pretoria": "Africa/Johannesburg",
        "Abu Dhabi": "Asia/Dubai", "Mumbai": "Asia/Kolkata", "New Delhi": "Asia/Kolkata", "Bangkok": "Asia/Bangkok",
        "Jakarta": "Asia/Jakarta", "Singapore": "Asia/Singapore", "Beijing": "Asia/Shanghai",
        "Hong Kong": "Asia/Hong_Kong",
        "Taipei": "Asia/Taipei", "Tokyo": "Asia/Tokyo", "Osaka": "Asia/Tokyo", "Seoul": "Asia/Seoul",
        "Perth": "Australia/Perth", "Adelaide": "Australia/Adelaide", "Brisbane": "Australia/Brisbane",
        "Sydney": "Australia/Sydney", "Melbourne": "Australia/Melbourne", "Hobart": "Australia/Hobart",
        "Auckland": "Pacific/Auckland", "Wellington": "Pacific/Auckland",
        "Eastern Standard Time": "America/New_York", "Central Standard Time": "America/Chicago",
        "Mountain Standard Time": "America/Denver", "Pacific Standard Time": "America/Los_Angeles",
        "GMT Standard Time": "Europe/London", "W. Europe Standard Time": "Europe/Berlin",
        "Romance Standard Time": "Europe/Paris", "Central Europe Standard Time": "Europe/Budapest",
        "Central European Standard Time": "Europe/Warsaw", "China Standard Time": "Asia/Shanghai",
        "Tokyo Standard Time": "Asia/Tokyo", "AUS Eastern Standard Time": "Australia/Sydney",
        // PayPal writes these abbreviations next to each time.
        "EST": "America/New_York", "EDT": "America/New_York", "CDT": "America/Chicago", "MST": "America/Denver",
        "MDT": "America/Denver", "PST": "America/Los_Angeles", "PDT": "America/Los_Angeles", "BST": "Europe/London",
        "CET": "Europe/Berlin", "CEST": "Europe/Berlin", "JST": "Asia/Tokyo", "AEST": "Australia/Sydney",
        "AEDT": "Australia/Sydney",
    ]
}
