// Exposes librdkafka's mock cluster to the tests that make a broker slow or fail.
#pragma once
#include <librdkafka/rdkafka.h>
#include <librdkafka/rdkafka_mock.h>
