/** Twenty overlapping deploys under load on a real S3 server. It prints the acknowledged rows that are missing afterwards. */
import { expect, test } from "bun:test"
import { awaitCondition } from "@reefkv/node/testing"
import { minioPath, startMinio, withMinio } from "../../../packages/backup/src/archive/testing/minio.ts"
import { open } from "../../../packages/reefkv/src/index.ts"
import { orders } from "./container.ts"
import { startContainer } from "./containers.ts"
import { makePrograms } from "./programs.ts"

const fates = [
  "replaces",
  "dies unused",
  "replaces a killed one",
  "dies while its writes wait",
  "replaces",
  "closes while its writes wait"
]
const lagMsMax = 3_000

test.skipIf(minioPath === undefined)(
  withMinio("twenty deploys lose only the lag of killed holders"),
  async () => {
    const minio = await startMinio()
    await using _ = { [Symbol.asyncDispose]: () => minio.stop() }
    await using programs = makePrograms()
    const backup = { to: minio.location("shop"), s3: minio.s3 }
    let serving = startContainer(programs, "c0", backup)
    const all = [serving]
    const killedAtMs = new Map()
    for (let deploy = 1; deploy <= 20; deploy++) {
      await serving.prints("acknowledged", 20)
      const fate = fates[(deploy - 1) % fates.length]
      const next = startContainer(programs, `c${deploy}`, backup, { callers: fate === "dies unused" ? 0 : 4 })
      all.push(next)
      await awaitCondition("the start", () => next.process.lines.find(({ text }) => text.startsWith("ready")), 60_000)
      await serving.prints("acknowledged", 200)
      expect(next.acknowledged()).toEqual([])
      if (fate === "replaces a killed one") killedAtMs.set(serving, Date.now())
      const leaving = fate.startsWith("replaces") ? serving : next
      await (/dies|killed/.test(fate) ? leaving.process.kill() : leaving.process.stop())
      if (leaving === serving) serving = next
      console.log(`deploy ${deploy} ${fate}, at ${Math.round(performance.now() / 1_000)} s`)
    }
    await serving.prints("acknowledged", 20)
    await serving.process.stop()

    await using db = await open(programs.at("last"), { backup: { ...backup, restoreIfEmpty: true }, onEvent: () => {} })
    const rows = all.flatMap((one) =>
      one.acknowledged().map(({ atMs, id }) => ({ id, beforeKillMs: killedAtMs.get(one) - atMs }))
    )
    const missing = []
    for (const row of rows) if ((await db.in(orders).get([row.id])) === undefined) missing.push(row)
    console.log(`${rows.length} acknowledged rows, ${killedAtMs.size} killed holders, ${missing.length} missing rows`)
    for (const { beforeKillMs, id } of missing) console.log(`  ${id}, acknowledged ${beforeKillMs} ms before the kill`)
    expect(missing.filter(({ beforeKillMs }) => !(beforeKillMs < lagMsMax))).toEqual([])
    expect(Number(await db.total(["orders"]))).toBe(await db.in(orders).count())
    expect((await db.backupStatus()).restorable).toHaveLength(1)
  },
  600_000
)
