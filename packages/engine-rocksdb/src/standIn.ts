/**
 * Lets a salvage open RocksDB's tables even if CURRENT, the MANIFEST, the OPTIONS file or another table is corrupt. It
 * builds a temporary folder with symbolic links to the tables, and with newly written metadata files. RocksDB's own
 * repair is not used, because the binding does not offer it, and it would change the source.
 */
import { existsSync, mkdtempSync, readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { readFileSectors } from "@reefkv/engine-sqlite"
import { useEarlierManifest } from "./earlierManifest.ts"
import { manifestOf } from "./manifestOf.ts"
import { isLostData } from "./rocksdbError.ts"

/**
 * A minimal OPTIONS file, which the binding requires. A reader needs no actual options, because each table records its
 * own compression.
 */
const noOptions = '[Version]\nrocksdb_version=9.0.0\noptions_file_version=1.1\n[DBOptions]\n[CFOptions "default"]\n'

export interface StandIn<A> {
  readonly opened: A
  /** If set, the reason why any row may be outdated or missing. */
  readonly doubt: string | undefined
  /** Deletes the temporary folder. Call it after `opened` is closed. */
  readonly remove: () => void
}

/**
 * Builds the temporary folder for the RocksDB files in `source`, and opens it. `open` must open a folder read-only, and
 * throw EngineError if that fails.
 */
export const openStandIn = <A extends { close(): void }>(source: string, open: (folder: string) => A): StandIn<A> => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-salvage-"))
  const remove = () => rmSync(folder, { recursive: true })
  const write = (name: string, content: string | Uint8Array) => {
    // Remove the name first, so that the write cannot follow a link into the source.
    rmSync(join(folder, name), { force: true })
    writeFileSync(join(folder, name), content)
  }
  const tryOpen = (): A | undefined => {
    try {
      return open(folder)
    } catch (error) {
      if (isLostData(error)) return undefined
      throw error
    }
  }
  try {
    const names = (existsSync(source) ? readdirSync(source) : []).sort(
      (a, b) => a.length - b.length || (a < b ? -1 : 1)
    )
    const matching = (pattern: RegExp) => names.filter((name) => pattern.test(name))
    for (const name of matching(/^(MANIFEST-\d+|\d+\.(sst|blob))$/))
      symlinkSync(resolve(source, name), join(folder, name))
    for (const name of new Set(["OPTIONS-000001", ...matching(/^OPTIONS-\d+$/)])) write(name, noOptions)
    const current = readFileSectors(join(source, "CURRENT")).bytes.toString("latin1")
    write("CURRENT", /^MANIFEST-\d+\n$/.test(current) ? current : `${matching(/^MANIFEST-\d+$/).at(-1)}\n`)
    useEarlierManifest(folder)
    const opened = tryOpen()
    if (opened !== undefined) return { opened, doubt: undefined, remove }

    const filesOf = (pattern: RegExp) =>
      matching(pattern).map((name) => ({ number: Number.parseInt(name, 10), bytes: statSync(join(source, name)).size }))
    const [tables, blobs] = [filesOf(/^\d+\.sst$/), filesOf(/^\d+\.blob$/)]
    write("CURRENT", "MANIFEST-000001\n")
    const readable = tables.filter((table) => {
      write("MANIFEST-000001", manifestOf([table], blobs))
      const alone = tryOpen() ?? tryOpen()
      alone?.close()
      return alone !== undefined
    })
    write("MANIFEST-000001", manifestOf(readable, blobs))
    const doubt = `RocksDB's MANIFEST or one of its tables is damaged or missing; ${readable.length} of the ${tables.length} tables in the folder were readable`
    return { opened: open(folder), doubt, remove }
  } catch (cause) {
    remove()
    throw cause
  }
}
