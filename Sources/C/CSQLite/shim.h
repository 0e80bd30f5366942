// Exposes SQLite to Swift, with wrappers for the constants that are defined as casts, which Swift cannot import.
#pragma once
#include <sqlite3.h>

// SQLITE_TRANSIENT makes SQLite copy the bound value.
static inline int rfmd_sqlite_bind_text(sqlite3_stmt *statement, int place, const char *text, int length) {
  return sqlite3_bind_text(statement, place, text, length, SQLITE_TRANSIENT);
}

static inline int rfmd_sqlite_bind_bytes(sqlite3_stmt *statement, int place, const void *bytes, int length) {
  return length == 0 ? sqlite3_bind_zeroblob(statement, place, 0)
                     : sqlite3_bind_blob(statement, place, bytes, length, SQLITE_TRANSIENT);
}
