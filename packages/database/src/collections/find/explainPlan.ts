/** Describes the plan of a `find`. */
import { shown } from "../../format/shown.ts"
import type { Explanation } from "../contract/find.ts"
import { indexText } from "./explain.ts"
import { type PlanInput, type Planning, planPage, planTotal } from "./plan.ts"
import { fixesArrays, type Source } from "./Source.ts"

const sourceText = ({ path, seeks, used }: Source): string => {
  const ranges = seeks > 1 ? ` at ${seeks} values` : ""
  if (path.name !== undefined) return `the index ${indexText(path.fields)}${ranges}`
  return used.length === 0 ? "all rows" : `the key ${indexText(used)}${ranges}`
}

export function* explainPlan(input: PlanInput, wanted: number): Planning<Pick<Explanation, "page" | "total">> {
  const nothing = "read nothing, because no value meets the conditions"
  if (input.sources.length === 0) return { page: nothing, total: nothing }
  const testsOf = ({ residual }: Source): string => {
    const tests = [...new Set(residual.map(({ field }) => shown(field))), ...(input.hasWhere ? ["where"] : [])]
    return tests.length === 0 ? "" : `, testing ${tests.join(", ")}`
  }
  const { method, source } = yield* planPage(input, wanted)
  const direction = method === "walk" && source.order?.reverse === true ? " in reverse" : ""
  const verb = method === "walk" && source.order?.isMerged === true ? "merge" : method
  const page = `${verb} ${sourceText(source)}${direction}${testsOf(source)}`
  if (method === "sort" && input.hasTotal) return { page, total: "count in the same pass as the page" }
  const counted = yield* planTotal(input)
  const readsRows = testsOf(counted) !== "" || !fixesArrays(counted)
  return { page, total: `${readsRows ? "read" : "count"} ${sourceText(counted)}${testsOf(counted)}` }
}
