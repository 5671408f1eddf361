/**
 * The file `data.durable` records the number of a batch that was durable, in RocksDB or in the journal. It detects lost
 * data: RocksDB accepts a MANIFEST that lacks its last records, and then silently opens an older state. It also detects
 * a journal that was emptied.
 *
 * The number is only a lower bound, and stays valid because batch numbers grow in every release. The file therefore
 * needs no sync, and an absent, torn or outdated file causes no false alarm.
 */
import { closeSync, openSync, readFileSync, rmSync, writeSync } from "node:fs"
import { join } from "node:path"
import { codeOf, ensureFile, isPresent } from "@reefkv/base"
import { EngineError, rejoinAdvice } from "@reefkv/engine"

const durableName = "data.durable"

/** The number is written twice, so that a changed byte is not mistaken for another number. */
const textOf = (batch: number): string => `${String(batch).padStart(16, "0")}\n`.repeat(2)

/** Returns 0 if the file is absent or invalid. */
export const readDurableBatch = (directory: string): number => {
  const path = join(directory, durableName)
  const text = isPresent(path) ? readFileSync(path, "latin1") : ""
  const batch = Number.parseInt(text, 10)
  return batch > 0 && text === textOf(batch) ? batch : 0
}

/**
 * The error for a store that ends before its last durable batch. The message names two causes, because an older copy
 * restored over the directory looks exactly like lost writes, and only the user can tell which has happened.
 */
export const missingBatches = (directory: string, found: number, durable: number): EngineError =>
  new EngineError({
    reason: "corrupt",
    message:
      `RocksDB's files and the journal end at batch ${found}, but batch ${durable} was durable, according to ${durableName}. ` +
      "There are two possible causes. If you have put an older copy back over this directory, " +
      `${durableName} is a leftover of the later run: delete ${join(directory, durableName)}. ` +
      `Otherwise the MANIFEST or the journal is outdated or incomplete: keep ${durableName}, and ${rejoinAdvice}`,
    path: join(directory, durableName)
  })

export const removeDurableBatch = (directory: string): void => rmSync(join(directory, durableName), { force: true })

/**
 * Records a durable batch. Returns false if the file cannot be written, for example on a full disk. The batches are
 * safe without the file.
 */
export const writeDurableBatch = (directory: string, batch: number): boolean => {
  const path = join(directory, durableName)
  try {
    ensureFile(path)
    const fd = openSync(path, "r+")
    try {
      writeSync(fd, textOf(batch), 0)
    } finally {
      closeSync(fd)
    }
    return true
  } catch (cause) {
    if (codeOf(cause) === "") throw cause
    return false
  }
}
