// Recognises the weekday that may stand before or after a date. The date alone decides the day.

enum Weekdays {
    /// Returns whether a normalised word is the full name of a weekday.
    static func isName(_ word: String) -> Bool { names.contains(word) }

    /// Returns whether a normalised word abbreviates a weekday, as `Tues`, `mié` and `Пн` do.
    static func isAbbreviation(_ word: String) -> Bool { abbreviations.contains(word) }

    /// Removes a Chinese, Japanese or Korean weekday from a word. No space separates it from its neighbours, as in
    /// `14日星期五下午3:00`.
    static func removingIdeographs(from word: String) -> String {
        word.utf8.contains { $0 >= 0xE3 } ? word.filter { !ideographs.contains($0) } : word
    }

    private static let ideographs = Set("星期礼拜禮周週一二三四五六天日月火水木金土曜월화수목금토일요 ")

    private static let names = words(
        """
        monday tuesday wednesday thursday friday saturday sunday montag dienstag mittwoch donnerstag freitag samstag \
        sonnabend sonntag lundi mardi mercredi jeudi vendredi samedi dimanche lunes martes miércoles jueves viernes sábado \
        domingo lunedì martedì mercoledì giovedì venerdì sabato domenica segunda terça quarta quinta sexta feira maandag \
        dinsdag woensdag donderdag vrijdag zaterdag zondag måndag tisdag tirsdag onsdag torsdag fredag lördag söndag \
        maanantai tiistai keskiviikko torstai perjantai lauantai sunnuntai poniedziałek wtorek środa czwartek piątek sobota \
        niedziela pondělí úterý středa čtvrtek pátek neděle hétfő kedd szerda csütörtök péntek szombat vasárnap luni marți \
        miercuri joi vineri sâmbătă duminică pazartesi salı çarşamba perşembe cuma cumartesi pazar senin selasa rabu kamis \
        jumat sabtu minggu thứ hai ba tư năm sáu bảy chủ nhật понедельник вторник среда четверг пятница суббота воскресенье \
        δευτέρα τρίτη τετάρτη πέμπτη παρασκευή σάββατο κυριακή الاثنين الإثنين الثلاثاء الأربعاء الخميس الجمعة السبت الأحد \
        יום ראשון שני שלישי רביעי חמישי שישי שבת วันจันทร์ วันอังคาร วันพุธ วันพฤหัสบดี วันศุกร์ วันเสาร์ วันอาทิตย์
        """)

    /// The first two to five letters of each name, and the abbreviations that skip letters.
    private static let abbreviations = words("weds pn wt pt sb nd pzt cmt cts cn пн вт ср чт пт сб вс").union(
        names.flatMap { name in (2...5).map { String(name.prefix($0)) } })

    private static func words(_ list: String) -> Set<String> {
        Set(list.split(separator: " ").map { ColumnName.normalised(String($0)) })
    }
}
