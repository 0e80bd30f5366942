// Exposes libcurl to Swift, with wrappers for its variadic functions.
#pragma once
#include <curl/curl.h>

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

typedef size_t (*rfmd_curl_taker)(char *bytes, size_t one, size_t count, void *receiver);

// Sets the write callback. `taker` is called with each chunk of the response body and with `receiver`.
static inline CURLcode rfmd_curl_set_taker(CURL *transfer, rfmd_curl_taker taker, void *receiver) {
  CURLcode code = curl_easy_setopt(transfer, CURLOPT_WRITEFUNCTION, taker);
  return code == CURLE_OK ? curl_easy_setopt(transfer, CURLOPT_WRITEDATA, receiver) : code;
}

// Returns the HTTP status of the response, or 0 if there was no response.
static inline long rfmd_curl_status(CURL *transfer) {
  long status = 0;
  curl_easy_getinfo(transfer, CURLINFO_RESPONSE_CODE, &status);
  return status;
}
