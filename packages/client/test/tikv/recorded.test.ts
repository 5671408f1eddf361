/** The front gives the replies that our client and `ctl` got from TiKV and PD 8.5.7. Each line in `replies` is one call. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { type Codec, composeTimestamp, decode, kvrpcpb, pdpb, physicalMsOf } from "@reefkv/wire"
import { fullName, propertyName } from "../../../wire/scripts/schema.ts"
import { methods } from "./Behaviour.ts"
import { protoFiles } from "./findExtensions.ts"
import { startTikv } from "./startTikv.ts"

const types = new Map(protoFiles.flatMap(({ messages }) => messages.map((type) => [fullName(type), type])))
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

const messageOf = (codec: Codec<object>, recorded: object) => {
  const type = types.get(codec.name)
  return decode(codec, new Uint8Array(type.encode(type.fromObject(inProtoForm(type, recorded))).finish()))
}

/** Moves all timestamps by the same time, so that the last one is just before `now`. */
const endingAt = (text: string, now: bigint): string => {
  const timestamps = /\d{18}/g
  const lastMs = Math.max(...text.match(timestamps).map((ts) => physicalMsOf(BigInt(ts))))
  const shift = composeTimestamp(physicalMsOf(now) - 1, 0) - composeTimestamp(lastMs, 0)
  return text.replace(timestamps, (ts) => `${BigInt(ts) + shift}`)
}

/** The client does not read the text beside a conflict. The timestamp of a commit in one phase depends on the store's clock. */
const compared = (reply) => ({
  ...reply,
  execDetailsV2: undefined,
  errors: reply.errors?.map((error) => (error.conflict ? { ...error, retryable: "" } : error)),
  onePcCommitTs: reply.onePcCommitTs > 0n
})

let tikv: Awaited<ReturnType<typeof startTikv>>
let context: kvrpcpb.Context
const askPd = (name: keyof typeof methods, fields = {}) => {
  const header = pdpb.RequestHeader.create({ clusterId: context?.clusterId })
  return tikv.call(methods[name].request.create({ header, ...fields }), { method: methods[name], storeId: undefined })
}
const configure = (settings: object) =>
  fetch(`http://${tikv.address}/pd/api/v1/config`, { method: "POST", body: JSON.stringify(settings) })

beforeAll(async () => {
  tikv = await startTikv()
  context = kvrpcpb.Context.create({ clusterId: (await askPd("GetMembers")).header.clusterId })
  const { leader, region } = await askPd("GetRegion")
  Object.assign(context, { regionId: region.id, regionEpoch: region.regionEpoch, peer: leader })
  await askPd("GetAllStores")
}, 120_000)
afterAll(() => tikv.close())

test.each(["versionQuestion", "lostLock", "youngLock"])("a store gives the replies of %s", async (name) => {
  const text = name === "versionQuestion" ? textOf(name) : endingAt(textOf(name), await tikv.tikv.timestamp())
  for (const [line, { reply, status, ...call }] of callsIn(text).entries()) {
    const method = methods[call.method]
    const request = messageOf(method.request, call.request)
    request.context ??= context
    const got = await tikv
      .call(request, { method, storeId: context.peer.storeId })
      .then(compared, ({ code, message }) => ({ code, message }))
    expect(got, `line ${line + 1}`).toEqual(status ?? compared(messageOf(method.response, reply)))
  }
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
