/**
 * The sweep of crowds: many callers of one row or range, on virtual time. Each case must give serializable results, within
 * a few runs for each caller, with requests in proportion to the callers. Callers must not take turns unless they write,
 * and the writer beside them must not starve.
 */
import { expect, setDefaultTimeout, test } from "bun:test"
import { ciOrHunt, sampleOf } from "../../../scripts/sample.ts"
import { crowds, layouts } from "./crowds.ts"
import { type Case, runCrowd, travelMs } from "./runCrowd.ts"

setDefaultTimeout(300_000)

/** A run reads, locks, prewrites, repeats its reads and cleans up, in up to two regions. */
const requestsPerRunMax = 12
/** The turns that each client may need before it finds that its callers only read. */
const turnsPerClientMax = 3

const titleOf = ({ callers, clients, crowd, layout, servers, waitMs }: Case) =>
  `${crowd}: ${callers} callers in ${clients} clients, ${layout}, runs of ${waitMs} ms, on ${servers}`

const expectGoodRun = async (one: Case) => {
  const { results = () => [], runsMax, turns } = crowds[one.crowd]
  const seen = await runCrowd(one)
  const runMs = one.waitMs + requestsPerRunMax * travelMs
  const waitMsMax = (runsMax + turnsPerClientMax * one.clients) * runMs + 200
  expect(seen.results).toEqual(results(one.callers))
  expect(seen.runsMax).toBeLessThanOrEqual(runsMax)
  expect(seen.requests).toBeLessThanOrEqual(one.callers * runsMax * requestsPerRunMax)
  expect(seen.tookMs).toBeLessThanOrEqual(waitMsMax + 2 * turns(one.callers) * runMs)
  expect(seen.otherMsMax).toBeLessThanOrEqual(waitMsMax)
  return seen
}

const names = Object.keys(crowds)
const shapes = Object.keys(layouts).flatMap((layout) =>
  [1, 4].flatMap((clients) => [0, 100].map((waitMs) => ({ layout, clients, waitMs })))
)
const grid: Array<Case> = names.flatMap((crowd) =>
  shapes.map((shape) => ({ ...shape, crowd, callers: ciOrHunt(20, 100), servers: "ReefKV" }))
)
// CI runs each crowd in one shape, and each shape with at least one crowd.
const isInSample = (_: Case, at: number) => at % shapes.length === (5 * Math.floor(at / shapes.length)) % shapes.length

test.each(sampleOf(grid, isInSample).map((one) => [titleOf(one), one]))("%s", async (_, one) => {
  await expectGoodRun(one)
})

const alone = { layout: "one region", clients: 1, waitMs: 0, servers: "ReefKV" } as const
const guests = "three insert after a count"

test("300 callers commit in two runs each after one change of the row that they read", async () => {
  const seen = await expectGoodRun({ ...alone, crowd: "all read a row that changes once", callers: 300, waitMs: 100 })
  expect(seen.runsMax).toBe(2)
  expect(seen.tookMs).toBeLessThan(250)
})

const growing: Array<Case> = [
  ...names.flatMap((crowd) => [1, 4].map((clients) => ({ ...alone, crowd, clients }))),
  ...Object.keys(layouts)
    .slice(1)
    .flatMap((layout) => [1, 4].map((clients) => ({ ...alone, crowd: guests, layout, clients }))),
  ...["0.14", "TiKV"].flatMap((servers) =>
    [guests, "all read a row that changes once"].map((crowd) => ({ ...alone, crowd, servers }))
  )
].map((one) => ({ ...one, callers: crowds[one.crowd].manyCallers ?? 1_000 }))
const isRequired = ({ clients, crowd, layout, servers }: Case) =>
  crowd === guests && clients === 1 && layout === alone.layout && servers === alone.servers

test.each(sampleOf(growing, isRequired).map((one) => [titleOf(one), one]))(
  "five times the callers send at most six times the requests; %s",
  async (_, one) => {
    const few = await expectGoodRun({ ...one, callers: one.callers / 5 })
    expect((await expectGoodRun(one)).requests).toBeLessThanOrEqual(6 * few.requests)
  }
)

test.each(["all read a busy row", "all list a busy range"])(
  "%s in different clients at the same time",
  async (crowd) => {
    const callers = ciOrHunt(12, 100)
    const { otherMsMax, tookMs } = await expectGoodRun({ ...alone, crowd, callers, clients: callers, waitMs: 100 })
    expect(Math.max(otherMsMax, tookMs)).toBeLessThan(800)
  }
)

test.each(sampleOf(Object.keys(layouts), (_, at) => at !== 1))(
  "the requests grow in proportion also if each guest is a client of its own: %s",
  async (layout) => {
    const ofClients = (callers: number) => expectGoodRun({ ...alone, crowd: guests, layout, callers, clients: callers })
    const callers = ciOrHunt(10, 40)
    const few = await ofClients(callers)
    expect((await ofClients(5 * callers)).requests).toBeLessThanOrEqual(6 * few.requests)
  }
)
