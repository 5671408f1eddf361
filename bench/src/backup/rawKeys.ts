/**
 * What a flush and a close cost after one raw write, beside many unchanged raw keys:
 *
 *   bun bench/src/backup/rawKeys.ts [megabytes of raw keys]
 */
import { randomBytes } from "node:crypto"
import { mkdtempSync, rmSync, statSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { open } from "reefkv"
import { filesIn } from "./lags.ts"

const megabytes = Number(process.argv[2] ?? 1_000)
const keysPerMegabyte = 250
const valueBytes = 4_000
const root = mkdtempSync(join(tmpdir(), "reefkv-raw-"))
const [directory, to] = [join(root, "db"), join(root, "archive")]
const keyOf = (i: number): string => `key${String(i).padStart(9, "0")}`
const start = () => open(directory, { backup: { to }, onEvent: () => {} })

const measure = async (what: string, work: () => Promise<void>): Promise<void> => {
  const before = new Set(filesIn(to))
  const beganMs = performance.now()
  await work()
  const ms = Math.round(performance.now() - beganMs)
  const bytes = filesIn(to).reduce((sum, file) => sum + (before.has(file) ? 0 : statSync(file).size), 0)
  console.log(`${what}: ${ms} ms, ${bytes} bytes uploaded`)
}

try {
  const plain = await open(directory)
  for (let first = 0; first < megabytes * keysPerMegabyte; first += keysPerMegabyte) {
    await plain.raw.putMany(
      Array.from({ length: keysPerMegabyte }, (_, i) => [keyOf(first + i), randomBytes(valueBytes)])
    )
  }
  await plain.close()
  let db = await start()
  while ((await db.backupStatus())?.state !== "following") await Bun.sleep(500)
  await measure("the first flush after the base", () => db.flushBackup())
  for (const i of [1, 2, 3]) {
    await db.raw.put(keyOf(i), "changed")
    await measure("a flush after one write", () => db.flushBackup())
  }
  await db.raw.put(keyOf(4), "changed")
  await measure("a close after one write", () => db.close())
  await measure("an open, one write and a close", async () => {
    db = await start()
    await db.raw.put(keyOf(5), "changed")
    await db.close()
  })
} finally {
  rmSync(root, { recursive: true })
}
