/** Generated from src/schema by `bun run generate`; do not edit. */
import type { Migrations } from "../file/migrate.ts"

const sql0 = (): string => "CREATE TABLE IF NOT EXISTS \"__drizzle_migrations\" ( id SERIAL PRIMARY KEY, hash text NOT NULL, created_at numeric )"

const sql1 = (): string => "CREATE TABLE \"store_info\" (\"name\" TEXT PRIMARY KEY NOT NULL, \"value\" TEXT NOT NULL) WITHOUT ROWID, STRICT"

const sql2 = (cf: string): string => "CREATE TABLE \"cf_" + cf + "\" (\"id\" INTEGER PRIMARY KEY NOT NULL, \"key\" BLOB NOT NULL UNIQUE, \"sum\" INTEGER NOT NULL, \"value\" BLOB NOT NULL) STRICT"

const sql3 = (cf: string): string => "CREATE TABLE \"cf_" + cf + "\" (\"key\" BLOB PRIMARY KEY NOT NULL, \"sum\" INTEGER NOT NULL, \"value\" BLOB NOT NULL) WITHOUT ROWID, STRICT"

const sql4 = (cf: string): string => "CREATE VIEW \"cf_" + cf + "_readable\" AS SELECT\n  hex(\"key\") AS key_hex,\n  (\n    WITH RECURSIVE printed (i, text) AS (\n      SELECT 0, ''\n      UNION ALL\n      SELECT i + 1, text || CASE\n        WHEN substr(hex(\"key\"), 2 * i + 1, 2) BETWEEN '20' AND '7E' THEN CAST(substr(\"key\", i + 1, 1) AS TEXT)\n        ELSE '.'\n      END\n      FROM printed\n      WHERE i < length(\"key\")\n    )\n    SELECT text FROM printed WHERE i = length(\"key\")\n  ) AS key_text,\n  length(\"value\") AS value_bytes,\n  hex(substr(\"value\", 1, 64)) AS value_start_hex\nFROM \"cf_" + cf + "\""

const sql5 = (cf: string): string => "INSERT INTO \"cf_" + cf + "\" (\"key\", \"sum\", \"value\") SELECT \"key\", row_sum(\"key\", \"value\"), \"value\" FROM \"cf_" + cf + "_old\" ORDER BY \"key\""

const sql6 = (): string => "CREATE TABLE \"raft_entry\" (\"seq\" INTEGER PRIMARY KEY NOT NULL, \"group_id\" INTEGER NOT NULL, \"log_index\" INTEGER NOT NULL, \"term\" INTEGER NOT NULL, \"kind\" INTEGER NOT NULL, \"sum\" INTEGER NOT NULL, \"data\" BLOB NOT NULL) STRICT"

const sql7 = (): string => "CREATE TABLE \"raft_group\" (\"group_id\" INTEGER PRIMARY KEY NOT NULL, \"truncated_index\" INTEGER NOT NULL, \"truncated_term\" INTEGER NOT NULL, \"first_seq\" INTEGER NOT NULL, \"sum\" INTEGER NOT NULL, \"state\" BLOB) STRICT"

const sql8 = (): string => "CREATE VIEW \"raft_entry_readable\" AS WITH entry AS (\n  SELECT\n    \"raft_entry\".*,\n    min(\"raft_entry\".\"log_index\") OVER (\n      PARTITION BY \"raft_entry\".\"group_id\" ORDER BY \"raft_entry\".\"seq\" ROWS BETWEEN 1 FOLLOWING AND UNBOUNDED FOLLOWING\n    ) AS replaced_from\n  FROM \"raft_entry\"\n  JOIN \"raft_group\" ON \"raft_group\".\"group_id\" = \"raft_entry\".\"group_id\"\n  WHERE \"raft_entry\".\"seq\" >= \"raft_group\".\"first_seq\" AND \"raft_entry\".\"log_index\" > \"raft_group\".\"truncated_index\"\n)\nSELECT \"group_id\", \"log_index\", \"term\", \"kind\", length(\"data\") AS data_bytes, hex(substr(\"data\", 1, 64)) AS data_start_hex\nFROM entry\nWHERE replaced_from IS NULL OR replaced_from > \"log_index\"\nORDER BY \"group_id\", \"log_index\""

