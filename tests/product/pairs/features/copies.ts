/** Imports, exports, backups and restores. */
import { join } from "node:path"
import { awaitCondition } from "@reefkv/node/testing"
import type { Database } from "../../../../packages/reefkv/src/index.ts"
import { collection, inCheckout, open } from "../../salvage/product.ts"
import {
  changesOf,
  type Features,
  newEntries,
  numbers,
  ownOf,
  rewrite,
  type Shared,
  type Side,
  sharedOptions,
  textsOf
} from "../Feature.ts"
import { byKey, type Entry, Lane, same } from "../Model.ts"
import { firstPageRows, usualSize } from "../thresholds.ts"
import { pairsOf } from "./bytes.ts"

/** The functions behind `ctl import` and `ctl export`. A process for each case would take most of the sweep's time. */
const transfer = (): Promise<typeof import("../../../../packages/ctl/src/transfer/index.ts")> =>
  import(inCheckout("ctl/src/transfer/index.ts"))

const { hostOf } = await import(inCheckout("database/src/index.ts"))

const rowStoreOf = ({ db, isEmbedded }: Side) => ({ store: hostOf(db).store, isEmbedded })

const rawKeysOf = (db: Database, name: string) => Array.fromAsync(db.raw.scan({ prefix: `${name}/` }).strings())

const rowsAt = ({ db, shared }: Side, timestamp: bigint) => db.snapshot({ timestamp }).in(shared).list().toArray()

/** The shared rows and the feature's raw keys in a database that is restored from `from`. */
const restored = async ({ name, shared }: Side, from: string, options: { at?: bigint; key?: Uint8Array } = {}) => {
  await using copy = await open()
  await copy.restore(from, options)
  const entries = await copy.in(shared).list().toArray()
  same("restored index entries", await copy.in(shared).listBy("tag").count(), entries.length)
  return { entries, pairs: await rawKeysOf(copy, name) }
}

/** Nothing may write during a restore. Reads are refused meanwhile, and watches and live queries must end with all rows. */
const restoreBesideReaders = async (
  db: Database,
  folder: string,
  definition: Shared,
  entries: ReadonlyArray<Entry>,
  pairs: ReturnType<typeof pairsOf>
): Promise<void> => {
  type Items = ReadonlyArray<readonly [key: unknown, value: unknown]>
  const checkPart = (what: string, got: Items, all: Items) => {
    const keys = new Set(got.map(([key]) => String(key)))
    same(
      `${what} during a restore`,
      got,
      all.filter(([key]) => keys.has(String(key)))
    )
  }
  /** A read is refused, or sees the database before or after the restore. */
  const checkWhole = async (what: string, reading: Promise<Items>, all: Items) => {
    const got = await reading.catch((error) => (error.code === "half-restored" ? [] : Promise.reject(error)))
    if (got.length > 0) same(`${what} during a restore`, got, all)
  }
  const table = db.in(definition)
  const watch = table.watch()
  await watch.ready
  const results = db.live((q) => q.in(definition).list().toArray())[Symbol.asyncIterator]()
  same("live query before a restore", (await results.next()).value, [])
  let isOver = false
  const restore = async () => {
    await db.restore(folder)
    isOver = true
  }
  const read = async () => {
    for (let pauseMs = 1; !isOver; pauseMs++) {
      await checkWhole("list", table.list().toArray(), entries)
      await checkWhole("scan", rawKeysOf(db, definition.name), pairs)
      await Bun.sleep(pauseMs)
    }
  }
  const followWatch = async () => {
    const seen: Array<Entry> = []
    for await (const { key, value } of watch) if (seen.push([key, value!]) === entries.length) break
    same("watch during a restore", seen.sort(byKey), entries)
  }
  const followQuery = async () => {
    for (let rows: Items = []; rows.length < entries.length;) {
      rows = (await results.next()).value
      checkPart("live query", rows, entries)
    }
    await results.return?.()
  }
  await Promise.all([restore(), read(), followWatch(), followQuery()])
}

