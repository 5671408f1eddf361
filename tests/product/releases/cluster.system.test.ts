/** The clusters, backups and exports of every release are read whole by this program. make.ts wrote them. */
import { spyOn, test } from "bun:test"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import { archivesOf, unpack } from "./archives.ts"
import { ctl, expectSample, realNow, testClusters, withCluster } from "./releasedCluster.ts"
import { centurySeconds } from "./sample.ts"

// A killed cluster also needs its journals. stopped.hunt.test.ts opens the others.
testClusters("killed")

const ways = {
  "a whole backup": [["restore", "whole"]],
  "a backup of changes": [["restore", "changes"]],
  exports: [
    ["import", "txn.jsonl"],
    ["import", "raw.jsonl", "--raw"]
  ]
}
test.each(archivesOf("backups").flatMap((archive) => Object.keys(ways).map((way) => [archive, way])))(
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
