// What rfmd sees of SQLite, and functions for its constants that are casts.
#pragma once
#include <sqlite3.h>

// SQLite copies what is bound.
static inline int rfmd_sqlite_bind_text(sqlite3_stmt *statement, int place, const char *text, int length) {
  return sqlite3_bind_text(statement, place, text, length, SQLITE_TRANSIENT);
}

static inline int rfmd_sqlite_bind_bytes(sqlite3_stmt *statement, int place, const void *bytes, int length) {
  return length == 0 ? sqlite3_bind_zeroblob(statement, place, 0)
                     : sqlite3_bind_blob(statement, place, bytes, length, SQLITE_TRANSIENT);
}
