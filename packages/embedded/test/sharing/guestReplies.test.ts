/** The replies to the guests of a directory count against the memory for replies. */
import { expect, test } from "bun:test"
import { Duplex } from "node:stream"
import { decode, encode, kvrpcpb, RELEASE, ReplyMemory, tikvpb } from "@reefkv/wire"
import { Effect, References } from "effect"
import { openHost } from "../../src/host/Host.ts"
import { WriteGate } from "../../src/host/WriteGate.ts"
import { GuestConnection } from "../../src/sharing/owner/GuestConnection.ts"
import { Kind, Link, protocol } from "../../src/sharing/protocol/Link.ts"
import { encodeJson } from "../../src/sharing/protocol/messages.ts"

const limitBytes = 1024 * 1024
/** A raw key of API V2, in keyspace 0. */
const key = new TextEncoder().encode("r\0\0\0k")
const value = new Uint8Array(200_000)

const until = (holds: () => boolean) =>
  Effect.gen(function* () {
    while (!holds()) yield* Effect.callback((resume) => void setImmediate(() => resume(Effect.void)))
  })

/** Two connected ends. While `isFrozen`, the guest's end takes no bytes. */
const socketPair = () => {
  let blocked: (() => void) | undefined
  const pair = {
    isFrozen: false,
    guest: new Duplex({
      read() {},
      write: (chunk, _, done) => {
        pair.owner.push(chunk)
        done()
      }
    }),
    owner: new Duplex({
      read() {},
      write: (chunk, _, done) => {
        blocked = () => {
          blocked = undefined
          pair.guest.push(chunk)
          done()
        }
        if (!pair.isFrozen) blocked()
      }
    }),
    thaw: () => {
      pair.isFrozen = false
      blocked?.()
    }
  }
  return pair
}

test("a frozen guest holds only its share, and is disconnected only when another guest needs the memory", () =>
  Effect.gen(function* () {
    const checks: Array<() => void> = []
    const replies = new ReplyMemory(limitBytes, (ms, task) => (ms === 0 ? setImmediate(task) : checks.push(task)))
    const stall = () => {
      for (let i = 0; i < 20; i++) checks.shift()?.()
    }
    const options = { engine: "memory", historyMs: () => 0, onDamage() {}, onClockWarning() {} } as const
    const parts = yield* openHost({ ...options, gate: new WriteGate() })
    const part = parts.findIndex(({ apiVersion }) => apiVersion === "V2")
    const { leader, region } = yield* parts[part]!.pd.region(key, Number.POSITIVE_INFINITY)
    const context = kvrpcpb.Context.create({
      regionId: region.id,
      regionEpoch: region.regionEpoch,
      peer: leader,
      apiVersion: kvrpcpb.APIVersion.V2
    })
    const fork = Effect.runForkWith(yield* Effect.context())
    const connect = () => {
      const pair = socketPair()
      const answers: Array<tikvpb.BatchCommandsResponse_Response> = []
      new GuestConnection(pair.owner, { parts, fork, replies, onEnded() {} })
      const frame = ({ body, kind }) =>
        kind === Kind.reply && answers.push(decode(tikvpb.BatchCommandsResponse_Response, body))
      const link = new Link(pair.guest, { frame, writable() {}, ended() {} })
      link.send(Kind.hello, 0, 0, encodeJson({ protocol, release: RELEASE }))
      const ask = (cmd) => link.send(Kind.batched, part, 1, encode(tikvpb.BatchCommandsRequest_Request, { cmd }))
      const get = (count: number) => {
        for (let i = 0; i < count; i++) ask({ case: "rawGet", value: kvrpcpb.RawGetRequest.create({ context, key }) })
      }
      return { answers, ask, get, pair }
    }
    const [frozen, other] = [connect(), connect()]
    other.ask({ case: "rawPut", value: kvrpcpb.RawPutRequest.create({ context, key, value }) })
    yield* until(() => other.answers.length === 1)

    frozen.pair.isFrozen = true
    frozen.get(20)
    yield* until(() => replies.stats().waiting > 0)
    stall()
    expect(replies.stats().usedBytes).toBeLessThan(limitBytes / 2)
    frozen.pair.thaw()
    yield* until(() => frozen.answers.length === 20)
    expect(frozen.answers.map(({ cmd }) => cmd.value.value.length)).toEqual(Array(20).fill(value.length))

    frozen.pair.isFrozen = true
    frozen.get(20)
    yield* until(() => replies.stats().waiting > 0)
    const keys = [key, key, key, key, key]
    const large = { case: "rawBatchGet", value: kvrpcpb.RawBatchGetRequest.create({ context, keys }) }
    const second = connect()
    second.pair.isFrozen = true
    second.ask(large)
    yield* until(() => replies.stats().overflowBytes > 0)
    other.ask(large)
    yield* until(() => {
      stall()
      return second.pair.owner.destroyed
    })
    yield* until(() => other.answers.length === 2)
    expect(other.answers[1].cmd.value.pairs.length).toBe(keys.length)
    frozen.pair.owner.destroy()
    yield* until(() => replies.stats().usedBytes + replies.stats().waiting === 0)

    // A guest that disconnects while it waits for memory leaves the queue at once.
    const [holder, leaver] = [connect(), connect()]
    holder.pair.isFrozen = true
    holder.ask(large)
    yield* until(() => replies.stats().overflowBytes > 0)
    leaver.ask(large)
    yield* until(() => replies.stats().waiting === 1)
    leaver.pair.owner.destroy()
    yield* Effect.callback((resume) => void leaver.pair.owner.once("close", () => resume(Effect.void)))
    expect(replies.stats().waiting).toBe(0)
    holder.pair.owner.destroy()
  }).pipe(Effect.scoped, Effect.provideService(References.MinimumLogLevel, "Error"), Effect.runPromise))
