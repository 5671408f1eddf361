/** A store or scheduler that refuses to start changes no byte of the data of a release, also after a crash. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { SchedulerService } from "@reefkv/scheduler"
import { decodeConfig, schedulerKeys, storeKeys } from "@reefkv/server"
import { Context, Effect, Layer, Logger } from "effect"
import { SchedulerServer, schedulerProcess } from "../src/servers/schedulerProcess.ts"
import { storeProcess } from "../src/servers/storeProcess.ts"
import { directoryBytes } from "../src/testing/directoryBytes.ts"
import { makeWorkplace } from "../src/testing/TestCluster.ts"

const releases = join(import.meta.dir, "../../../tests/product/releases")

test.each([
  ["306224a8", "sqlite", "v1ttl"],
  ["646aee5a", "sqlite", "v2"],
  ["646aee5a", "rocksdb", "v2"]
])(
  "%s on %s",
  async (release, engine, apiVersion) => {
    await using workplace = makeWorkplace()
    const archive = Bun.file(join(releases, release, `cluster-${engine}-killed.tar.gz`))
    await new Bun.Archive(await archive.bytes()).extract(workplace.directory)
    const at = (name: string) => ({
      "server.addr": "127.0.0.1:0",
      "storage.engine": engine,
      "storage.data-dir": join(workplace.directory, name)
    })
    const scheduler = (name: string, flags = {}) =>
      Effect.flatMap(decodeConfig(schedulerKeys, { flags: { ...at(name), ...flags } }), (values) =>
        Layer.build(schedulerProcess(values))
      )
    const store = (name: string, pd: string, flags = {}) =>
      Effect.flatMap(
        decodeConfig(storeKeys, {
          flags: {
            ...at(name),
            "server.status-addr": "",
            "storage.api-version": apiVersion,
            "pd.endpoints": pd,
            ...flags
          }
        }),
        (values) => Layer.build(storeProcess(values))
      )
    const expectRefusal = (start, name: string, sentence: string) =>
      Effect.gen(function* () {
        const before = directoryBytes(join(workplace.directory, name))
        expect((yield* Effect.flip(Effect.scoped(start))).message).toContain(sentence)
        expect(directoryBytes(join(workplace.directory, name))).toEqual(before)
      })

    await Effect.gen(function* () {
      const other = Context.get(
        yield* scheduler("other", { "storage.engine": "memory" }),
        SchedulerServer
      ).advertiseAddress
      const taken = { "server.addr": other }
      const otherEngine = { "storage.engine": engine === "sqlite" ? "rocksdb" : "sqlite" }
      yield* expectRefusal(store("store-1", other, { "storage.api-version": "v1" }), "store-1", "API version")
      yield* expectRefusal(store("store-1", other), "store-1", "belongs to cluster")
      yield* expectRefusal(store("store-1", other, taken), "store-1", "in use")
      yield* expectRefusal(store("store-1", other, otherEngine), "store-1", "written by engine")
      yield* expectRefusal(store("scheduler", other), "scheduler", "no store wrote")
      yield* expectRefusal(scheduler("store-1"), "store-1", "no scheduler wrote")
      yield* expectRefusal(scheduler("scheduler", { "recovery.cluster-id": "7" }), "scheduler", "belongs to cluster")
      yield* expectRefusal(scheduler("scheduler", taken), "scheduler", "in use")

      const own = yield* scheduler("scheduler")
      const service = Context.get(own, SchedulerService)
      yield* service.removeStore(1, { force: true })
      yield* expectRefusal(store("store-1", Context.get(own, SchedulerServer).advertiseAddress), "store-1", "tombstone")
    }).pipe(Effect.scoped, Effect.provide(Logger.layer([])), Effect.runPromise)
  },
  120_000
)
