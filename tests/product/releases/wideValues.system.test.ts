/** Wide values beside the real previous release, which cannot read them. */
import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import {
  awaitCondition,
  directoryBytes,
  fetchJson,
  makeWorkplace,
  storeEvents,
  storeRegions
} from "@reefkv/node/testing"
import { mapEngine } from "../../../packages/engine/test/mapEngine.ts"
import * as current from "../../../packages/reefkv/src/index.ts"
import { huntTest } from "../../../scripts/sample.ts"
import { checkoutOf, hasCommit, previousRelease } from "./checkout.ts"
import { ctl } from "./releasedCluster.ts"
import { cannotRun, startRelease, waitMs } from "./runningCluster.ts"

const { commit, version } = previousRelease
const timeoutMs = 300_000
const wide = "w".repeat(1_000)
const textOf = (value) => value && Buffer.from(value).toString()

test.skipIf(!hasCommit(commit)).each([
  ["RocksDB", () => "rocksdb"],
  ["a custom engine", () => mapEngine()]
])(
  `a directory of %s gets format 3 before its first wide value, and ${version} then refuses it unchanged`,
  async (_, makeEngine) => {
    const released = await import(join(await checkoutOf(commit), "packages/reefkv/src/index.ts"))
    await using workplace = makeWorkplace()
    const directory = join(workplace.directory, "db")
    const options = { engine: makeEngine(), onEvent: () => {} }
    const format = () => readFileSync(join(directory, "store/format"), "utf8")
    {
      await using db = await released.open(directory, options)
      await db.raw.transaction((txn) => txn.put("old", wide))
      await expect(ctl("unused", "upgrade", join(directory, "store"))).rejects.toThrow("has this directory open")
    }
    expect(format()).toBe("1\n")
    {
      await using db = await current.open(directory, options)
      expect(Number(format())).toBeGreaterThan(2)
      await db.raw.transaction((txn) => txn.put("new", wide))
      expect((await db.raw.snapshot().getMany(["old", "new"])).map(textOf)).toEqual([wide, wide])
    }
    const before = directoryBytes(directory)
    await expect(released.open(directory, options)).rejects.toThrow("the data has format version 3")
    expect(directoryBytes(directory)).toEqual(before)
  },
  timeoutMs
)

huntTest.skipIf(cannotRun)(
  `after the last upgrade a store of ${version} is refused, and gets no message if a scheduler of ${version} admits it`,
  async () => {
    await using cluster = await startRelease()
    const { folder, hostOf, schedulerOf, serves, start, startOld, stop } = cluster
    const [pd, lateStatus] = [schedulerOf(1), `${hostOf(2)}:20180`]
    const until = (what: string, holds) => awaitCondition(what, async () => (await holds()) || undefined, waitMs)
    const restart = async (app: string, machine: number, startNext, flags?) => {
      await stop(`${app} ${machine}`)
      const started = startNext(app, machine, flags)
      await serves(started)
      return started
    }
    await Promise.all([startOld("scheduler", 1), startOld("store", 1)].map(serves))
    const scheduler = await restart("scheduler", 1, start)
    await restart("store", 1, start)
    await scheduler.waitForLine(/now writes the data format of release 0\.15/, waitMs)
    const refused = await startOld("store", 2).awaitEnd(waitMs)
    expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining("which cannot read the data")])
    {
      await using kv = await connect(pd, { timeoutMs: waitMs })
      await kv.transaction((txn) => txn.put("new", wide))
    }

    // A scheduler of the previous release takes over without the records, and adds a replica on an old store.
    const clusterId = /"cluster_id": ?"?(\d+)/.exec(await (await fetch(`http://${pd}/pd/api/v1/members`)).text())[1]
    await restart("scheduler", 1, startOld, { "storage.data-dir": folder("empty"), "recovery.cluster-id": clusterId })
    await serves(startOld("store", 2))
    await until("the leader has a peer on the old store", async () => {
      const { regions } = await fetchJson(pd, "/pd/api/v1/regions")
      return regions.some(({ peers }) => peers.length > 1)
    })
    const metric = async (pattern: RegExp) =>
      Number(pattern.exec(await (await fetch(`http://${lateStatus}/metrics`)).text())?.[1])
    await until("frames have reached the old store", async () => (await metric(/"BatchRaft"\S* (\d+)/)) >= 3)
    expect([await metric(/^tikv_server_raft_message_recv_total (\d+)/m), await storeRegions(lateStatus)]).toEqual([
      0,
      []
    ])

    // Once it is upgraded, the store learns the switch from the leader's messages, and gets its replica.
    await restart("store", 2, start)
    await until("the store has a snapshot", async () => (await storeEvents(lateStatus, "snapshotsApplied")) > 0)
    expect(await ctl(pd, "stores")).not.toContain(`${version}.`)
  },
  timeoutMs
)
