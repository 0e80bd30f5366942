// The baseline for the delivery benchmark: a loop that does nothing but post bodies through libcurl's multi interface.
import CCurl
import Model

enum PlainPostLoop {
    /// Posts every record of `topic` to `url`, with `concurrency` requests in flight over persistent connections.
    static func post(_ topic: TierChangeTopic, to url: String, concurrency: Int) throws(TextFailure) {
        let multi = curl_multi_init()
        let headers = curl_slist_append(curl_slist_append(nil, "Content-Type: application/json"), "Expect:")
        let handles = (0..<min(concurrency, topic.count)).map { _ in curl_easy_init() }
        defer {
            for handle in handles {
                curl_multi_remove_handle(multi, handle)
                curl_easy_cleanup(handle)
            }
            curl_multi_cleanup(multi)
            curl_slist_free_all(headers)
        }
        var (started, finished) = (0, 0)
        func start(_ handle: UnsafeMutableRawPointer?) {
            let body = topic[started]
            started += 1
            rfmd_curl_set_long(handle, CURLOPT_POSTFIELDSIZE, body.count)
            rfmd_curl_set_pointer(handle, CURLOPT_POSTFIELDS, UnsafeMutableRawPointer(mutating: body.baseAddress))
            curl_multi_add_handle(multi, handle)
        }
        rfmd_curl_set_max_connections(multi, concurrency)
        for handle in handles {
            rfmd_curl_set_text(handle, CURLOPT_URL, url)
            rfmd_curl_set_text(handle, CURLOPT_PROXY, "")
            rfmd_curl_set_long(handle, CURLOPT_NOSIGNAL, 1)
            rfmd_curl_set_long(handle, CURLOPT_TIMEOUT_MS, 20_000)
            rfmd_curl_set_pointer(handle, CURLOPT_HTTPHEADER, headers)
            start(handle)
        }
        while finished < topic.count {
            var count: CInt = 0
            let (code, finishedBefore) = (curl_multi_perform(multi, &count), finished)
            guard code == CURLM_OK else { throw TextFailure(text: String(cString: curl_multi_strerror(code))) }
            while let message = curl_multi_info_read(multi, &count)?.pointee {
                guard message.data.result == CURLE_OK else {
                    throw TextFailure(text: String(cString: curl_easy_strerror(message.data.result)))
                }
                curl_multi_remove_handle(multi, message.easy_handle)
                finished += 1
                if started < topic.count { start(message.easy_handle) }
            }
            if finished == finishedBefore { curl_multi_poll(multi, nil, 0, 1_000, nil) }
        }
    }
}
