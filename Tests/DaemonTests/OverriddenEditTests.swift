// Tests what becomes of an edit once the configuration file changes its object.
import Model
import TestSupport
import Testing
import Worker

@testable import Cockpit
@testable import Daemon

@Suite struct OverriddenEditTests {
    @Test func aCopiedEditOutlastsAForgottenReload() throws {
        let (shop, copied) = (try EditedShop(), EditedShop.text.replacing(">= 8", with: ">= 7"))
        let rungs = #"{"rungs":[{"name":"top","when":"orders_total >= 7"},{"name":"rest"}]}"#
        try shop.post(#""changes":[{"kind":"ladder","name":"tier","definition":\#(rungs)}]"#)
        shop.shards.start([try EditedShop.replay(copied)])
        try shop.rewriteFile(copied)
        var options = Cockpit.Options()
        options.editor = shop
        options.now = { TrustedClock.systemClocks().real + 2 * CivilTime.millisecondsPerDay }
        Cockpit(shop.shards, options).retireEdits()
        // The daemon still has the first file.
        try shop.rewriteFile(EditedShop.text)
        withKnownIssue("the cockpit assumes a reload after a day") { #expect(shop.threshold == "orders_total >= 7") }
    }
}
