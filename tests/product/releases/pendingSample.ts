/**
 * A backfill, a job with a follower and a restore that a kill has interrupted. Also a default from the clock, Keyv's
 * namespaces, a long raw key and a CSV export. The rules of sample.ts hold here too. The first release that can write it
 * is d6b86d60.
 */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { z } from "zod"
import { writeRaw, writeTxn } from "./sample.ts"

export const readingCount = 1_000
export const killedAtReading = 700
export const longKey = "k".repeat(8_000)

/** Both namespaces would have the row key `a::b`. */
export const keyvEntries = [
  ["a", "a::b", "in a"],
  [undefined, "a::b", "without a namespace"]
] as const

export const exportedRows = [
  [[1], { text: "007", at: new Date(Date.UTC(2020, 0, 1)), amount: 2n ** 60n, tags: ["a"] }],
  [[2], { text: "", at: null, amount: 1.5, bytes: Uint8Array.of(0, 255) }]
]

/** The migration of `readings` calls `visit` with the number of each row. */
export const pendingDefinitions = ({ collection, queue, unchecked }, visit = (_n: number) => {}) => {
  const define = (name: string, options = {}) => collection(name, { key: [Number], value: unchecked(), ...options })
  const note = z.object({ text: z.string() })
  const negate = ({ n }) => {
    visit(n)
    return { n: -1 - n }
  }
  return {
    oldReadings: define("readings", { index: ["n"] }),
    readings: define("readings", { index: ["n"], migrations: [negate] }),
    oldNotes: define("notes", { value: note }),
    notes: define("notes", { value: note.extend({ seenAt: z.date().default(() => new Date()) }) }),
    exported: define("exported"),
    syncs: queue("syncs", { value: unchecked() })
  }
}

/** Fills `backup`, and `half-restored` from it. */
const writeHalfRestored = async (reefkv, directory: string): Promise<void> => {
  await using source = await reefkv.open()
  await writeRaw(source.raw)
  await writeTxn(source.raw)
  await source.backup(join(directory, "backup"))
  await using target = await reefkv.open(join(directory, "half-restored"))
  const onProgress = ({ done, step }) => {
    if (step === "base" && done > 0) throw new Error("interrupted")
  }
  const outcome = await target.restore(join(directory, "backup"), { onProgress }).catch((error) => error)
  if (!String(outcome?.message).includes("interrupted")) throw new Error("the restore was not interrupted")
}

/** Kills the process. `ctl` runs the release's command. */
export const writePending = async (load, ctl, directory: string): Promise<void> => {
  const reefkv = await load("reefkv/src/index.ts")
  const { keyvStore } = await load("reefkv/src/keyv.ts")
  const defined = pendingDefinitions(reefkv, (n) => n === killedAtReading && process.kill(process.pid, "SIGKILL"))
  const store = join(directory, "store")
  await writeHalfRestored(reefkv, directory)
  {
    await using db = await reefkv.open(store)
    await db.in(defined.exported).putMany(exportedRows)
  }
  ctl("--data", store, "export", "--collection", "exported", join(directory, "exported.csv"))

  const db = await reefkv.open(store)
  await db.raw.put(longKey, "long")
  for (const [namespace, key, value] of keyvEntries) await Object.assign(keyvStore(db), { namespace }).set(key, value)

  await db.in(defined.oldNotes).put(1, { text: "old" })
  await db.in(defined.notes).put(2, { text: "new" })
  writeFileSync(join(directory, "seenAt"), (await db.in(defined.notes).get(1)).seenAt.toISOString())

  const syncs = db.in(defined.syncs)
  const running = Promise.withResolvers<void>()
  await syncs.send("running", { id: "x" })
  syncs.consume(() => new Promise(() => running.resolve()), { lease: "1m" })
  await running.promise
  await syncs.send("follower", { id: "x" })

  await db.in(defined.oldReadings).load(Array.from({ length: readingCount }, (_, n) => [n, { n }]))
  await db.indexed(defined.readings)
  throw new Error("the backfill was not interrupted")
}
