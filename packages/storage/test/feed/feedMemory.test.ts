import { expect, test } from "bun:test"
import { cdcpb, ReplyMemory } from "@reefkv/wire"
import { FeedStream, type Registration } from "../../src/feed/FeedStream.ts"

test("the events that wait for a client stay within its share of the memory for replies", () => {
  const limitBytes = 1024 * 1024
  const memory = new ReplyMemory(limitBytes, () => {})
  const account = memory.client("a client", () => {}).account({ progress: () => undefined, cutOff() {} })
  const sent: Array<cdcpb.Event> = []
  const write = ({ events }: cdcpb.ChangeDataEvent): boolean => {
    sent.push(...events)
    return false
  }
  const stream = new FeedStream({ write, fail() {}, account }, () => {})
  const registration = { stream, regionId: 1, requestId: 1, phase: "live" } as Registration
  for (let i = 0; i < 20; i++) {
    stream.rows(registration, [cdcpb.Event_Row.create({ value: new Uint8Array(100_000) })])
    stream.flush()
  }
  expect(memory.stats().usedBytes).toBeWithin(limitBytes / 2, limitBytes / 2 + 101_000)
  let mayScan = false
  stream.onRoom(() => {
    mayScan = true
  })
  expect(mayScan).toBe(false)

  stream.writable()
  expect(mayScan).toBe(true)
  expect(sent.at(-1)?.event).toMatchObject({ case: "error", value: { congested: { regionId: 1 } } })
  expect(memory.stats().usedBytes).toBe(0)
})

test("a stream with too many waiting events fails once, and drops its rows and registrations", () => {
  const failures: Array<string> = []
  const stream = new FeedStream({ write: () => false, fail: (why) => failures.push(why) }, () => {})
  const registration = { stream, regionId: 1, requestId: 1, phase: "live" } as Registration
  stream.add(registration)
  stream.rows(registration, [cdcpb.Event_Row.create({ value: new Uint8Array(100) })])
  for (let i = 0; i <= 65_536; i++) stream.resolved(registration, 1n)
  expect(failures).toEqual(["65536 events wait for this client"])
  expect([stream.bytes, registration.phase]).toEqual([0, "over"])
})
