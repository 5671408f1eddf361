/** Generated from src/queries by `bun run generate`; do not edit. */
import type { ColumnFamily } from "@reefkv/engine"

export const anyRow = (): string => "SELECT 1 WHERE EXISTS (SELECT \"cf_default\".\"key\" FROM \"cf_default\") OR EXISTS (SELECT \"cf_lock\".\"key\" FROM \"cf_lock\") OR EXISTS (SELECT \"cf_write\".\"key\" FROM \"cf_write\") OR EXISTS (SELECT \"cf_raft\".\"key\" FROM \"cf_raft\")"

export const copyFile = (): string => "VACUUM INTO ?"

const deleteRangeTexts = {
  "default,false": "delete from \"cf_default\" where \"cf_default\".\"key\" >= ?",
  "default,true": "delete from \"cf_default\" where (\"cf_default\".\"key\" >= ? and \"cf_default\".\"key\" < ?)",
  "lock,false": "delete from \"cf_lock\" where \"cf_lock\".\"key\" >= ?",
  "lock,true": "delete from \"cf_lock\" where (\"cf_lock\".\"key\" >= ? and \"cf_lock\".\"key\" < ?)",
  "write,false": "delete from \"cf_write\" where \"cf_write\".\"key\" >= ?",
  "write,true": "delete from \"cf_write\" where (\"cf_write\".\"key\" >= ? and \"cf_write\".\"key\" < ?)",
  "raft,false": "delete from \"cf_raft\" where \"cf_raft\".\"key\" >= ?",
  "raft,true": "delete from \"cf_raft\" where (\"cf_raft\".\"key\" >= ? and \"cf_raft\".\"key\" < ?)",
  "raw,false": "delete from \"cf_raw\" where \"cf_raw\".\"key\" >= ?",
  "raw,true": "delete from \"cf_raw\" where (\"cf_raw\".\"key\" >= ? and \"cf_raw\".\"key\" < ?)",
  "raw_lock,false": "delete from \"cf_raw_lock\" where \"cf_raw_lock\".\"key\" >= ?",
  "raw_lock,true": "delete from \"cf_raw_lock\" where (\"cf_raw_lock\".\"key\" >= ? and \"cf_raw_lock\".\"key\" < ?)",
  "raw_write,false": "delete from \"cf_raw_write\" where \"cf_raw_write\".\"key\" >= ?",
  "raw_write,true": "delete from \"cf_raw_write\" where (\"cf_raw_write\".\"key\" >= ? and \"cf_raw_write\".\"key\" < ?)"
}
export const deleteRange = (cf: ColumnFamily, hasEnd: boolean): string => deleteRangeTexts[`${cf},${hasEnd}`]

const deleteRowTexts = {
  "default": "delete from \"cf_default\" where \"cf_default\".\"key\" = ?",
  "lock": "delete from \"cf_lock\" where \"cf_lock\".\"key\" = ?",
  "write": "delete from \"cf_write\" where \"cf_write\".\"key\" = ?",
  "raft": "delete from \"cf_raft\" where \"cf_raft\".\"key\" = ?",
  "raw": "delete from \"cf_raw\" where \"cf_raw\".\"key\" = ?",
  "raw_lock": "delete from \"cf_raw_lock\" where \"cf_raw_lock\".\"key\" = ?",
  "raw_write": "delete from \"cf_raw_write\" where \"cf_raw_write\".\"key\" = ?"
}
export const deleteRow = (cf: ColumnFamily): string => deleteRowTexts[`${cf}`]

const getRowTexts = {
  "default": "select \"value\", \"sum\" from \"cf_default\" where \"cf_default\".\"key\" = ?",
  "lock": "select \"value\", \"sum\" from \"cf_lock\" where \"cf_lock\".\"key\" = ?",
  "write": "select \"value\", \"sum\" from \"cf_write\" where \"cf_write\".\"key\" = ?",
  "raft": "select \"value\", \"sum\" from \"cf_raft\" where \"cf_raft\".\"key\" = ?",
  "raw": "select \"value\", \"sum\" from \"cf_raw\" where \"cf_raw\".\"key\" = ?",
  "raw_lock": "select \"value\", \"sum\" from \"cf_raw_lock\" where \"cf_raw_lock\".\"key\" = ?",
  "raw_write": "select \"value\", \"sum\" from \"cf_raw_write\" where \"cf_raw_write\".\"key\" = ?"
}
export const getRow = (cf: ColumnFamily): string => getRowTexts[`${cf}`]