export const copies: Features = {
  import: {
    run: async (side) => {
      const { importRows } = await transfer()
      await side.together(async () => {
        const entries = newEntries(side)
        const lines = entries.map(([key, value]) => JSON.stringify({ $row: side.shared.name, key, value, version: 0 }))
        const chunks = async function* () {
          yield Buffer.from(`${lines.join("\n")}\n`)
        }
        let stored = 0
        const run = () =>
          importRows(rowStoreOf(side), chunks(), {
            collection: side.shared.name,
            format: "jsonl",
            types: new Map(),
            encoding: "utf-8",
            ignoreUnknown: false,
            overwrite: true,
            fromLine: 1,
            signal: new AbortController().signal,
            onProgress: (progress) => {
              stored = progress.stored
            }
          })
        await side.lane.write(changesOf(entries), run, { isAtomic: false })
        same("imported rows", stored, entries.length)
        return textsOf(entries)
      })
    }
  },

  export: {
    // So the lane's last row is never on the first page.
    laneRowsMin: firstPageRows() + 1,
    run: async (side) => {
      const { lane, model, size, table } = side
      const { exportRows } = await transfer()
      const options = { collection: side.shared.name, format: "jsonl", delimiter: ",", onProgress: () => {} } as const
      const changeBothEnds = () => {
        const ends = [0, lane.entries.length - 1].map((id): Entry => [[lane.name, id], lane.newRow(id, size.bytes)])
        return lane.write(changesOf(ends), () => table.putMany(ends))
      }
      const read = async () => {
        const pages: Array<string> = []
        for await (const page of exportRows(rowStoreOf(side), options)) {
          if (pages.push(page) === 1) await changeBothEnds()
        }
        same("the export has several pages", pages.length > 1, true)
        const lines = pages.join("\n").split("\n")
        return lines.map((line) => JSON.parse(line)).map(({ key, value }): Entry => [key, value])
      }
      await side.together(async () => {
        const before = lane.entries
        const own = ownOf(side, await model.read("export", read))
        same("own rows in an export that began before their change", own, before)
        return textsOf(own)
      })
    }
  },

  backup: {
    run: async (side) => {
      const { db, folder, model, name } = side
      // A backup copies rows and raw keys separately, so both get the size.
      const pairs = pairsOf(side, 0)
      await db.raw.putMany(pairs)
      let last = { to: "", timestamp: 0n, oldest: model.oldest }
      await side.together(async (round) => {
        const { oldest } = model
        // A backup costs much less than its restore. Several at once put large replies directly behind each other.
        const places = numbers(side.size.bytes > usualSize.bytes ? 6 : 1).map((i) => join(folder, `${round}-${i}`))
        const [{ timestamp }] = await Promise.all(places.map((to) => db.backup(to)))
        last = { to: places[0]!, timestamp, oldest }
        return textsOf(side.lane.entries)
      })
      const copy = await restored(side, last.to)
      model.check("restored backup", copy.entries, last.oldest)
      same("rows at the backup's timestamp", copy.entries, await rowsAt(side, last.timestamp))
      same("restored raw keys", copy.pairs, pairs)
      await db.raw.deleteRange({ prefix: `${name}/` })
    }
  },

  "incremental-backup": {
    run: async (side) => {
      const { db, folder, model } = side
      let last = { to: join(folder, "full"), timestamp: 0n, oldest: model.oldest }
      // The other backups are not encrypted.
      const key = new Uint8Array(32).map((_, i) => i)
      await db.backup(last.to, { key })
      await side.together(async (round) => {
        const entries = await rewrite(side)
        const [to, { oldest }] = [join(folder, `${round}`), model]
        last = { to, oldest, timestamp: (await db.backup(to, { key, since: last.to })).timestamp }
        return textsOf(entries)
      })
      const { entries } = await restored(side, last.to, { key })
      model.check("restored chain of backups", entries, last.oldest)
      same("rows at the backup's timestamp", entries, await rowsAt(side, last.timestamp))
    }
  },

  "continuous-backup": {
    needsArchive: true,
    run: async (side) => {
      const { archive, db, model } = side
      // One call waits for only 8 seconds, which is too short on a busy machine.
      const flush = () => awaitCondition("the archive has all commits", () => db.flushBackup().then(() => true), 60_000)
      // An archive has no moment before its first base.
      await flush()
      let [at, oldest] = [0n, model.oldest]
      await side.together(async (round) => {
        const entries = await rewrite(side)
        if (round === 0) [oldest, at] = [model.oldest, await db.snapshot().timestamp()]
        await flush()
        return textsOf(entries)
      })
      const { entries } = await restored(side, archive!, { at })
      model.check("restored archive", entries, oldest)
      same("rows at the restored moment", entries, await rowsAt(side, at))
    }
  },

  restore: {
    inEmptyDatabase: async (db, folder, size) => {
      const definition = collection("restored", sharedOptions)
      const entries = newEntries({ lane: new Lane("a"), size })
      const pairs = pairsOf({ name: "restored", size }, 0)
      await using source = await open()
      await source.in(definition).putMany(entries)
      await source.raw.putMany(pairs)
      await source.backup(folder)
      await restoreBesideReaders(db, folder, definition, entries, pairs)
      same("restored rows", await db.in(definition).list().toArray(), entries)
      same("restored raw keys", await rawKeysOf(db, "restored"), pairs)
      same("faults after the restore", (await db.checkIndexes(definition)).examples, [])
      await db.in(definition).clear()
      await db.raw.deleteRange({ prefix: "restored/" })
    },
    run: (side) => side.together(async () => textsOf(await rewrite(side)))
  }
}
