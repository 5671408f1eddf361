import { expect, test } from "bun:test"
import { disturbancesOf, judge, phases, reportOf, shapes } from "./ledgerJudge.ts"

const mode = { client: "client", commit: "async", locking: "optimistic", namesProtocol: true }
const valuesOf = (...values) => new Map(values.map((value, i) => [`key-${i}`, value]))
const all = valuesOf("new", "new")
const part = valuesOf("new", undefined)
const nothing = valuesOf(undefined, undefined)

const entry = (fields = {}) => ({
  ...{ mode, keys: ["key-0", "key-1"], value: "new", shape: "one region", phase: "disturbed" },
  ...{ outcome: "acknowledged", detail: "async_commit", beganMs: 10, endedMs: 20 },
  ...fields
})
const verdictOf = (fields, final, past = []) =>
  judge(mode, { entries: [entry(fields)], disturbances: [] }, { final, past })
const faultOf = (fields, final, past = []) => verdictOf(fields, final, past).faults[0]?.kind

test.each([
  ["acknowledged", undefined, "acknowledged, but lost", "acknowledged, but lost"],
  ["failed", "failed, but visible", "failed, but visible", undefined],
  ["undetermined", undefined, "partly visible", undefined]
])("a transaction that is %s, with all, some and none of its keys visible", (outcome, ...faults) => {
  expect([all, part, nothing].map((final) => faultOf({ outcome }, final))).toEqual(faults)
})

test("another value than the written one is a fault for each outcome", () => {
  const faults = ["acknowledged", "failed", "undetermined"].map((outcome) => faultOf({ outcome }, valuesOf("x", "x")))
  expect(faults).toEqual(["acknowledged, but lost", "failed, but visible", "partly visible"])
})

test("in the healthy phase each commit must be acknowledged", () => {
  expect(faultOf({ phase: "healthy" }, all)).toBeUndefined()
  for (const outcome of ["failed", "undetermined"]) {
    expect(faultOf({ phase: "healthy", outcome }, nothing)).toBe("not acknowledged in a healthy cluster")
  }
})

test("a read of the past sees whole commits, all that were acknowledged before it, and the same when repeated", () => {
  const wrong = "wrong in a read of the past"
  const read = (beganMs, values, repeated = values) => [{ beganMs, values, repeated }]
  expect(faultOf({}, all, read(15, nothing))).toBeUndefined()
  expect(faultOf({}, all, read(15, all))).toBeUndefined()
  expect(faultOf({}, all, read(25, new Map([["other", undefined]])))).toBeUndefined()
  expect(faultOf({ outcome: "undetermined" }, all, read(25, nothing))).toBeUndefined()
  expect(faultOf({}, all, read(25, nothing))).toBe(wrong)
  expect(faultOf({}, all, read(15, part))).toBe(wrong)
  expect(faultOf({}, all, read(15, nothing, all))).toBe(wrong)
  expect(faultOf({ outcome: "failed" }, nothing, read(15, all))).toBe(wrong)
})

const completeRun = {
  entries: [
    ...phases.flatMap((phase) => shapes.map((shape) => entry({ phase, shape }))),
    ...phases.map((phase) => entry({ phase, beganMs: 30, endedMs: 40 })),
    entry({ outcome: "failed" })
  ],
  disturbances: phases.flatMap((phase) =>
    disturbancesOf[phase].map((kind) => ({ kind, phase, beganMs: 12, endedMs: 18 }))
  )
}
const gapsIn = (changes) => judge(mode, { ...completeRun, ...changes }, { final: all, past: [] }).gaps

test("a run has a gap for each missing shape, protocol and definite failure", () => {
  const without = (isLeftOut) => gapsIn({ entries: completeRun.entries.filter((one) => !isLeftOut(one)) })
  expect(gapsIn({})).toEqual([])
  expect(without(({ phase, shape }) => phase === "healthy" && shape === "one key")).toEqual([
    "healthy phase: no acknowledged commit with one key"
  ])
  expect(without(({ outcome }) => outcome === "failed")).toEqual([
    "disturbed phase: no definite failure of this client"
  ])
  expect(gapsIn({ entries: completeRun.entries.map((one) => ({ ...one, detail: "2pc" })) })).toEqual(
    phases.map((phase) => `${phase} phase: no commit that used async_commit`)
  )
})

test.each([
  ["before all transactions", 1, 2],
  ["between transactions", 22, 28],
  ["during the last transaction", 32, 38]
])("a disturbance %s leaves a gap", (_, beganMs, endedMs) => {
  const disturbances = completeRun.disturbances.map((one) =>
    one.kind === "merge" ? { ...one, beganMs, endedMs } : one
  )
  expect(gapsIn({ disturbances })).toEqual([
    "disturbed phase: no merge during a transaction and before an acknowledged one"
  ])
})

test("the commits of another mode count neither as totals nor against gaps", () => {
  const verdict = judge({ ...mode, commit: "2pc" }, completeRun, { final: nothing, past: [] })
  expect(verdict).toMatchObject({ totals: { acknowledged: 0, failed: 0, undetermined: 0 }, faults: [] })
  expect(verdict.gaps).toContain("healthy phase: no acknowledged commit with one key")
})

test("the report has the totals, and names the keys of a lost commit", () => {
  const report = reportOf([verdictOf({}, nothing)])
  expect(report).toMatch(/^client async optimistic +1 +0 +0 +1 +0 +0$/m)
  expect(report).toContain("FAIL client async optimistic: 1 acknowledged, but lost, such as key-0 key-1")
})
