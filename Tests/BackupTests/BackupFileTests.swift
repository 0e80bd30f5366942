// Tests the backup file.
