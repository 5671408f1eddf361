/** What a node tells about its start and its health. */
import { expect, test } from "bun:test"
import { Effect, Schema } from "effect"
import type { AskPort } from "../../src/node/askPort.ts"
import { makeNodeStatus } from "../../src/node/nodeStatus.ts"
import { openProbes } from "../../src/node/probes.ts"
import { decodeNodeFlags } from "../../src/node/startNode.ts"
import { parseAddress } from "../../src/settings/address.ts"
import { awaitCondition } from "../../src/testing/awaitCondition.ts"
import { freeAddresses } from "../../src/testing/freeAddresses.ts"

test("a node with a full disk is ready, unless it has another reason", () =>
  Effect.gen(function* () {
    const [address = ""] = freeAddresses(1)
    let answer: object = { reasons: ["any words"], code: "disk-full" }
    const ask: AskPort = (_address, _path, schema) =>
      Effect.orDie(Schema.decodeUnknownEffect(schema)({ ready: false, ...answer }))
    const answers = (status: number) =>
      Effect.promise(() =>
        awaitCondition(`/ready gives ${status}`, async () => {
          const response = await fetch(`http://${address}/ready`)
          return response.status === status ? response.text() : undefined
        })
      )
    const probes = yield* openProbes(yield* parseAddress("address", address))
    yield* probes.follow(ask, ["store"], Effect.undefined)
    expect(yield* answers(200)).toBe("ready\n")
    answer = { reasons: ["regions without a leader: 1 (2)", "the disk is full"] }
    expect(yield* answers(503)).toBe("not ready\n")
  }).pipe(Effect.scoped, Effect.runPromise))

test("a node is not ready from the first step of its stop on, and stays live", () =>
  Effect.gen(function* () {
    const [address = ""] = freeAddresses(1)
    const statusOf = async (path: string) => (await fetch(`http://${address}${path}`)).status
    const probes = yield* openProbes(yield* parseAddress("address", address))
    const ready = Effect.promise(() =>
      awaitCondition("ready", async () => (await statusOf("/ready")) === 200 || undefined)
    )
    const ask: AskPort = () => Effect.die("there is no port to ask")
    yield* Effect.scoped(Effect.andThen(probes.follow(ask, [], Effect.undefined), ready))
    expect(yield* Effect.promise(() => Promise.all(["/ready", "/live"].map(statusOf)))).toEqual([503, 200])
  }).pipe(Effect.scoped, Effect.runPromise))

test("a start that cannot reach its own address names the other one on which it listens", async () => {
  const [host = "", listen = ""] = freeAddresses(2)
  const waitsFor = (flags: Record<string, string>) =>
    decodeNodeFlags({ "node.host": host, ...flags }).pipe(
      Effect.flatMap(makeNodeStatus),
      Effect.flatten,
      Effect.map((status) => status.waitsFor),
      Effect.scoped,
      Effect.runPromise
    )
  expect(await waitsFor({})).toBe("the node is starting")
  expect(await waitsFor({ "node.listen": listen })).toEndWith(`${host} does not lead to ${listen}, on which it listens`)
})
