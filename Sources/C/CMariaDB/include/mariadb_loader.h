// Loads MariaDB's client library on first use, so that rfmd starts without it.
#pragma once

#include <mariadb/mysql.h>

#define RFMD_MARIADB_FUNCTIONS(X) \
    X(mysql_server_init) X(mysql_init) X(mysql_options) X(mysql_real_connect) X(mysql_query) \
    X(mysql_errno) X(mysql_error) X(mysql_get_socket) X(mysql_thread_id) X(mariadb_cancel) X(mysql_close) \
    X(mysql_stmt_init) X(mysql_stmt_prepare) X(mysql_stmt_param_count) X(mysql_stmt_field_count) \
    X(mysql_stmt_bind_param) X(mysql_stmt_execute) \
    X(mysql_stmt_result_metadata) X(mysql_fetch_fields) X(mysql_free_result) \
    X(mysql_stmt_bind_result) X(mysql_stmt_fetch) X(mysql_stmt_fetch_column) \
    X(mysql_stmt_errno) X(mysql_stmt_error) X(mysql_stmt_close)

struct rfmd_mariadb {
#define RFMD_DECLARE(name) __typeof__(name) *name;
    RFMD_MARIADB_FUNCTIONS(RFMD_DECLARE)
#undef RFMD_DECLARE
};

// Returns the library's functions, or NULL if it cannot be loaded. A later call tries again, so installing the library
// needs no restart. Any thread may call it.
const struct rfmd_mariadb *rfmd_mariadb_load(void);
