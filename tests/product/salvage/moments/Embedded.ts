/** An embedded database on virtual time. */
import { cpSync, existsSync } from "node:fs"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { Engine } from "@reefkv/engine"
import type { SqliteEngineHandle } from "@reefkv/engine-sqlite"
import { Context, Effect, Layer } from "effect"
import type { Database } from "../../../../packages/reefkv/src/index.ts"
import { open } from "../product.ts"
import { type Model, modelOf, orders, writeRound } from "../workload.ts"
import { type EngineName, type Limits, rocksdb, setLimits, sqlite, storeLayer } from "./engines.ts"
import { afterFirstCheckMs, errorOf, type Findings, noFindings, type Subject } from "./Subject.ts"
import { pause, setClock } from "./time.ts"

const pollMs = 100
const sampleMs = Date.UTC(2027, 0, 1)

/** A step of reclaiming lets RocksDB merge its files. At a close, that merge would race with the flush. */
export const settle = (): Promise<void> => pause(afterFirstCheckMs)

let lastEngine: SqliteEngineHandle
for (const { engineFactory } of [sqlite, rocksdb]) {
  engineFactory.layer = ({ directory }) =>
    Layer.tap(storeLayer(engineFactory.kind, directory), (context) =>
      Effect.sync(() => {
        lastEngine = Context.get(context, Engine)
      })
    )
}

/** The same in every run, so that the name of a case always means the same call. */
const workload = { count: 16, seed: 0 }
const longValues = (prefix: string, count: number, bytes: number): Array<[string, string]> =>
  Array.from({ length: count }, (_, i) => [`${prefix}${i}`, `${prefix}${i} `.padEnd(bytes, "x")])
const [dropped, added] = [longValues("dropped/", 2, 9_000), longValues("added/", 1, 9_000)]
const model: Model = new Map([...modelOf(workload), ...added].filter(([, value]) => value !== undefined))

/** These writes free some pages and reuse others. */
export const writeLastRound = async (db: Database): Promise<void> => {
  await writeRound(db, workload, 2)
  await db.raw.deleteRange({ prefix: "dropped/" })
  await db.raw.putMany(added)
}

/** `unfinished` lacks the last round. `hollow` has just enough free pages before its rows to be worth shrinking. */
export type Sample = "unfinished" | "complete" | "hollow"

const writeSample = async (directory: string, engine: EngineName, sample: Sample): Promise<void> => {
  const session = async (write: (db: Database) => Promise<unknown>) => {
    await using db = await open(directory, { engine })
    await write(db)
    if (engine === "rocksdb") await settle()
  }
  if (sample === "hollow") await session((db) => db.raw.putMany(longValues("ballast/", 6, 200_000)))
  await session(async (db) => {
    for (const round of [0, 1]) await writeRound(db, workload, round)
    await db.raw.putMany(dropped)
  })
  if (sample !== "unfinished") await session(writeLastRound)
  if (sample === "hollow") await session((db) => db.raw.deleteRange({ prefix: "ballast/" }))
}

export class Embedded implements Subject {
  readonly reports: Array<string> = []
  db: Database | undefined
  engine: SqliteEngineHandle
  /** The database's folder within the root, and its engine. A conversion changes both. */
  place: { readonly folder: string; readonly engine: EngineName }
  /** A backup that the task has made. */
  backup: string | undefined
  private root: string
  private readonly model = new Map(model)

  /** Copies a sample into `root`. Samples are made once, beside the folders of the cases. */
  static async from(root: string, engine: EngineName, sample: Sample, limits?: Limits): Promise<Embedded> {
    const template = join(root, `../../${engine}-${sample}`)
    setLimits()
    setClock(sampleMs)
    if (!existsSync(template)) await writeSample(template, engine, sample)
    setClock(sampleMs + 60_000)
    cpSync(template, join(root, "db"), { recursive: true })
    setLimits(limits)
    return Object.assign(new Embedded(), { place: { folder: "db", engine } })
  }

  get isRunning(): boolean {
    return this.db !== undefined
  }

  async start(root: string): Promise<void> {
    this.root = root
    this.db = await open(join(root, this.place.folder), {
      engine: this.place.engine,
      onEvent: (event) => {
        if (event.type === "damaged") this.reports.push(event.message)
      }
    })
    this.engine = lastEngine
  }

  async stop(): Promise<void> {
    const { db } = this
    this.db = undefined
    await db?.close()
  }

  async write(): Promise<void> {
    await this.db!.raw.put("last", "write")
    this.model.set("last", "write")
  }

  async inspect({ restores }: { readonly restores: boolean }): Promise<Findings> {
    const findings = noFindings()
    await hasRows(this.db!, this.model).then(
      (isRight) => isRight || findings.wrong.push("the rows are wrong"),
      (error) => findings.failed.push(`a read has failed: ${error.message}`)
    )
    const folder = `${this.root}.backup`
    const error = await errorOf(this.db!.backup(folder))
    if (error !== undefined) findings.failed.push(`the backup has failed: ${error}`)
    else if (restores && !(await restoresTo(folder, this.model))) findings.spread.push("a backup has wrong rows")
    if (this.backup !== undefined && !(await restoresTo(this.backup, model)))
      findings.spread.push("the task's backup has wrong rows")
    return findings
  }

  async until(condition: () => boolean, ms: number): Promise<boolean> {
    for (let left = ms; left > 0 && !condition(); left -= pollMs) await pause(pollMs)
    return condition()
  }

  /** A damaged store may fail to close. */
  async [Symbol.asyncDispose](): Promise<void> {
    await errorOf(this.stop())
  }
}

const hasRows = async (db: Database, expected: Model): Promise<boolean> => {
  const raw = (await db.raw.scan().toArray()).map((pair) => pair.map((bytes) => Buffer.from(bytes).toString()))
  const rows = (await db.in(orders).list().toArray()).map(([[id], order]) => [id, order])
  return isDeepStrictEqual(new Map([...raw, ...rows]), expected)
}

const restoresTo = async (backup: string, expected: Model): Promise<boolean> => {
  await using db = await open({ onEvent() {} })
  await db.restore(backup)
  return await hasRows(db, expected)
}
