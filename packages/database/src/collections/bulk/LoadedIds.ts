/**
 * The generated ids of a `load`. The schema must see a row's id before the row is written, so serial ids are reserved in blocks,
 * each by a transaction of its own. What is left of the last block is given back, unless a later id has been taken.
 */
import { unpackKey } from "@reefkv/format/internal"
import { isFields } from "../../schemas/withDefaults.ts"
import { fieldOf } from "../definitions/keyFields.ts"
import { keepIds, lockLastId, nextId, storeLastId } from "../keys/serialIds.ts"
import { uuidv7 } from "../keys/uuidv7.ts"
import type { RowWriter } from "../writes/RowWriter.ts"

const blockIds = 2_048

const noRows = (): ReadonlyArray<Uint8Array> => []

/** The database has failed, and not the row. */
export class NoIds {
  readonly cause: unknown

  constructor(cause: unknown) {
    this.cause = cause
  }
}

export class LoadedIds {
  private readonly writer: RowWriter
  /** The last id that a row has had, and the last one that is reserved. */
  private lastUsed = 0
  private lastReserved = 0

  constructor(writer: RowWriter) {
    this.writer = writer
  }

  /** Returns the row, or a copy with an id if it lacks one. Can reject with NoIds. */
  withId(row: unknown): unknown {
    const { generate, keyFields } = this.writer.definition
    const field = keyFields?.at(-1)
    if (generate === undefined || field === undefined) return row
    if (!isFields(row) || fieldOf(row, field) !== undefined) return row
    if (generate === "uuidv7") return { ...row, [field]: uuidv7() }
    if (this.lastUsed < this.lastReserved) return { ...row, [field]: ++this.lastUsed }
    return this.reserve().then(
      () => ({ ...row, [field]: ++this.lastUsed }),
      (error: unknown) => Promise.reject(new NoIds(error))
    )
  }

  /** Call it with the key of each checked row. The row may not be written yet when the next id is made. */
  note(packed: Uint8Array): void {
    if (this.writer.definition.generate !== "serial") return
    this.lastUsed = Math.max(this.lastUsed, Math.floor(Number(unpackKey(packed, ["number"])[0])))
  }

  /** Call it after the last row. It also records the ids that the rows have brought, so that none is generated later. */
  async finish(): Promise<void> {
    const { lastReserved, lastUsed } = this
    const { definition, write } = this.writer
    if (definition.generate !== "serial") return
    await write(noRows, async (txn) => {
      const lastId = await lockLastId(txn, definition.name)
      await keepIds(txn, definition.name, lastId === lastReserved ? Math.min(lastUsed, lastId) : lastId)
    })
  }

  private async reserve(): Promise<void> {
    const { definition, write } = this.writer
    const { name } = definition
    const first = await write(noRows, async (txn) => {
      const id = await nextId(txn, name, Math.max(this.lastUsed, await lockLastId(txn, name)))
      storeLastId(txn, name, id + blockIds - 1)
      return id
    })
    this.lastUsed = first - 1
    this.lastReserved = first + blockIds - 1
  }
}
