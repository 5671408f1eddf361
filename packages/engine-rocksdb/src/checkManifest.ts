/**
 * Checks the record headers of the MANIFEST before RocksDB opens it. RocksDB hangs forever if a corrupt record has one
 * of the record types of a recycled log (RocksDB issue 13333). RocksDB checks everything else itself. The header format
 * is in RocksDB's db/log_format.h.
 */

import { readFileSync } from "node:fs"
import { basename, dirname, join } from "node:path"
import { isPresent } from "@reefkv/base"
import { damagedFile } from "@reefkv/engine"
import { missingFile } from "./rocksdbError.ts"

const blockBytes = 32_768
/** A checksum, two bytes of length, and the type. */
export const headerBytes = 7
/** The types of a whole record, and of the last fragment of a record. */
export const endingTypes: ReadonlySet<number> = new Set([1, 4])
const recycledTypes = new Set([5, 6, 7, 8, 11, 131])

/** Reads the MANIFEST that CURRENT names, if it names one. Throws EngineError if that file is missing. */
export const readManifest = (folder: string): { readonly name: string; readonly bytes: Buffer } | undefined => {
  const current = join(folder, "CURRENT")
  const name = isPresent(current) ? /^MANIFEST-\d+/.exec(readFileSync(current, "latin1"))?.[0] : undefined
  if (name === undefined) return undefined
  // Report the missing file here, because RocksDB would only say that the database does not exist.
  if (!isPresent(join(folder, name))) throw missingFile(dirname(folder), `${basename(folder)}/${name}`)
  return { name, bytes: readFileSync(join(folder, name)) }
}

/** The end of the fragment whose header is at `at`. */
export const endOf = (bytes: Buffer, at: number): number => at + headerBytes + bytes.readUInt16LE(at + 4)

/** Yields the offset of each header that RocksDB reads. */
export function* headersIn(bytes: Buffer): Generator<number> {
  for (let block = 0; block < bytes.length; block += blockBytes) {
    const end = Math.min(bytes.length, block + blockBytes)
    for (let at = block; at + headerBytes <= end; at = endOf(bytes, at)) {
      yield at
      // A power loss can zero either end of an unsynced header. Its length is then wrong, and RocksDB skips the rest of
      // the block.
      if (bytes[at + 6] === 0 || bytes.readUIntLE(at, 5) === 0) break
    }
  }
}

/** Throws EngineError if the MANIFEST in RocksDB's `folder` is missing or has such a corrupt record type. */
export const checkManifest = (folder: string): void => {
  const manifest = readManifest(folder)
  if (manifest === undefined) return
  for (const at of headersIn(manifest.bytes))
    if (recycledTypes.has(manifest.bytes[at + 6]!)) throw damagedFile(`a record of ${manifest.name}`, folder)
}
