/** Generated from src/schema by `bun run generate`; do not edit. */
import type { Migrations } from "../file/migrate.ts"

export const dataMigrations: Migrations = {
  "oldest": 5,
  "createRecords": "CREATE TABLE IF NOT EXISTS \"__drizzle_migrations\" ( id SERIAL PRIMARY KEY, hash text NOT NULL, created_at numeric )",
  "lastRecord": "SELECT id, hash, created_at FROM \"__drizzle_migrations\" ORDER BY created_at DESC LIMIT 1",
  "create": "CREATE TABLE \"store_info\" (\"name\" TEXT PRIMARY KEY NOT NULL, \"value\" TEXT NOT NULL) WITHOUT ROWID, STRICT;CREATE TABLE \"blocks\" (\"id\" INTEGER PRIMARY KEY NOT NULL, \"data\" BLOB NOT NULL) STRICT",
  "versions": [
    {
      "script": "",
      "record": "INSERT INTO \"__drizzle_migrations\" (\"hash\", \"created_at\") VALUES('data_0001', 1)"
    },
    {
      "script": "",
      "record": "INSERT INTO \"__drizzle_migrations\" (\"hash\", \"created_at\") VALUES('data_0002', 2)"
    },
    {
      "script": "",
      "record": "INSERT INTO \"__drizzle_migrations\" (\"hash\", \"created_at\") VALUES('data_0003', 3)"
    },
    {
      "script": "",
      "record": "INSERT INTO \"__drizzle_migrations\" (\"hash\", \"created_at\") VALUES('data_0004', 4)"
    },
    {
      "script": "",
      "record": "INSERT INTO \"__drizzle_migrations\" (\"hash\", \"created_at\") VALUES('data_0005', 5)"
    }
  ]
}

