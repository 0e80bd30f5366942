// Exposes libcurl to Swift, with wrappers for its variadic functions.
#pragma once
#include <curl/curl.h>
#include <stdint.h>

static inline CURLcode rfmd_curl_set_long(CURL *transfer, CURLoption option, long value) {
  return curl_easy_setopt(transfer, option, value);
}

// libcurl copies string options. A pointer option must stay valid for the whole transfer.
static inline CURLcode rfmd_curl_set_text(CURL *transfer, CURLoption option, const char *text) {
  return curl_easy_setopt(transfer, option, text);
}

static inline CURLcode rfmd_curl_set_pointer(CURL *transfer, CURLoption option, void *pointer) {
  return curl_easy_setopt(transfer, option, pointer);
}

typedef size_t (*rfmd_curl_write_callback)(char *bytes, size_t size, size_t count, void *context);

// Sets the write callback, which is called with each chunk of the response body and with `context`.
static inline CURLcode rfmd_curl_set_write_callback(CURL *transfer, rfmd_curl_write_callback callback, void *context) {
  CURLcode code = curl_easy_setopt(transfer, CURLOPT_WRITEFUNCTION, callback);
  return code == CURLE_OK ? curl_easy_setopt(transfer, CURLOPT_WRITEDATA, context) : code;
}

// Sets the callback that opens the socket for each resolved address, or refuses to.
static inline CURLcode rfmd_curl_set_open_socket_callback(
    CURL *transfer, curl_opensocket_callback callback, void *context) {
  CURLcode code = curl_easy_setopt(transfer, CURLOPT_OPENSOCKETFUNCTION, callback);
  return code == CURLE_OK ? curl_easy_setopt(transfer, CURLOPT_OPENSOCKETDATA, context) : code;
}

// Sets the callback that runs when a connection is ready, just before the request is written to it.
static inline CURLcode rfmd_curl_set_prerequest_callback(CURL *transfer, curl_prereq_callback callback, void *context) {
  CURLcode code = curl_easy_setopt(transfer, CURLOPT_PREREQFUNCTION, callback);
  return code == CURLE_OK ? curl_easy_setopt(transfer, CURLOPT_PREREQDATA, context) : code;
}

// Returns CURLAUTH_BEARER, a macro that Swift does not import.
static inline long rfmd_curl_bearer_auth(void) { return (long)CURLAUTH_BEARER; }

// Sets how many connections a multi handle keeps open.
static inline CURLMcode rfmd_curl_set_max_connections(CURLM *multi, long count) {
  return curl_multi_setopt(multi, CURLMOPT_MAXCONNECTS, count);
}

// Returns the response's `Retry-After` in seconds from now, or 0 if it has none. A date in the past may be negative.
static inline int64_t rfmd_curl_retry_after(CURL *transfer) {
  curl_off_t seconds = 0;
  curl_easy_getinfo(transfer, CURLINFO_RETRY_AFTER, &seconds);
  return seconds;
}

// Returns the HTTP status of the response, or 0 if there was no response.
static inline long rfmd_curl_status(CURL *transfer) {
  long status = 0;
  curl_easy_getinfo(transfer, CURLINFO_RESPONSE_CODE, &status);
  return status;
}

static inline long rfmd_curl_connect_status(CURL *transfer) {
  long status = 0;
  curl_easy_getinfo(transfer, CURLINFO_HTTP_CONNECTCODE, &status);
  return status;
}
