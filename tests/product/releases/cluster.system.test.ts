/** The clusters, backups and exports of every release are read whole by this program. make.ts wrote them. */
import { expect, spyOn, test } from "bun:test"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import { awaitCondition } from "@reefkv/node/testing"
import { sampleOf } from "../../../scripts/sample.ts"
import { archivesOf, hasTransactions, isOfNewestOr, unpack } from "./archives.ts"
import { ctl, expectSample, realNow, withCluster } from "./releasedCluster.ts"
import { centurySeconds } from "./sample.ts"

// A killed cluster also needs its journals. CI opens it for the releases with a new format of an engine or of Raft.
const clusters = sampleOf(
  archivesOf("cluster"),
  (archive) =>
    archive.endsWith("killed") &&
    (archive.includes("rocksdb") ? isOfNewestOr(archive, "0.2", "0.4") : isOfNewestOr(archive, "0.1", "0.2", "0.6"))
)
test.each(clusters)(
  "%s has all keys on all replicas, takes writes, and has both after a restart",
  async (archive) => {
    using files = await unpack(archive)
    const withTransactions = hasTransactions(archive)
    const engine = archive.includes("rocksdb") ? "rocksdb" : "sqlite"
    const options = { directory: files.directory, engine, stores: 3, apiVersion: withTransactions ? "v2" : "v1ttl" }
    await withCluster({ ...options, apiVersion: "auto" }, async (pd) => {
      await using kv = await connect(pd, { timeoutMs: 60_000 })
      await expectSample(kv, withTransactions)
      await kv.put("new", "raw")
      if (withTransactions) await kv.transaction((txn) => txn.put("new", "txn"))
    })
    await withCluster(options, async (pd) => {
      await using kv = await connect(pd, { timeoutMs: 60_000 })
      expect(await kv.getString("new")).toBe("raw")
      await kv.delete("new")
      if (withTransactions) {
        expect(await kv.snapshot().getString("new")).toBe("txn")
        await kv.transaction((txn) => txn.delete("new"))
      }
      await expectSample(kv, withTransactions)
      // Regions without keys may not have a leader yet.
      await awaitCondition("all regions are compared", async () => {
        const printed = await ctl(pd, "consistency-check")
        if (!/^(\d+) regions of \1: all replicas have the same data$/.test(printed)) throw new Error(printed)
        return printed
      })
    })
  },
  120_000
)

const ways = {
  "a whole backup": [["restore", "whole"]],
  "a backup of changes": [["restore", "changes"]],
  exports: [
    ["import", "txn.jsonl"],
    ["import", "raw.jsonl", "--raw"]
  ]
}
// A backup of changes also reads the whole backup before it.
const restores = sampleOf(
  archivesOf("backups").flatMap((archive) => Object.keys(ways).map((way) => [archive, way])),
  ([archive, way]) => way === "a backup of changes" || (way === "exports" && isOfNewestOr(archive, "0.2"))
)
test.each(restores)(
  "%s: all keys come back from %s, also if the clock has jumped past their TTL",
  async (archive, way) => {
    using files = await unpack(archive)
    await withCluster(
      { directory: files.directory, engine: "memory", stores: 1, apiVersion: way === "exports" ? "v2" : "auto" },
      async (pd) => {
        using _ = spyOn(Date, "now").mockImplementation(() => realNow() + 2_000 * centurySeconds)
        for (const [command, name, ...flags] of ways[way]) await ctl(pd, command, join(files.directory, name), ...flags)
        await using kv = await connect(pd)
        await expectSample(kv, true)
      }
    )
  },
  120_000
)
