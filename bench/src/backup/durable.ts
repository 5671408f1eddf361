/** `bench backup --only durable`: the price of the option `durable`, with MinIO behind a proxy that adds 20 ms. */
import { join } from "node:path"
import { openArchive } from "@reefkv/backup"
import { Effect } from "effect"
import { collection, type Database, type OpenOptions, open, unchecked } from "reefkv"
import { minioPath, startMinio } from "../../../packages/backup/src/archive/testing/minio.ts"
import { startProxy } from "../../../packages/backup/src/archive/testing/proxy.ts"
import { median } from "../cluster/closedLoop.ts"
import type { Cell } from "../report.ts"

const delayMs = 20
const trialMs = 2_000
const idleMs = 10_000
const manyCallers = 64
const pairsPerRound = 40
const value = "x".repeat(256)
const notes = collection("notes", { key: [Number], value: unchecked<string>() })

const onEvent: OpenOptions["onEvent"] = (event) => {
  if (event.type === "backup-stalled") console.error(event.message)
}

let nextId = 0
const put = (db: Database): Promise<unknown> => db.in(notes).put([nextId++], value)

const msOf = async (work: () => Promise<unknown>): Promise<number> => {
  const startMs = performance.now()
  await work()
  return performance.now() - startMs
}

/** Commits per second. */
const rateOf = async (db: Database, callers: number): Promise<number> => {
  const [firstId, endMs] = [nextId, performance.now() + trialMs]
  const call = async (): Promise<void> => {
    while (performance.now() < endMs) await put(db)
  }
  const ms = await msOf(() => Promise.all(Array.from({ length: callers }, call)))
  return (1_000 * (nextId - firstId)) / ms
}

/** The medians of two measurements that are interleaved. */
const interleaved = async (
  trials: number,
  first: () => Promise<number>,
  second: () => Promise<number>
): Promise<readonly [number, number]> => {
  const pairs: Array<readonly [number, number]> = []
  for (let trial = 0; trial < trials; trial++) pairs.push([await first(), await second()])
  return [median(pairs.map(([a]) => a)), median(pairs.map(([, b]) => b))]
}

export const measureDurable = async (parent: string, rounds: number): Promise<Array<ReadonlyArray<Cell>>> => {
  if (minioPath === undefined) return [["durable: skipped, because there is no minio on PATH"]]
  await using stack = new AsyncDisposableStack()
  const minio = stack.use(await startMinio())
  const proxy = stack.use(await startProxy(minio.s3.endpoint, delayMs))
  const s3 = { ...minio.s3, endpoint: proxy.endpoint }
  const start = async (durable: boolean): Promise<Database> => {
    const backup = { to: minio.location(durable ? "durable" : "usual"), s3, durable, restoreIfEmpty: true }
    return stack.use(await open(join(parent, `container-${nextId++}`), { backup, onEvent }))
  }

  let holder = await start(true)
  await put(holder)
  const pausesMs: Array<number> = []
  for (let round = 0; round < rounds; round++) {
    const successor = await start(true)
    const waiting = put(successor)
    await rateOf(holder, 1)
    await holder.close()
    pausesMs.push(await msOf(() => waiting))
    holder = successor
  }

  const [one, many] = await interleaved(
    rounds,
    () => rateOf(holder, 1),
    () => rateOf(holder, manyCallers)
  )
  const bare = await Effect.runPromise(openArchive({ location: minio.location("bare"), s3 }, {}))
  const upload = () => Effect.runPromise(bare.create(String(nextId++), Buffer.from(value)))
  const [uploadMs, putMs] = await interleaved(
    rounds * pairsPerRound,
    () => msOf(upload),
    () => msOf(() => put(holder))
  )

  // A merge of the log can follow the last commit.
  await Bun.sleep(idleMs)
  const { uploads } = proxy
  await Bun.sleep(idleMs)
  const idleUploads = proxy.uploads - uploads

  const [plain, usual] = [stack.use(await open(join(parent, "no-backup"))), await start(false)]
  await Promise.all([put(plain), put(usual)])
  const [plainRate, usualRate] = await interleaved(
    rounds,
    () => rateOf(plain, manyCallers),
    () => rateOf(usual, manyCallers)
  )
  return [
    ["durable: ms of one caller's write; ratio to a bare upload", putMs, putMs / uploadMs, "at most 1.5"],
    [`durable: commits/s of ${manyCallers} callers; ratio to one caller`, many, many / one, "at least 20"],
    [`durable: uploads in ${idleMs / 1_000} idle seconds`, String(idleUploads), undefined, "0"],
    ["durable: ms from a busy holder's close to the successor's write", median(pausesMs), undefined, "at most 1000"],
    ["not durable: commits/s; ratio to no backup", usualRate, usualRate / plainRate]
  ]
}