export const raftMigrations: Migrations = {
  "oldest": 1,
  "createRecords": "CREATE TABLE IF NOT EXISTS \"__drizzle_migrations\" ( id SERIAL PRIMARY KEY, hash text NOT NULL, created_at numeric )",
  "lastRecord": "SELECT id, hash, created_at FROM \"__drizzle_migrations\" ORDER BY created_at DESC LIMIT 1",
  "create": "CREATE TABLE \"store_info\" (\"name\" TEXT PRIMARY KEY NOT NULL, \"value\" TEXT NOT NULL) WITHOUT ROWID, STRICT;CREATE TABLE \"raft_entry\" (\"seq\" INTEGER PRIMARY KEY NOT NULL, \"group_id\" INTEGER NOT NULL, \"log_index\" INTEGER NOT NULL, \"term\" INTEGER NOT NULL, \"kind\" INTEGER NOT NULL, \"sum\" INTEGER NOT NULL, \"data\" BLOB NOT NULL) STRICT;CREATE TABLE \"raft_group\" (\"group_id\" INTEGER PRIMARY KEY NOT NULL, \"truncated_index\" INTEGER NOT NULL, \"truncated_term\" INTEGER NOT NULL, \"first_seq\" INTEGER NOT NULL, \"sum\" INTEGER NOT NULL, \"state\" BLOB) STRICT;CREATE VIEW \"raft_entry_readable\" AS WITH entry AS (\n  SELECT\n    \"raft_entry\".*,\n    min(\"raft_entry\".\"log_index\") OVER (\n      PARTITION BY \"raft_entry\".\"group_id\" ORDER BY \"raft_entry\".\"seq\" ROWS BETWEEN 1 FOLLOWING AND UNBOUNDED FOLLOWING\n    ) AS replaced_from\n  FROM \"raft_entry\"\n  JOIN \"raft_group\" ON \"raft_group\".\"group_id\" = \"raft_entry\".\"group_id\"\n  WHERE \"raft_entry\".\"seq\" >= \"raft_group\".\"first_seq\" AND \"raft_entry\".\"log_index\" > \"raft_group\".\"truncated_index\"\n)\nSELECT \"group_id\", \"log_index\", \"term\", \"kind\", length(\"data\") AS data_bytes, hex(substr(\"data\", 1, 64)) AS data_start_hex\nFROM entry\nWHERE replaced_from IS NULL OR replaced_from > \"log_index\"\nORDER BY \"group_id\", \"log_index\"",
  "versions": [
    {
      "script": "",
      "record": "INSERT INTO \"__drizzle_migrations\" (\"hash\", \"created_at\") VALUES('raft_0001', 1)"
    },
    {
      "script": "DROP VIEW \"raft_entry_readable\";ALTER TABLE \"raft_entry\" RENAME TO \"raft_entry_old\";CREATE TABLE \"raft_entry\" (\"seq\" INTEGER PRIMARY KEY NOT NULL, \"group_id\" INTEGER NOT NULL, \"log_index\" INTEGER NOT NULL, \"term\" INTEGER NOT NULL, \"kind\" INTEGER NOT NULL, \"sum\" INTEGER NOT NULL, \"data\" BLOB NOT NULL) STRICT;INSERT INTO \"raft_entry\" (\"seq\", \"group_id\", \"log_index\", \"term\", \"kind\", \"sum\", \"data\") SELECT \"seq\", \"group_id\", \"log_index\", \"term\", \"kind\", entry_sum(\"seq\", \"group_id\", \"log_index\", \"term\", \"kind\", \"data\"), \"data\" FROM \"raft_entry_old\" ORDER BY \"seq\";DROP TABLE \"raft_entry_old\";ALTER TABLE \"raft_group\" RENAME TO \"raft_group_old\";CREATE TABLE \"raft_group\" (\"group_id\" INTEGER PRIMARY KEY NOT NULL, \"truncated_index\" INTEGER NOT NULL, \"truncated_term\" INTEGER NOT NULL, \"first_seq\" INTEGER NOT NULL, \"sum\" INTEGER NOT NULL, \"state\" BLOB) STRICT;INSERT INTO \"raft_group\" (\"group_id\", \"truncated_index\", \"truncated_term\", \"first_seq\", \"sum\", \"state\") SELECT \"group_id\", \"truncated_index\", \"truncated_term\", \"first_seq\", group_sum(\"group_id\", \"truncated_index\", \"truncated_term\", \"first_seq\", \"state\"), \"state\" FROM \"raft_group_old\" ORDER BY \"group_id\";DROP TABLE \"raft_group_old\";CREATE VIEW \"raft_entry_readable\" AS WITH entry AS (\n  SELECT\n    \"raft_entry\".*,\n    min(\"raft_entry\".\"log_index\") OVER (\n      PARTITION BY \"raft_entry\".\"group_id\" ORDER BY \"raft_entry\".\"seq\" ROWS BETWEEN 1 FOLLOWING AND UNBOUNDED FOLLOWING\n    ) AS replaced_from\n  FROM \"raft_entry\"\n  JOIN \"raft_group\" ON \"raft_group\".\"group_id\" = \"raft_entry\".\"group_id\"\n  WHERE \"raft_entry\".\"seq\" >= \"raft_group\".\"first_seq\" AND \"raft_entry\".\"log_index\" > \"raft_group\".\"truncated_index\"\n)\nSELECT \"group_id\", \"log_index\", \"term\", \"kind\", length(\"data\") AS data_bytes, hex(substr(\"data\", 1, 64)) AS data_start_hex\nFROM entry\nWHERE replaced_from IS NULL OR replaced_from > \"log_index\"\nORDER BY \"group_id\", \"log_index\"",
      "record": "INSERT INTO \"__drizzle_migrations\" (\"hash\", \"created_at\") VALUES('raft_0002', 2)"
    },
    {
      "script": "DROP VIEW \"raft_entry_readable\";CREATE VIEW \"raft_entry_readable\" AS WITH entry AS (\n  SELECT\n    \"raft_entry\".*,\n    min(\"raft_entry\".\"log_index\") OVER (\n      PARTITION BY \"raft_entry\".\"group_id\" ORDER BY \"raft_entry\".\"seq\" ROWS BETWEEN 1 FOLLOWING AND UNBOUNDED FOLLOWING\n    ) AS replaced_from\n  FROM \"raft_entry\"\n  JOIN \"raft_group\" ON \"raft_group\".\"group_id\" = \"raft_entry\".\"group_id\"\n  WHERE \"raft_entry\".\"seq\" >= \"raft_group\".\"first_seq\" AND \"raft_entry\".\"log_index\" > \"raft_group\".\"truncated_index\"\n)\nSELECT \"group_id\", \"log_index\", \"term\", \"kind\", length(\"data\") AS data_bytes, hex(substr(\"data\", 1, 64)) AS data_start_hex\nFROM entry\nWHERE replaced_from IS NULL OR replaced_from > \"log_index\"\nORDER BY \"group_id\", \"log_index\"",
      "record": "INSERT INTO \"__drizzle_migrations\" (\"hash\", \"created_at\") VALUES('raft_0003', 3)"
    }
  ]
}
