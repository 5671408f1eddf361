/** The front gives the replies that our client and `ctl` got from TiKV and PD 8.5.7. Each line in `replies` is one call. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { composeTimestamp, physicalMsOf, versionQuestion } from "@reefkv/wire"
import { Clock, Effect } from "effect"
import { run } from "../../../scheduler/test/support.ts"
import { startCluster } from "../../../server/test/recorded/cluster.ts"
import { typesOf, until } from "../../../server/test/recorded/Port.ts"
import { propertyName } from "../../../wire/scripts/schema.ts"
import { methods } from "./Behaviour.ts"
import { frontPort } from "./frontPort.ts"
import { startTikv } from "./startTikv.ts"

const textOf = (name: string) => readFileSync(new URL(`replies/${name}.jsonl`, import.meta.url), "utf8")
const callsIn = (text: string) =>
  text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line))

/** A recording has the names of our codecs, and texts for bytes. */
const inProtoForm = (type, recorded: object): object =>
  Object.fromEntries(
    Object.entries(recorded).map(([name, value]) => {
      const field = type.fieldsArray.find((one) => propertyName(one.name) === name)
      const convert = (part) => {
        if (field.type === "bytes") return Buffer.from(part)
        return typeof part === "object" ? inProtoForm(field.resolvedType, part) : part
      }
      return [field.name, field.repeated ? value.map(convert) : convert(value)]
    })
  )

/** Moves all timestamps by the same time, so that the first one is at `startMs`. */
const startingAt = (text: string, startMs: number): string => {
  const timestamps = /\d{18}/g
  const firstMs = Math.min(...text.match(timestamps).map((ts) => physicalMsOf(BigInt(ts))))
  const shift = composeTimestamp(startMs, 0) - composeTimestamp(firstMs, 0)
  return text.replace(timestamps, (ts) => `${BigInt(ts) + shift}`)
}

/** The calls are this far in the future, so that only they raise the store's max_ts. TiKV allows that to TiDB. */
const leadMs = 10_000

/** The client does not read the text beside a conflict. */
const compared = (reply) => ({
  ...reply,
  exec_details_v2: undefined,
  errors: reply.errors?.map((error) => (error.conflict ? { ...error, retryable: "" } : error))
})

test.each(["lostLock", "youngLock"])("a store gives the replies of %s", (name) =>
  run(
    Effect.gen(function* () {
      const cluster = yield* startCluster
      const port = yield* frontPort(cluster.port)
      const found = Effect.map(
        port.call(methods.GetRegion.path, { header: cluster.header }),
        (one) => one.leader && one
      )
      const { leader: peer, region } = yield* until("the region's leader", found)
      const context = {
        region_id: region.id,
        region_epoch: region.region_epoch,
        peer,
        request_origin: "RequestOriginTiDB"
      }
      const calls = callsIn(startingAt(textOf(name), (yield* Clock.currentTimeMillis) + leadMs))
      for (const [i, call] of calls.entries()) {
        const { path } = methods[call.method]
        const { request, response } = typesOf(path)
        const got = yield* port.call(path, { context, ...inProtoForm(request, call.request) })
        const recorded = response.fromObject(inProtoForm(response, call.reply))
        expect(compared(got), `line ${i + 1}`).toEqual(
          compared(response.toObject(recorded, { longs: String, enums: String, bytes: String }))
        )
      }
    })
  )
)

let tikv: Awaited<ReturnType<typeof startTikv>>
const configure = (settings: object) =>
  fetch(`http://${tikv.address}/pd/api/v1/config`, { method: "POST", body: JSON.stringify(settings) })

beforeAll(async () => {
  tikv = await startTikv()
}, 120_000)
afterAll(() => tikv.close())

test("a store cannot decode the question for the API version", async () => {
  const [{ method, request, status }] = callsIn(textOf("versionQuestion"))
  const question = versionQuestion(0n)
  expect(question).toMatchObject(request)
  const call = { method: methods[method], storeId: tikv.cluster.stores[0].storeId }
  expect(await tikv.call(question, call).catch(({ code, message }) => ({ code, message }))).toEqual(status)
})

test("PD takes a duration only as a text", async () => {
  for (const { reply, request, status } of callsIn(textOf("pdConfig"))) {
    const got = await configure(request)
    expect([got.status, await got.json()]).toEqual([status, reply])
  }
})

test("PD lists the regions that lack replicas", async () => {
  await configure({ "max-replicas": 3 })
  const [recorded] = callsIn(textOf("pdMissPeer"))
  const got = await (await fetch(`http://${tikv.address}/pd/api/v1/regions/check/miss-peer`)).json()
  expect(Object.keys(got)).toEqual(Object.keys(recorded))
  expect(got.count).toBe(1)
  expect(recorded.regions[0]).toContainKeys(Object.keys(got.regions[0]))
})
