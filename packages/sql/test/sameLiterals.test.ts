import { expect, test } from "bun:test"
import { z } from "zod"
import { collection } from "../../reefkv/src/index.ts"
import { Binder } from "../src/Binder.ts"
import { layoutOf } from "../src/layout.ts"
import { StatementTexts } from "../src/text/StatementTexts.ts"

const { layout } = layoutOf(collection("t", { key: [Number], value: z.object({ at: z.date(), n: z.int() }) }))

test("statements that differ only in compared literals are parsed once", () => {
  const texts = new StatementTexts([layout])
  const first = texts.similarTo("select at from t where n = 20001 or n in (1, 2) or n IN ('a') or n > 'b' limit 1")
  const second = "select at from t where n = 30002.5 or n in (3) or n IN ('c', 'd''e') or n > 'f''' limit 2"
  expect(texts.similarTo(second)).toBe(first)
})

test.each([
  ["at > 10000", 1],
  ["at > 1.7e12", 1],
  ["at > 1_000_000", 1],
  ["at in (1, 20000)", 1],
  ["at between 1 and 20000", 1],
  ["'=' < n and at > 20000 and n < 'a'", 1],
  ["n /* = ' */ and at > 20000 and n < 'a'", 1],
  [`"='" and at > 20000 and n < 'a'`, 1],
  ["at > 2027.12345", 0],
  ["at > 02027", 0],
  ["at in ('a 20000')", 0],
  ["at >= datetime('now', 'start of day')", 0]
])("%s gives %d warnings, and runs as written", (condition, count) => {
  const events = []
  const sql = `select 1 from t where ${condition}`
  const [bound] = new Binder([layout], (event) => events.push(event)).bind([{ sql }], "batch")
  expect(events).toHaveLength(count)
  expect(bound?.statement.sql).toBe(sql)
})

test("a list after a literal still means membership", () => {
  const statement = { sql: "select 1 from t where n > 123 and n in (?)", params: [[1]] }
  expect(new Binder([layout], () => {}).bind([statement], "template")[0]?.statement.sql).toContain("json_each")
})
