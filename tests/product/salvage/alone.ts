/** One damage trial on an embedded database. Each use gets its own copy, so that no use is warned by what another has found. */
import { cpSync } from "node:fs"
import { join } from "node:path"
import type { Database, DatabaseEvent, OpenOptions } from "../../../packages/reefkv/src/index.ts"
import { open } from "./product.ts"
import { scratch } from "./support.ts"
import { compareSalvage, type Sample } from "./trials.ts"
import { hasOtherRows, judge, type Verdict } from "./verdict.ts"
import { checkReads, type Model, orders } from "./workload.ts"

export interface Waits {
  /** For a report that the invariant demands. */
  readonly reportMs: number
  /** For a report that it does not demand. */
  readonly quietMs: number
}

const timeoutMs = 20_000
const baseMsMax = 60_000

/** Resolves to undefined if the directory does not open. */
const openCopy = async (damaged: string, copy: string, options: OpenOptions = {}) => {
  cpSync(damaged, copy, { recursive: true })
  const seen = new Set<DatabaseEvent["type"]>()
  const db = await open(copy, { ...options, timeoutMs, onEvent: ({ type }) => void seen.add(type) }).catch(
    () => undefined
  )
  if (db === undefined) return undefined
  const sees = async (ms: number, ...types: ReadonlyArray<DatabaseEvent["type"]>): Promise<boolean> => {
    const hasSeen = () => types.some((type) => seen.has(type))
    for (const end = performance.now() + ms; !hasSeen() && performance.now() < end;) await Bun.sleep(20)
    return hasSeen()
  }
  // A damaged store may also fail to close.
  return { db, sees, [Symbol.asyncDispose]: async () => void (await Promise.allSettled([db.close()])) }
}

const succeeds = (work: Promise<unknown>): Promise<boolean> =>
  work.then(
    () => true,
    () => false
  )

/** A backup that cannot be restored counts as refused. */
const restoreOf = async (backup: string, model: Model): Promise<"refused" | "right" | "wrong"> => {
  await using db: Database = await open({ onEvent() {} })
  if (!(await succeeds(db.restore(backup)))) return "refused"
  await db.indexed(orders)
  const { failed, wrong } = await checkReads(db, model)
  return failed + wrong === 0 ? "right" : "wrong"
}

/** `file` is the damaged file of a closed sample, if its rows are to be compared with the sample's. */
export const tryAlone = async (
  sample: Sample,
  { apply, file }: { readonly apply: (directory: string) => void; readonly file?: string },
  { quietMs, reportMs }: Waits
): Promise<Verdict> => {
  using files = scratch()
  const { model } = sample
  const [damaged, at] = [files.source, (name: string) => join(files.root, name)]
  cpSync(sample.directory, damaged, { recursive: true })
  apply(damaged)
  const changesRows = file !== undefined && hasOtherRows(file, sample.directory, damaged)
  const { indexFault, silent } = await compareSalvage(damaged, files.target, model)
  const spread = silent.length > 0 ? [`a salvage did not list ${silent.length} wrong keys`] : []
  if (indexFault !== undefined) spread.push("a salvage has an index that differs from its rows")

  let reads = { wrong: 0, failed: 0 }
  {
    await using reader = await openCopy(damaged, at("read"))
    if (reader === undefined) return judge({ changesRows, isRefused: true, isReported: false, reads, spread })
    reads = await checkReads(reader.db, model)
    // The backup starts in a copy that has had no time for its check.
    await using saver = await openCopy(damaged, at("saved"))
    if (saver !== undefined) await succeeds(saver.db.backup(at("backup")))
  }
  {
    await using writer = await openCopy(damaged, at("archived"), { backup: { to: at("archive") } })
    await writer?.sees(baseMsMax, "backup-base", "backup-stalled", "damaged")
  }
  await using idle = await openCopy(damaged, at("idle"))
  const isReported = (await idle?.sees(changesRows || reads.wrong > 0 ? reportMs : quietMs, "damaged")) === true

  let refusals = 0
  for (const name of ["backup", "archive"]) {
    const restored = await restoreOf(at(name), model)
    if (restored === "wrong") spread.push(`the ${name} has wrong rows`)
    if (restored === "refused") refusals++
  }
  return judge({
    changesRows,
    isRefused: false,
    isReported,
    reads: { ...reads, failed: reads.failed + refusals },
    spread
  })
}
