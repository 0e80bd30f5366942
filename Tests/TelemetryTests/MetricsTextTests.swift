// Tests the Prometheus text exposition format.
import Telemetry
import Testing

@Suite struct MetricsTextTests {
    @Test func writesCountersAndGauges() {
        var metrics = MetricsText()
        metrics.add("a_total", .counter, "Things.", 12_345_678_901)
        metrics.add("none", .gauge, "Nothing to tell.", [])
        metrics.add(
            "b_seconds", .gauge, "Times.",
            [([("name", "x\"\\\n金"), ("n", "1")], 0.25), ([("name", ""), ("n", "2")], .infinity)])
        #expect(
            metrics.text == """
                # HELP a_total Things.
                # TYPE a_total counter
                a_total 12345678901
                # HELP b_seconds Times.
                # TYPE b_seconds gauge
                b_seconds{name="x\\"\\\\\\n金",n="1"} 0.25
                b_seconds{name="",n="2"} +Inf

                """)
    }

    @Test func histogramBucketsAreCumulative() {
        var metrics = MetricsText()
        metrics.addHistogram("c_seconds", "Waits.", [(0.5, 3), (1, 2)], count: 6, sum: 9.5)
        #expect(
            metrics.text == """
                # HELP c_seconds Waits.
                # TYPE c_seconds histogram
                c_seconds_bucket{le="0.5"} 3
                c_seconds_bucket{le="1"} 5
                c_seconds_bucket{le="+Inf"} 6
                c_seconds_sum 9.5
                c_seconds_count 6

                """)
    }
}
