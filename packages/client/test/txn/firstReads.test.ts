/** A read that brings the snapshot's timestamp, against a store and a scheduler that answer when the test says so. */
import { expect, test } from "bun:test"
import { kvrpcpb, makeKeyCodec } from "@reefkv/wire"
import { Effect } from "effect"
import { sendFirstRead } from "../../src/txn/reads/firstRead.ts"
import { ReadTimestamp } from "../../src/txn/reads/ReadTimestamp.ts"
import { StoreReader } from "../../src/txn/reads/StoreReader.ts"

const key = Uint8Array.of(97)

const start = () => {
  const [firstReads, asked, events] = [[], [], []]
  const runner = {
    nowMs: () => 0,
    check: () => {},
    savesRoundTrip: () => true,
    sendCancellable: (_command, _deadlineMs, listener) => {
      firstReads.push(listener)
      return () => events.push("cancelled")
    }
  }
  const fork = () => ({ interruptUnsafe: () => events.push("timer stopped") })
  const routing = { codec: makeKeyCodec("V1", "txn"), pd: {}, stores: {}, settings: {}, runner, fork }
  const timestamps = { hasWaitingMoment: false, takeAtOnce: (onTaken) => asked.push(onTaken) }
  const parts = { routing, timestamps, timestamp: (deadlineMs: number) => Effect.succeed(BigInt(deadlineMs)) }
  const ts = new ReadTimestamp(parts, () => 100)
  const send = () => sendFirstRead(routing, ts, { keys: [key] }, 100, (found) => events.push(found ?? "declined"))
  const wait = () => ts.takeAtOnce(() => events.push(ts.known))
  return { asked, events, firstReads, parts, send, ts, wait }
}

test("other calls wait for the first read, and use its timestamp even if the store declines the read", () => {
  const { asked, events, firstReads, send, ts, wait } = start()
  send()
  wait()
  expect([asked, ts.allowsFirstRead]).toEqual([[], false])
  firstReads[0].onReply({ value: kvrpcpb.ReadResponse.create({ takenTs: 7n }) })
  expect([events, asked]).toEqual([["timer stopped", 7n, "declined"], []])
})

test.each(["declined", "cancelled"])("after a first read was %s, the waiting calls ask the scheduler", (ending) => {
  const { asked, events, firstReads, send, wait } = start()
  const cancel = send()
  wait()
  if (ending === "cancelled") cancel()
  else firstReads[0].onFail()
  asked[0](9n)
  expect(events.filter((event) => event !== "timer stopped")).toEqual([ending, 9n])
})

test.each([false, true])("a read from replicas is no first read: %p", (isReplicaRead) => {
  const { asked, firstReads, parts, ts } = start()
  new StoreReader(parts, undefined, ts, () => 100, { isReplicaRead }).read({ keys: [key] }, () => {})
  expect([firstReads.length, asked.length]).toEqual(isReplicaRead ? [0, 1] : [1, 0])
})

test("the first timestamp stays, whether it was given or taken", () => {
  const { parts, ts } = start()
  expect([Effect.runSync(ts.take), ts.set(5n)]).toEqual([100n, 100n])
  expect(Effect.runSync(new ReadTimestamp(parts, () => 100, 3n).take)).toBe(3n)
})
