/** Prepares the regions of one recorded sequence, and returns the function that executes its steps. */
import { RESOLVER_SOURCE } from "@reefkv/wire"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import type { Cluster } from "./cluster.ts"
import { parseKey, prefixOf } from "./keyText.ts"
import { Notation } from "./Notation.ts"
import { type OpenCall, pass, typesOf, until } from "./Port.ts"
import { type Fields, type Sequence, type Step, valueAt } from "./recordings.ts"

/** The timestamps of a sequence are this far in the future, so that only its own requests raise the store's max_ts. */
const leadMs = 25_000
/** The timestamps of a sequence span less than this. */
const spanMs = 20
/** The virtual time in which the store handles a request that has no reply yet. */
const settleMs = 30
const homeKey = "~m"

const pathOf = (cmd: string): string => (cmd.startsWith("PD.") ? `/pdpb.PD/${cmd.slice(3)}` : `/tikvpb.Tikv/${cmd}`)
const feedTypes = typesOf("/cdcpb.ChangeData/EventFeed")

/** One element per row or error, without resolved timestamps. TiKV sends the keys of a write in any order. */
const feedRows = (messages: ReadonlyArray<Fields>): ReadonlyArray<Fields> => {
  const orderOf = ({ key = "\xff", request_id }: Fields) => Buffer.from(`${request_id} ${key}`, "latin1")
  return messages
    .flatMap((message) => ("grpc_error" in message ? [message] : (valueAt<Array<Fields>>(message, "events") ?? [])))
    .filter((event) => !("resolved_ts" in event))
    .flatMap(({ entries, ...event }) =>
      (valueAt<Array<Fields>>(entries, "entries") ?? [{}]).map((row) => ({ ...event, ...row }))
    )
    .sort((a, b) => Buffer.compare(orderOf(a), orderOf(b)))
}

export const startSequence = Effect.fnUntraced(function* (
  { header, port }: Cluster,
  sequence: Sequence,
  index: number
) {
  const prefix = prefixOf(index)
  const isRaw = sequence.suite.startsWith("raw")
  const keyOf = (text: string) => parseKey(prefix, text)

  /** Undefined until the scheduler names a region for the key that the store accepts. */
  const findContext = Effect.fnUntraced(function* (key: string) {
    const found = yield* port.call(pathOf("PD.GetRegion"), { header, region_key: keyOf(isRaw ? key : `^${key}`) })
    const context: Fields = {
      region_id: valueAt(found, "region.id"),
      region_epoch: valueAt(found, "region.region_epoch"),
      peer: found["leader"],
      request_origin: "RequestOriginTiDB",
      // TiKV trusts every rollback. Our stores trust only those with this source.
      request_source: RESOLVER_SOURCE
    }
    const reply = yield* port.call(pathOf(isRaw ? "RawGet" : "KvGet"), { context, key: keyOf(key), version: 1 })
    return "region_error" in reply ? undefined : context
  })
  const contextOf = (key: string) => until(`the region of ${key}`, findContext(key))

  for (const keys of sequence.setup ?? []) {
    const request = { context: yield* contextOf(homeKey), split_keys: keys.map(keyOf), is_raw_kv: isRaw }
    const reply = yield* port.call(pathOf("SplitRegion"), request)
    if (!("regions" in reply)) throw new Error(`the setup of ${sequence.id} has failed: ${JSON.stringify(reply)}`)
    yield* Effect.forEach(["~", "~z"], contextOf)
  }
  const home = yield* contextOf(homeKey)
  yield* TestClock.adjust(spanMs)
  const notation = new Notation(prefix, (yield* Clock.currentTimeMillis) + leadMs, home)

  /** Sends the request at once, and returns the effect that waits for its reply. */
  const send = ({ cmd, req, without = [] }: Omit<Step, "resp">): Effect.Effect<Fields> => {
    const types = typesOf(pathOf(cmd))
    const request = notation.parse(types.request, req)
    const context = Object.entries({ ...home, ...valueAt(request, "context") }).filter(
      ([name]) => !without.includes(name)
    )
    const call = port.open(pathOf(cmd))
    call.send({ header, ...request, context: Object.fromEntries(context) })
    return Effect.map(call.next, (reply) => notation.format(types.response, reply))
  }
  if (!isRaw) yield* send({ cmd: "KvGet", req: { key: homeKey, version: "@0" } })

  const unanswered: Array<Effect.Effect<Fields>> = []
  let feed: OpenCall | undefined
  yield* Effect.addFinalizer(() => Effect.sync(() => feed?.cancel()))

  return Effect.fnUntraced(function* (step: Step): Effect.fn.Return<Fields> {
    const { cmd, req } = step
    switch (cmd) {
      case "Settle":
        yield* Effect.forEach(valueAt<Array<string>>(req, "keys"), contextOf)
        return {}
      case "Join":
        return yield* unanswered.shift()!
      case "FeedOpen":
        feed = port.open(`/cdcpb.ChangeData/${req["method"]}`, valueAt<Record<string, string>>(req, "headers"))
        return {}
      case "FeedSend": {
        const request = notation.parse(feedTypes.request, req)
        feed!.send({ ...request, header: { ...header, ...valueAt(request, "header") } })
        return {}
      }
      case "FeedRead":
        yield* pass(Number(req["ms"] ?? settleMs))
        return { events: feedRows(feed!.replies.splice(0).map((reply) => notation.format(feedTypes.response, reply))) }
      default:
        if (step.background !== true) return yield* send(step)
        unanswered.push(send(step))
        yield* pass(settleMs)
        return {}
    }
  })
})
