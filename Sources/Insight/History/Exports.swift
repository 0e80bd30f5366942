// The stores' functions throw `DatabaseFailure` and take a `Database`, so whoever uses a store needs these types too.
@_exported import SQLite
