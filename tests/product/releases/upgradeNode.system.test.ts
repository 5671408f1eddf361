/** A node during the upgrade of its files, however long that takes. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import { decodeNodeFlags, startNodeWith } from "@reefkv/node"
import { directoryBytes, freeAddresses } from "@reefkv/node/testing"
import { Deferred, Effect, Fiber, Logger } from "effect"
import { manifestNames, readManifest } from "../kubernetes/manifests.ts"
import { pairsIn, unpack } from "./archives.ts"
import { rawPairs } from "./sample.ts"

const get = async (address: string, path: string) => {
  const response = await fetch(`http://${address}${path}`, { proxy: false, keepalive: false })
  return [response.status, await response.text()]
}

test("the manifests' probes find it live and not ready, and it continues after a stop", async () => {
  using files = await unpack("d6b86d60/embedded-killed")
  const [host, probes, status] = freeAddresses(3)
  const flags = {
    "node.data-dir": join(files.directory, "store"),
    "node.host": host,
    "node.probe-addr": probes,
    "node.status-port": status.split(":")[1],
    "server.graceful-shutdown-timeout": "0s"
  }
  await Effect.gen(function* () {
    const values = yield* decodeNodeFlags(flags)
    const stands = Deferred.makeUnsafe<number>()
    const standStill = ({ percent }) =>
      percent < 30 ? Effect.void : Effect.andThen(Deferred.succeed(stands, percent), Effect.never)
    const starting = yield* Effect.forkChild(Effect.scoped(startNodeWith(values, undefined, undefined, standStill)))
    const progress = expect.stringContaining(
      `${yield* Effect.raceFirst(Deferred.await(stands), Fiber.join(starting))} %`
    )
    yield* Effect.promise(async () => {
      for (const { livenessProbe, readinessProbe } of manifestNames.map((name) => readManifest(name).container)) {
        expect(await get(probes, livenessProbe.httpGet.path)).toEqual([200, "live\n"])
        expect(await get(probes, readinessProbe.httpGet.path)).toEqual([503, progress])
      }
      expect(await get(`${host.split(":")[0]}:${flags["node.status-port"]}`, "/ready")).toEqual([503, progress])
    })
    yield* Fiber.interrupt(starting)

    const { endpoints } = yield* startNodeWith(values)
    yield* Effect.promise(async () => {
      await using kv = await connect(endpoints)
      expect(await pairsIn(kv)).toEqual(rawPairs)
    })
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([])), Effect.runPromise)
}, 120_000)

test("a start with the wrong API version changes no byte", async () => {
  using files = await unpack("d6b86d60/nodes-killed")
  const directory = join(files.directory, "node-1")
  const before = directoryBytes(directory)
  const flags = { "node.data-dir": directory, "node.host": freeAddresses(1)[0], "storage.api-version": "v1" }
  const start = Effect.scoped(Effect.flatMap(decodeNodeFlags(flags), (values) => startNodeWith(values)))
  await expect(Effect.runPromise(start)).rejects.toThrow("would be misread as V1")
  expect(directoryBytes(directory)).toEqual(before)
})
