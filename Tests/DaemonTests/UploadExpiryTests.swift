// Tests that an upload which nobody continues is deleted. Tests/Serve/uploads.py tests the rest against `rfmd serve`.
import Config
import Foundation
import Settings
import Telemetry
import TestSupport
import Testing
import Threads
import Worker

@testable import Cockpit
@testable import CockpitService
@testable import Reporting

@Suite struct UploadExpiryTests {
    @Test func anIdleUploadIsDeletedAfterAnHourAndThenForgotten() throws {
        let folder = try TemporaryFolder()
        var settings = Configuration.adaptive.settings
        settings.cockpit.folder.value = folder.url.path
        let uploads = UploadCoordinator(settings, Logger())
        let (before, hour) = (TrustedClock.monotonic(), Int64(3_600_000))
        _ = try uploads.create([Upload.File(name: "week.csv", size: 10)], author: "mei")
        func isStored() -> Bool { FileManager.default.fileExists(atPath: folder.url("uploads/week.csv").path) }

        uploads.expire(now: before + hour - 1)
        #expect(isStored() && uploads.current?.state == .receiving)
        uploads.expire(now: TrustedClock.monotonic() + hour)
        #expect(!isStored() && uploads.current?.failure?.code == .expired)
        uploads.expire(now: TrustedClock.monotonic() + hour)
        #expect(uploads.current == nil)
    }
}
