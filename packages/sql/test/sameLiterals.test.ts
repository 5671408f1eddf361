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
  ["at > 10000", "10000"],
  ["at > 1.7e+12", "1.7e+12"],
  ["at between'2027' and ?", "'2027'"],
  ["'=' < n and at > 'it''s' and n < 'a'", "'it''s'"],
  ["n /* = ' */ and at > 20000 and n < 'a'", "20000"],
  [`"='" and at in (20000) and n < 'a'`, "20000"]
])("%s keeps its own literals when it is rewritten", (condition, literal) => {
  const sql = `select 1 from t where ${condition}`
  const [bound] = new Binder([layout]).bind([{ sql }], "batch")
  expect(bound?.statement().sql).toContain(`reefkv_date(${literal},'at')`)
  expect(bound.statement().sql.replace(/ reefkv_date\((.*?),'at'\)/g, "$1")).toBe(sql)
})

test("a list after a literal still means membership", () => {
  const statement = { sql: "select 1 from t where n > 123 and n in (?)", params: [[1]] }
  expect(new Binder([layout]).bind([statement], "template")[0]?.statement().sql).toContain("json_each")
})