export const dataMigrations: Migrations = {
  "createRecords": sql0(),
  "lastRecord": "SELECT id, hash, created_at FROM \"__drizzle_migrations\" ORDER BY created_at DESC LIMIT 1",
  "create": sql1() + ";" + sql2("default") + ";" + sql3("lock") + ";" + sql3("write") + ";" + sql3("raft") + ";" + sql2("raw") + ";" + sql3("raw_lock") + ";" + sql3("raw_write") + ";" + sql4("default") + ";" + sql4("lock") + ";" + sql4("write") + ";" + sql4("raft") + ";" + sql4("raw") + ";" + sql4("raw_lock") + ";" + sql4("raw_write"),
  "versions": [
    {
      "script": "",
      "record": "INSERT INTO \"__drizzle_migrations\" (\"hash\", \"created_at\") VALUES('data_0001', 1)"
    },
    {
      "script": "DROP VIEW \"cf_default_readable\"" + ";" + "DROP VIEW \"cf_lock_readable\"" + ";" + "DROP VIEW \"cf_write_readable\"" + ";" + "DROP VIEW \"cf_raft_readable\"" + ";" + "ALTER TABLE \"cf_default\" RENAME TO \"cf_default_old\"" + ";" + sql3("default") + ";" + sql5("default") + ";" + "DROP TABLE \"cf_default_old\"" + ";" + "ALTER TABLE \"cf_lock\" RENAME TO \"cf_lock_old\"" + ";" + sql3("lock") + ";" + sql5("lock") + ";" + "DROP TABLE \"cf_lock_old\"" + ";" + "ALTER TABLE \"cf_write\" RENAME TO \"cf_write_old\"" + ";" + sql3("write") + ";" + sql5("write") + ";" + "DROP TABLE \"cf_write_old\"" + ";" + "ALTER TABLE \"cf_raft\" RENAME TO \"cf_raft_old\"" + ";" + sql3("raft") + ";" + sql5("raft") + ";" + "DROP TABLE \"cf_raft_old\"" + ";" + sql4("default") + ";" + sql4("lock") + ";" + sql4("write") + ";" + sql4("raft"),
      "record": "INSERT INTO \"__drizzle_migrations\" (\"hash\", \"created_at\") VALUES('data_0002', 2)"
    },
    {
      "script": "DROP VIEW \"cf_default_readable\"" + ";" + "DROP VIEW \"cf_lock_readable\"" + ";" + "DROP VIEW \"cf_write_readable\"" + ";" + "DROP VIEW \"cf_raft_readable\"" + ";" + "ALTER TABLE \"cf_default\" RENAME TO \"cf_default_old\"" + ";" + sql2("default") + ";" + "INSERT INTO \"cf_default\" (\"key\", \"sum\", \"value\") SELECT \"key\", \"sum\", \"value\" FROM \"cf_default_old\" ORDER BY \"key\"" + ";" + "DROP TABLE \"cf_default_old\"" + ";" + sql4("default") + ";" + sql4("lock") + ";" + sql4("write") + ";" + sql4("raft"),
      "record": "INSERT INTO \"__drizzle_migrations\" (\"hash\", \"created_at\") VALUES('data_0003', 3)"
    },
    {
      "script": "DROP VIEW \"cf_default_readable\"" + ";" + "DROP VIEW \"cf_lock_readable\"" + ";" + "DROP VIEW \"cf_write_readable\"" + ";" + "DROP VIEW \"cf_raft_readable\"" + ";" + sql2("raw") + ";" + sql3("raw_lock") + ";" + sql3("raw_write") + ";" + sql4("default") + ";" + sql4("lock") + ";" + sql4("write") + ";" + sql4("raft") + ";" + sql4("raw") + ";" + sql4("raw_lock") + ";" + sql4("raw_write"),
      "record": "INSERT INTO \"__drizzle_migrations\" (\"hash\", \"created_at\") VALUES('data_0004', 4)"
    }
  ]
}

export const raftMigrations: Migrations = {
  "createRecords": sql0(),
  "lastRecord": "SELECT id, hash, created_at FROM \"__drizzle_migrations\" ORDER BY created_at DESC LIMIT 1",
  "create": sql1() + ";" + sql6() + ";" + sql7() + ";" + sql8(),
  "versions": [
    {
      "script": "",
      "record": "INSERT INTO \"__drizzle_migrations\" (\"hash\", \"created_at\") VALUES('raft_0001', 1)"
    },
    {
      "script": "DROP VIEW \"raft_entry_readable\"" + ";" + "ALTER TABLE \"raft_entry\" RENAME TO \"raft_entry_old\"" + ";" + sql6() + ";" + "INSERT INTO \"raft_entry\" (\"seq\", \"group_id\", \"log_index\", \"term\", \"kind\", \"sum\", \"data\") SELECT \"seq\", \"group_id\", \"log_index\", \"term\", \"kind\", entry_sum(\"seq\", \"group_id\", \"log_index\", \"term\", \"kind\", \"data\"), \"data\" FROM \"raft_entry_old\" ORDER BY \"seq\"" + ";" + "DROP TABLE \"raft_entry_old\"" + ";" + "ALTER TABLE \"raft_group\" RENAME TO \"raft_group_old\"" + ";" + sql7() + ";" + "INSERT INTO \"raft_group\" (\"group_id\", \"truncated_index\", \"truncated_term\", \"first_seq\", \"sum\", \"state\") SELECT \"group_id\", \"truncated_index\", \"truncated_term\", \"first_seq\", group_sum(\"group_id\", \"truncated_index\", \"truncated_term\", \"first_seq\", \"state\"), \"state\" FROM \"raft_group_old\" ORDER BY \"group_id\"" + ";" + "DROP TABLE \"raft_group_old\"" + ";" + sql8(),
      "record": "INSERT INTO \"__drizzle_migrations\" (\"hash\", \"created_at\") VALUES('raft_0002', 2)"
    },
    {
      "script": "DROP VIEW \"raft_entry_readable\"" + ";" + sql8(),
      "record": "INSERT INTO \"__drizzle_migrations\" (\"hash\", \"created_at\") VALUES('raft_0003', 3)"
    }
  ]
}