const getValueTexts = {
  "default": "select \"value\" from \"cf_default\" where \"cf_default\".\"key\" = ?",
  "lock": "select \"value\" from \"cf_lock\" where \"cf_lock\".\"key\" = ?",
  "write": "select \"value\" from \"cf_write\" where \"cf_write\".\"key\" = ?",
  "raft": "select \"value\" from \"cf_raft\" where \"cf_raft\".\"key\" = ?",
  "raw": "select \"value\" from \"cf_raw\" where \"cf_raw\".\"key\" = ?",
  "raw_lock": "select \"value\" from \"cf_raw_lock\" where \"cf_raw_lock\".\"key\" = ?",
  "raw_write": "select \"value\" from \"cf_raw_write\" where \"cf_raw_write\".\"key\" = ?"
}
export const getValue = (cf: ColumnFamily): string => getValueTexts[`${cf}`]

const joinedRowsTexts = {
  "default,false,false,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_default\" where \"cf_default\".\"key\" >= ? order by \"cf_default\".\"key\" limit +?)",
  "default,false,false,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_default\" where \"cf_default\".\"key\" >= ? order by \"cf_default\".\"key\" limit +?)",
  "default,false,true,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_default\" where \"cf_default\".\"key\" >= ? order by \"cf_default\".\"key\" desc limit +?)",
  "default,false,true,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_default\" where \"cf_default\".\"key\" >= ? order by \"cf_default\".\"key\" desc limit +?)",
  "default,true,false,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_default\" where (\"cf_default\".\"key\" >= ? and \"cf_default\".\"key\" < ?) order by \"cf_default\".\"key\" limit +?)",
  "default,true,false,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_default\" where (\"cf_default\".\"key\" >= ? and \"cf_default\".\"key\" < ?) order by \"cf_default\".\"key\" limit +?)",
  "default,true,true,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_default\" where (\"cf_default\".\"key\" >= ? and \"cf_default\".\"key\" < ?) order by \"cf_default\".\"key\" desc limit +?)",
  "default,true,true,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_default\" where (\"cf_default\".\"key\" >= ? and \"cf_default\".\"key\" < ?) order by \"cf_default\".\"key\" desc limit +?)",
  "lock,false,false,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_lock\" where \"cf_lock\".\"key\" >= ? order by \"cf_lock\".\"key\" limit +?)",
  "lock,false,false,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_lock\" where \"cf_lock\".\"key\" >= ? order by \"cf_lock\".\"key\" limit +?)",
  "lock,false,true,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_lock\" where \"cf_lock\".\"key\" >= ? order by \"cf_lock\".\"key\" desc limit +?)",
  "lock,false,true,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_lock\" where \"cf_lock\".\"key\" >= ? order by \"cf_lock\".\"key\" desc limit +?)",
  "lock,true,false,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_lock\" where (\"cf_lock\".\"key\" >= ? and \"cf_lock\".\"key\" < ?) order by \"cf_lock\".\"key\" limit +?)",
  "lock,true,false,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_lock\" where (\"cf_lock\".\"key\" >= ? and \"cf_lock\".\"key\" < ?) order by \"cf_lock\".\"key\" limit +?)",
  "lock,true,true,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_lock\" where (\"cf_lock\".\"key\" >= ? and \"cf_lock\".\"key\" < ?) order by \"cf_lock\".\"key\" desc limit +?)",
  "lock,true,true,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_lock\" where (\"cf_lock\".\"key\" >= ? and \"cf_lock\".\"key\" < ?) order by \"cf_lock\".\"key\" desc limit +?)",
  "write,false,false,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_write\" where \"cf_write\".\"key\" >= ? order by \"cf_write\".\"key\" limit +?)",
  "write,false,false,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_write\" where \"cf_write\".\"key\" >= ? order by \"cf_write\".\"key\" limit +?)",
  "write,false,true,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_write\" where \"cf_write\".\"key\" >= ? order by \"cf_write\".\"key\" desc limit +?)",
  "write,false,true,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_write\" where \"cf_write\".\"key\" >= ? order by \"cf_write\".\"key\" desc limit +?)",
  "write,true,false,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_write\" where (\"cf_write\".\"key\" >= ? and \"cf_write\".\"key\" < ?) order by \"cf_write\".\"key\" limit +?)",
  "write,true,false,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_write\" where (\"cf_write\".\"key\" >= ? and \"cf_write\".\"key\" < ?) order by \"cf_write\".\"key\" limit +?)",
  "write,true,true,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_write\" where (\"cf_write\".\"key\" >= ? and \"cf_write\".\"key\" < ?) order by \"cf_write\".\"key\" desc limit +?)",
  "write,true,true,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_write\" where (\"cf_write\".\"key\" >= ? and \"cf_write\".\"key\" < ?) order by \"cf_write\".\"key\" desc limit +?)",
  "raft,false,false,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_raft\" where \"cf_raft\".\"key\" >= ? order by \"cf_raft\".\"key\" limit +?)",
  "raft,false,false,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_raft\" where \"cf_raft\".\"key\" >= ? order by \"cf_raft\".\"key\" limit +?)",
  "raft,false,true,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_raft\" where \"cf_raft\".\"key\" >= ? order by \"cf_raft\".\"key\" desc limit +?)",
  "raft,false,true,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_raft\" where \"cf_raft\".\"key\" >= ? order by \"cf_raft\".\"key\" desc limit +?)",
  "raft,true,false,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_raft\" where (\"cf_raft\".\"key\" >= ? and \"cf_raft\".\"key\" < ?) order by \"cf_raft\".\"key\" limit +?)",
  "raft,true,false,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_raft\" where (\"cf_raft\".\"key\" >= ? and \"cf_raft\".\"key\" < ?) order by \"cf_raft\".\"key\" limit +?)",
  "raft,true,true,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_raft\" where (\"cf_raft\".\"key\" >= ? and \"cf_raft\".\"key\" < ?) order by \"cf_raft\".\"key\" desc limit +?)",
  "raft,true,true,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_raft\" where (\"cf_raft\".\"key\" >= ? and \"cf_raft\".\"key\" < ?) order by \"cf_raft\".\"key\" desc limit +?)",
  "raw,false,false,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_raw\" where \"cf_raw\".\"key\" >= ? order by \"cf_raw\".\"key\" limit +?)",
  "raw,false,false,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_raw\" where \"cf_raw\".\"key\" >= ? order by \"cf_raw\".\"key\" limit +?)",
  "raw,false,true,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_raw\" where \"cf_raw\".\"key\" >= ? order by \"cf_raw\".\"key\" desc limit +?)",
  "raw,false,true,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_raw\" where \"cf_raw\".\"key\" >= ? order by \"cf_raw\".\"key\" desc limit +?)",
  "raw,true,false,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_raw\" where (\"cf_raw\".\"key\" >= ? and \"cf_raw\".\"key\" < ?) order by \"cf_raw\".\"key\" limit +?)",
  "raw,true,false,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_raw\" where (\"cf_raw\".\"key\" >= ? and \"cf_raw\".\"key\" < ?) order by \"cf_raw\".\"key\" limit +?)",
  "raw,true,true,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_raw\" where (\"cf_raw\".\"key\" >= ? and \"cf_raw\".\"key\" < ?) order by \"cf_raw\".\"key\" desc limit +?)",
  "raw,true,true,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_raw\" where (\"cf_raw\".\"key\" >= ? and \"cf_raw\".\"key\" < ?) order by \"cf_raw\".\"key\" desc limit +?)",
  "raw_lock,false,false,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_raw_lock\" where \"cf_raw_lock\".\"key\" >= ? order by \"cf_raw_lock\".\"key\" limit +?)",
  "raw_lock,false,false,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_raw_lock\" where \"cf_raw_lock\".\"key\" >= ? order by \"cf_raw_lock\".\"key\" limit +?)",
  "raw_lock,false,true,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_raw_lock\" where \"cf_raw_lock\".\"key\" >= ? order by \"cf_raw_lock\".\"key\" desc limit +?)",
  "raw_lock,false,true,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_raw_lock\" where \"cf_raw_lock\".\"key\" >= ? order by \"cf_raw_lock\".\"key\" desc limit +?)",
  "raw_lock,true,false,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_raw_lock\" where (\"cf_raw_lock\".\"key\" >= ? and \"cf_raw_lock\".\"key\" < ?) order by \"cf_raw_lock\".\"key\" limit +?)",
  "raw_lock,true,false,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_raw_lock\" where (\"cf_raw_lock\".\"key\" >= ? and \"cf_raw_lock\".\"key\" < ?) order by \"cf_raw_lock\".\"key\" limit +?)",
  "raw_lock,true,true,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_raw_lock\" where (\"cf_raw_lock\".\"key\" >= ? and \"cf_raw_lock\".\"key\" < ?) order by \"cf_raw_lock\".\"key\" desc limit +?)",
  "raw_lock,true,true,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_raw_lock\" where (\"cf_raw_lock\".\"key\" >= ? and \"cf_raw_lock\".\"key\" < ?) order by \"cf_raw_lock\".\"key\" desc limit +?)",
  "raw_write,false,false,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_raw_write\" where \"cf_raw_write\".\"key\" >= ? order by \"cf_raw_write\".\"key\" limit +?)",
  "raw_write,false,false,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_raw_write\" where \"cf_raw_write\".\"key\" >= ? order by \"cf_raw_write\".\"key\" limit +?)",
  "raw_write,false,true,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_raw_write\" where \"cf_raw_write\".\"key\" >= ? order by \"cf_raw_write\".\"key\" desc limit +?)",
  "raw_write,false,true,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_raw_write\" where \"cf_raw_write\".\"key\" >= ? order by \"cf_raw_write\".\"key\" desc limit +?)",
  "raw_write,true,false,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_raw_write\" where (\"cf_raw_write\".\"key\" >= ? and \"cf_raw_write\".\"key\" < ?) order by \"cf_raw_write\".\"key\" limit +?)",
  "raw_write,true,false,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_raw_write\" where (\"cf_raw_write\".\"key\" >= ? and \"cf_raw_write\".\"key\" < ?) order by \"cf_raw_write\".\"key\" limit +?)",
  "raw_write,true,true,false": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB), group_concat(coalesce(length(\"v\"), -1)), CAST(group_concat(\"v\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\", iif(typeof(\"value\") = 'blob' AND length(\"value\") <= 4096, \"value\", NULL) as \"v\" from \"cf_raw_write\" where (\"cf_raw_write\".\"key\" >= ? and \"cf_raw_write\".\"key\" < ?) order by \"cf_raw_write\".\"key\" desc limit +?)",
  "raw_write,true,true,true": "SELECT group_concat(coalesce(CAST(\"sum\" AS INTEGER), -1)), group_concat(coalesce(length(\"k\"), -1)), CAST(group_concat(\"k\", '') AS BLOB) FROM (select \"sum\", iif(typeof(\"key\") = 'blob', \"key\", NULL) as \"k\" from \"cf_raw_write\" where (\"cf_raw_write\".\"key\" >= ? and \"cf_raw_write\".\"key\" < ?) order by \"cf_raw_write\".\"key\" desc limit +?)"
}
export const joinedRows = (cf: ColumnFamily, hasEnd: boolean, reverse: boolean, keyOnly: boolean): string => joinedRowsTexts[`${cf},${hasEnd},${reverse},${keyOnly}`]

const keyAfterTexts = {
  "default": "select \"key\" from \"cf_default\" where \"cf_default\".\"key\" >= ? order by \"cf_default\".\"key\" limit 1 offset +?",
  "lock": "select \"key\" from \"cf_lock\" where \"cf_lock\".\"key\" >= ? order by \"cf_lock\".\"key\" limit 1 offset +?",
  "write": "select \"key\" from \"cf_write\" where \"cf_write\".\"key\" >= ? order by \"cf_write\".\"key\" limit 1 offset +?",
  "raft": "select \"key\" from \"cf_raft\" where \"cf_raft\".\"key\" >= ? order by \"cf_raft\".\"key\" limit 1 offset +?",
  "raw": "select \"key\" from \"cf_raw\" where \"cf_raw\".\"key\" >= ? order by \"cf_raw\".\"key\" limit 1 offset +?",
  "raw_lock": "select \"key\" from \"cf_raw_lock\" where \"cf_raw_lock\".\"key\" >= ? order by \"cf_raw_lock\".\"key\" limit 1 offset +?",
  "raw_write": "select \"key\" from \"cf_raw_write\" where \"cf_raw_write\".\"key\" >= ? order by \"cf_raw_write\".\"key\" limit 1 offset +?"
}
export const keyAfter = (cf: ColumnFamily): string => keyAfterTexts[`${cf}`]

const neighbourTexts = {
  "default,below": "select \"key\", \"sum\" from \"cf_default\" where \"cf_default\".\"key\" < ? order by \"cf_default\".\"key\" desc limit 1",
  "default,above": "select \"key\", \"sum\" from \"cf_default\" where \"cf_default\".\"key\" >= ? order by \"cf_default\".\"key\" limit 1",
  "lock,below": "select \"key\", \"sum\" from \"cf_lock\" where \"cf_lock\".\"key\" < ? order by \"cf_lock\".\"key\" desc limit 1",
  "lock,above": "select \"key\", \"sum\" from \"cf_lock\" where \"cf_lock\".\"key\" >= ? order by \"cf_lock\".\"key\" limit 1",
  "write,below": "select \"key\", \"sum\" from \"cf_write\" where \"cf_write\".\"key\" < ? order by \"cf_write\".\"key\" desc limit 1",
  "write,above": "select \"key\", \"sum\" from \"cf_write\" where \"cf_write\".\"key\" >= ? order by \"cf_write\".\"key\" limit 1",
  "raft,below": "select \"key\", \"sum\" from \"cf_raft\" where \"cf_raft\".\"key\" < ? order by \"cf_raft\".\"key\" desc limit 1",
  "raft,above": "select \"key\", \"sum\" from \"cf_raft\" where \"cf_raft\".\"key\" >= ? order by \"cf_raft\".\"key\" limit 1",
  "raw,below": "select \"key\", \"sum\" from \"cf_raw\" where \"cf_raw\".\"key\" < ? order by \"cf_raw\".\"key\" desc limit 1",
  "raw,above": "select \"key\", \"sum\" from \"cf_raw\" where \"cf_raw\".\"key\" >= ? order by \"cf_raw\".\"key\" limit 1",
  "raw_lock,below": "select \"key\", \"sum\" from \"cf_raw_lock\" where \"cf_raw_lock\".\"key\" < ? order by \"cf_raw_lock\".\"key\" desc limit 1",
  "raw_lock,above": "select \"key\", \"sum\" from \"cf_raw_lock\" where \"cf_raw_lock\".\"key\" >= ? order by \"cf_raw_lock\".\"key\" limit 1",
  "raw_write,below": "select \"key\", \"sum\" from \"cf_raw_write\" where \"cf_raw_write\".\"key\" < ? order by \"cf_raw_write\".\"key\" desc limit 1",
  "raw_write,above": "select \"key\", \"sum\" from \"cf_raw_write\" where \"cf_raw_write\".\"key\" >= ? order by \"cf_raw_write\".\"key\" limit 1"
}
export const neighbour = (cf: ColumnFamily, side: "below" | "above"): string => neighbourTexts[`${cf},${side}`]

const putRowTexts = {
  "default": "INSERT OR FAIL INTO \"cf_default\" (\"key\", \"sum\", \"value\") VALUES (?, ?, ?)\n    ON CONFLICT (\"key\") DO UPDATE SET \"sum\" = excluded.\"sum\", \"value\" = excluded.\"value\"",
  "lock": "INSERT OR FAIL INTO \"cf_lock\" (\"key\", \"sum\", \"value\") VALUES (?, ?, ?)\n    ON CONFLICT (\"key\") DO UPDATE SET \"sum\" = excluded.\"sum\", \"value\" = excluded.\"value\"",
  "write": "INSERT OR FAIL INTO \"cf_write\" (\"key\", \"sum\", \"value\") VALUES (?, ?, ?)\n    ON CONFLICT (\"key\") DO UPDATE SET \"sum\" = excluded.\"sum\", \"value\" = excluded.\"value\"",
  "raft": "INSERT OR FAIL INTO \"cf_raft\" (\"key\", \"sum\", \"value\") VALUES (?, ?, ?)\n    ON CONFLICT (\"key\") DO UPDATE SET \"sum\" = excluded.\"sum\", \"value\" = excluded.\"value\"",
  "raw": "INSERT OR FAIL INTO \"cf_raw\" (\"key\", \"sum\", \"value\") VALUES (?, ?, ?)\n    ON CONFLICT (\"key\") DO UPDATE SET \"sum\" = excluded.\"sum\", \"value\" = excluded.\"value\"",
  "raw_lock": "INSERT OR FAIL INTO \"cf_raw_lock\" (\"key\", \"sum\", \"value\") VALUES (?, ?, ?)\n    ON CONFLICT (\"key\") DO UPDATE SET \"sum\" = excluded.\"sum\", \"value\" = excluded.\"value\"",
  "raw_write": "INSERT OR FAIL INTO \"cf_raw_write\" (\"key\", \"sum\", \"value\") VALUES (?, ?, ?)\n    ON CONFLICT (\"key\") DO UPDATE SET \"sum\" = excluded.\"sum\", \"value\" = excluded.\"value\""
}
export const putRow = (cf: ColumnFamily): string => putRowTexts[`${cf}`]

const putRowsTexts = {
  "default": "INSERT OR FAIL INTO \"cf_default\" (\"key\", \"sum\", \"value\") VALUES (?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?)\n    ON CONFLICT (\"key\") DO UPDATE SET \"sum\" = excluded.\"sum\", \"value\" = excluded.\"value\"",
  "lock": "INSERT OR FAIL INTO \"cf_lock\" (\"key\", \"sum\", \"value\") VALUES (?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?)\n    ON CONFLICT (\"key\") DO UPDATE SET \"sum\" = excluded.\"sum\", \"value\" = excluded.\"value\"",
  "write": "INSERT OR FAIL INTO \"cf_write\" (\"key\", \"sum\", \"value\") VALUES (?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?)\n    ON CONFLICT (\"key\") DO UPDATE SET \"sum\" = excluded.\"sum\", \"value\" = excluded.\"value\"",
  "raft": "INSERT OR FAIL INTO \"cf_raft\" (\"key\", \"sum\", \"value\") VALUES (?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?)\n    ON CONFLICT (\"key\") DO UPDATE SET \"sum\" = excluded.\"sum\", \"value\" = excluded.\"value\"",
  "raw": "INSERT OR FAIL INTO \"cf_raw\" (\"key\", \"sum\", \"value\") VALUES (?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?)\n    ON CONFLICT (\"key\") DO UPDATE SET \"sum\" = excluded.\"sum\", \"value\" = excluded.\"value\"",
  "raw_lock": "INSERT OR FAIL INTO \"cf_raw_lock\" (\"key\", \"sum\", \"value\") VALUES (?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?)\n    ON CONFLICT (\"key\") DO UPDATE SET \"sum\" = excluded.\"sum\", \"value\" = excluded.\"value\"",
  "raw_write": "INSERT OR FAIL INTO \"cf_raw_write\" (\"key\", \"sum\", \"value\") VALUES (?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?),(?, ?, ?)\n    ON CONFLICT (\"key\") DO UPDATE SET \"sum\" = excluded.\"sum\", \"value\" = excluded.\"value\""
}
export const putRows = (cf: ColumnFamily): string => putRowsTexts[`${cf}`]

const rowSizesTexts = {
  "default,false": "select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_default\" where \"cf_default\".\"key\" >= ? order by \"cf_default\".\"key\" limit +?",
  "default,true": "select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_default\" where (\"cf_default\".\"key\" >= ? and \"cf_default\".\"key\" < ?) order by \"cf_default\".\"key\" limit +?",
  "lock,false": "select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_lock\" where \"cf_lock\".\"key\" >= ? order by \"cf_lock\".\"key\" limit +?",
  "lock,true": "select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_lock\" where (\"cf_lock\".\"key\" >= ? and \"cf_lock\".\"key\" < ?) order by \"cf_lock\".\"key\" limit +?",
  "write,false": "select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_write\" where \"cf_write\".\"key\" >= ? order by \"cf_write\".\"key\" limit +?",
  "write,true": "select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_write\" where (\"cf_write\".\"key\" >= ? and \"cf_write\".\"key\" < ?) order by \"cf_write\".\"key\" limit +?",
  "raft,false": "select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_raft\" where \"cf_raft\".\"key\" >= ? order by \"cf_raft\".\"key\" limit +?",
  "raft,true": "select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_raft\" where (\"cf_raft\".\"key\" >= ? and \"cf_raft\".\"key\" < ?) order by \"cf_raft\".\"key\" limit +?",
  "raw,false": "select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_raw\" where \"cf_raw\".\"key\" >= ? order by \"cf_raw\".\"key\" limit +?",
  "raw,true": "select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_raw\" where (\"cf_raw\".\"key\" >= ? and \"cf_raw\".\"key\" < ?) order by \"cf_raw\".\"key\" limit +?",
  "raw_lock,false": "select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_raw_lock\" where \"cf_raw_lock\".\"key\" >= ? order by \"cf_raw_lock\".\"key\" limit +?",
  "raw_lock,true": "select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_raw_lock\" where (\"cf_raw_lock\".\"key\" >= ? and \"cf_raw_lock\".\"key\" < ?) order by \"cf_raw_lock\".\"key\" limit +?",
  "raw_write,false": "select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_raw_write\" where \"cf_raw_write\".\"key\" >= ? order by \"cf_raw_write\".\"key\" limit +?",
  "raw_write,true": "select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_raw_write\" where (\"cf_raw_write\".\"key\" >= ? and \"cf_raw_write\".\"key\" < ?) order by \"cf_raw_write\".\"key\" limit +?"
}
export const rowSizes = (cf: ColumnFamily, hasEnd: boolean): string => rowSizesTexts[`${cf},${hasEnd}`]

const rowSumsTexts = {
  "default,false": "select count(*), sum(\"bytes\"), max(\"key\") from (select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_default\" where \"cf_default\".\"key\" >= ? order by \"cf_default\".\"key\" limit +?) \"rows\"",
  "default,true": "select count(*), sum(\"bytes\"), max(\"key\") from (select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_default\" where (\"cf_default\".\"key\" >= ? and \"cf_default\".\"key\" < ?) order by \"cf_default\".\"key\" limit +?) \"rows\"",
  "lock,false": "select count(*), sum(\"bytes\"), max(\"key\") from (select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_lock\" where \"cf_lock\".\"key\" >= ? order by \"cf_lock\".\"key\" limit +?) \"rows\"",
  "lock,true": "select count(*), sum(\"bytes\"), max(\"key\") from (select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_lock\" where (\"cf_lock\".\"key\" >= ? and \"cf_lock\".\"key\" < ?) order by \"cf_lock\".\"key\" limit +?) \"rows\"",
  "write,false": "select count(*), sum(\"bytes\"), max(\"key\") from (select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_write\" where \"cf_write\".\"key\" >= ? order by \"cf_write\".\"key\" limit +?) \"rows\"",
  "write,true": "select count(*), sum(\"bytes\"), max(\"key\") from (select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_write\" where (\"cf_write\".\"key\" >= ? and \"cf_write\".\"key\" < ?) order by \"cf_write\".\"key\" limit +?) \"rows\"",
  "raft,false": "select count(*), sum(\"bytes\"), max(\"key\") from (select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_raft\" where \"cf_raft\".\"key\" >= ? order by \"cf_raft\".\"key\" limit +?) \"rows\"",
  "raft,true": "select count(*), sum(\"bytes\"), max(\"key\") from (select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_raft\" where (\"cf_raft\".\"key\" >= ? and \"cf_raft\".\"key\" < ?) order by \"cf_raft\".\"key\" limit +?) \"rows\"",
  "raw,false": "select count(*), sum(\"bytes\"), max(\"key\") from (select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_raw\" where \"cf_raw\".\"key\" >= ? order by \"cf_raw\".\"key\" limit +?) \"rows\"",
  "raw,true": "select count(*), sum(\"bytes\"), max(\"key\") from (select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_raw\" where (\"cf_raw\".\"key\" >= ? and \"cf_raw\".\"key\" < ?) order by \"cf_raw\".\"key\" limit +?) \"rows\"",
  "raw_lock,false": "select count(*), sum(\"bytes\"), max(\"key\") from (select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_raw_lock\" where \"cf_raw_lock\".\"key\" >= ? order by \"cf_raw_lock\".\"key\" limit +?) \"rows\"",
  "raw_lock,true": "select count(*), sum(\"bytes\"), max(\"key\") from (select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_raw_lock\" where (\"cf_raw_lock\".\"key\" >= ? and \"cf_raw_lock\".\"key\" < ?) order by \"cf_raw_lock\".\"key\" limit +?) \"rows\"",
  "raw_write,false": "select count(*), sum(\"bytes\"), max(\"key\") from (select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_raw_write\" where \"cf_raw_write\".\"key\" >= ? order by \"cf_raw_write\".\"key\" limit +?) \"rows\"",
  "raw_write,true": "select count(*), sum(\"bytes\"), max(\"key\") from (select \"key\", length(\"key\") + length(\"value\") as \"bytes\" from \"cf_raw_write\" where (\"cf_raw_write\".\"key\" >= ? and \"cf_raw_write\".\"key\" < ?) order by \"cf_raw_write\".\"key\" limit +?) \"rows\""
}
export const rowSums = (cf: ColumnFamily, hasEnd: boolean): string => rowSumsTexts[`${cf},${hasEnd}`]

const rowsFromTexts = {
  "default": "select \"key\", \"sum\", \"value\" from \"cf_default\" where \"cf_default\".\"key\" >= ? order by \"cf_default\".\"key\"",
  "lock": "select \"key\", \"sum\", \"value\" from \"cf_lock\" where \"cf_lock\".\"key\" >= ? order by \"cf_lock\".\"key\"",
  "write": "select \"key\", \"sum\", \"value\" from \"cf_write\" where \"cf_write\".\"key\" >= ? order by \"cf_write\".\"key\"",
  "raft": "select \"key\", \"sum\", \"value\" from \"cf_raft\" where \"cf_raft\".\"key\" >= ? order by \"cf_raft\".\"key\"",
  "raw": "select \"key\", \"sum\", \"value\" from \"cf_raw\" where \"cf_raw\".\"key\" >= ? order by \"cf_raw\".\"key\"",
  "raw_lock": "select \"key\", \"sum\", \"value\" from \"cf_raw_lock\" where \"cf_raw_lock\".\"key\" >= ? order by \"cf_raw_lock\".\"key\"",
  "raw_write": "select \"key\", \"sum\", \"value\" from \"cf_raw_write\" where \"cf_raw_write\".\"key\" >= ? order by \"cf_raw_write\".\"key\""
}
export const rowsFrom = (cf: ColumnFamily): string => rowsFromTexts[`${cf}`]

export const allInfo = (): string => "select \"name\", \"value\" from \"store_info\""

export const randomId = (): string => "SELECT lower(hex(randomblob(16)))"

export const setInfo = (): string => "REPLACE INTO \"store_info\" (\"name\", \"value\") VALUES (?, ?)"

export const allGroups = (): string => "select \"group_id\", \"truncated_index\", \"truncated_term\", \"first_seq\", \"sum\", \"state\" from \"raft_group\""

export const anyGroup = (): string => "select \"group_id\" from \"raft_group\" limit 1"

export const deleteEntries = (): string => "delete from \"raft_entry\" where \"raft_entry\".\"seq\" between ? and ?"

export const deleteGroup = (): string => "delete from \"raft_group\" where \"raft_group\".\"group_id\" = ?"

export const entryHeads = (): string => "select \"seq\", \"group_id\", \"log_index\", \"term\", \"kind\", \"sum\", length(\"data\") from \"raft_entry\" where \"raft_entry\".\"seq\" > ? order by \"raft_entry\".\"seq\" limit +?"

export const insertEntry = (): string => "insert into \"raft_entry\" (\"seq\", \"group_id\", \"log_index\", \"term\", \"kind\", \"sum\", \"data\") values (?, ?, ?, ?, ?, ?, ?)"

export const readEntries = (): string => "select \"seq\", \"term\", \"kind\", \"sum\", \"data\" from \"raft_entry\" where \"raft_entry\".\"seq\" between ? and ? order by \"raft_entry\".\"seq\""

export const replaceGroup = (): string => "REPLACE INTO \"raft_group\" (\"group_id\", \"truncated_index\", \"truncated_term\", \"first_seq\", \"sum\", \"state\") VALUES (?, ?, ?, ?, ?, ?)"
