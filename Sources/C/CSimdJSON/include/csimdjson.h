// A C interface to simdjson. It validates a whole record and extracts the values that a plan of JSON pointers names.
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef enum {
  CSJ_ABSENT = 0,
  CSJ_NULL = 1,
  CSJ_STRING = 2,
  CSJ_NUMBER = 3,
  CSJ_BOOLEAN = 4,
  CSJ_CONTAINER = 5,
} csj_type;

// `bytes` holds the unescaped contents of a string, or the source text of a number, boolean or array. It is valid until
// the next call on the parser.
typedef struct {
  const char *bytes;
  uint32_t length;
  uint32_t type;
} csj_value;

typedef struct csj_plan csj_plan;
typedef struct csj_parser csj_parser;

csj_plan *csj_plan_new(void);
// Adds a JSON pointer (RFC 6901). Returns the slot of its value, or -1 if the pointer is invalid.
int csj_plan_add(csj_plan *plan, const char *pointer, size_t length);
void csj_plan_free(csj_plan *plan);

csj_parser *csj_parser_new(uint32_t depth);
// Copies a record into the queue that csj_next reads, because parsing several records together is faster. Once one
// record has been read, all of them must be read before another is added. Otherwise the process aborts, because
// csj_next would return the values of the wrong record.
void csj_add(csj_parser *parser, const void *json, size_t length);
// Parses the oldest unread record, which must be `json`, and writes one value per slot. Returns false if the record is
// not a JSON object or exceeds the parser's depth. If a key is repeated, the last value wins.
bool csj_next(csj_parser *parser, const csj_plan *plan, const void *json, csj_value *values);

// A node of a tree that is stored as a flat array. The children of an object or array follow it directly, and its next
// sibling is `span` nodes further on.
typedef struct {
  // As in csj_value. For an object or an array, this is its whole source text.
  const char *bytes;
  // The node's key in its parent object.
  const char *key;
  uint32_t length;
  uint32_t key_length;
  // The distance to the next sibling: 1 plus the number of descendants.
  uint32_t span;
  uint8_t type;
  // For a container, whether it is an array rather than an object.
  bool is_array;
} csj_node;

// Parses one JSON value of any type into a tree, which is valid until the next call on the parser. Returns NULL if the
// input is not valid JSON or is nested too deeply.
const csj_node *csj_tree(csj_parser *parser, const void *json, size_t length);
void csj_parser_free(csj_parser *parser);

#ifdef __cplusplus
}
#endif
