/** The embedded stores that `bench embedded` compares, each used as its documentation shows. */
import { join } from "node:path"

/** What an application stores: a small record. */
export interface Row {
  readonly name: string
  readonly email: string
  readonly cents: number
}

export interface EmbeddedStore {
  /** A library that reads synchronously returns the row itself. */
  get(id: number): Row | undefined | Promise<Row | undefined>
  /** Ends when the row is on the disk, if the store has files. */
  put(id: number, row: Row): Promise<unknown>
  /** Reads the row and writes what `change` makes of it, in a transaction; durable like `put`. */
  update(id: number, change: (row: Row) => Row): Promise<unknown>
  /** The first rows in the order of their keys. */
  list(limit: number): Promise<ReadonlyArray<Row>>
  close(): Promise<void>
}

/**
 * Imports the library. Returns a function that opens a store with files in an existing directory. `reefkvModule` is what to import as
 * `reefkv`.
 */
export type Library = (reefkvModule: string) => Promise<(directory: string) => Promise<EmbeddedStore>>

const reefkv =
  (inFiles: boolean): Library =>
  async (reefkvModule) => {
    const { collection, open, unchecked }: typeof import("reefkv") = await import(reefkvModule)
    const rows = collection("rows", { key: [Number], value: unchecked<Row>() })
    return async (directory) => {
      const db = await (inFiles ? open(join(directory, "reefkv")) : open())
      const table = db.in(rows)
      return {
        get: (id) => table.get(id),
        put: (id, row) => table.put([id], row),
        update: (id, change) => table.update([id], (row) => change(row)),
        list: async (limit) => (await table.list({ limit }).toArray()).map(([, row]) => row),
        close: () => db.close()
      }
    }
  }

const denoKv: Library = async () => {
  const { openKv } = await import("@deno/kv")
  // An import at the top would load Node's streams for all libraries, before their time is taken.
  const { deserialize, serialize } = await import("node:v8")
  return async (directory) => {
    // On Bun the library needs to be told how values become bytes; on Node it takes the same functions by itself.
    const kv = await openKv(join(directory, "deno.db"), { encodeV8: serialize, decodeV8: deserialize })
    return {
      get: async (id) => (await kv.get<Row>(["rows", id])).value ?? undefined,
      put: (id, row) => kv.set(["rows", id], row),
      update: async (id, change) => {
        for (let attempt = 0; attempt < attemptsMax; attempt++) {
          const found = await kv.get<Row>(["rows", id])
          if (found.value === null) throw new Error(`no row ${id}`)
          const written = await kv.atomic().check(found).set(["rows", id], change(found.value)).commit()
          if (written.ok) return
        }
        throw new Error(`row ${id} changed ${attemptsMax} times`)
      },
      list: async (limit) => {
        const found: Array<Row> = []
        for await (const { value } of kv.list<Row>({ prefix: ["rows"] }, { limit })) found.push(value)
        return found
      },
      close: async () => kv.close()
    }
  }
}
const attemptsMax = 100

const lmdb: Library = async () => {
  const { open } = await import("lmdb")
  return async (directory) => {
    const db = open<Row, number>({ path: join(directory, "lmdb") })
    // A write of lmdb ends when it is visible; `flushed` when it is on the disk.
    const durable = async (write: Promise<unknown>): Promise<void> => {
      await write
      await db.flushed
    }
    return {
      get: (id) => db.get(id),
      put: (id, row) => durable(db.put(id, row)),
      update: (id, change) =>
        durable(
          db.transaction(() => {
            const row = db.get(id)
            if (row === undefined) throw new Error(`no row ${id}`)
            void db.put(id, change(row))
          })
        ),
      list: async (limit) => [...db.getRange({ limit }).map(({ value }) => value)],
      close: () => db.close()
    }
  }
}

export const libraries = {
  "reefkv, memory": reefkv(false),
  "reefkv, files": reefkv(true),
  "Deno KV": denoKv,
  lmdb
} as const satisfies Readonly<Record<string, Library>>

export type LibraryName = keyof typeof libraries
export const libraryNames: ReadonlyArray<LibraryName> = ["reefkv, memory", "reefkv, files", "Deno KV", "lmdb"]
