/**
 * Generates the ids for the rows of a `load`. The schema must see a row's id before the row is written, so serial ids
 * are reserved in blocks, each in a separate transaction. The unused ids of the last block are released, unless another
 * writer has created a row since.
 *
 * Invariant: a written row's id is never generated later, however the load ends. The id is either covered by a reserved
 * block, or recorded by the transaction that writes the row.
 */
import type { StoreTransaction } from "@reefkv/client"
import { unpackKey } from "../../format/key.ts"
import { isFields } from "../../schemas/structure/Fields.ts"
import { fieldOf } from "../definitions/keyFields.ts"
import { keepIds, lockIds, lockLastId, nextId, recordId, reserveIds } from "../keys/serialIds.ts"
import { uuidv7 } from "../keys/uuidv7.ts"
import type { TableWriter } from "../writes/TableWriter.ts"

const blockIds = 2_048

const noRows = (): ReadonlyArray<Uint8Array> => []

const idOf = (packed: Uint8Array): number => Math.floor(Number(unpackKey(packed, ["number"])[0]))

/** Thrown when ids cannot be reserved. This is a failure of the database, and not a bad row. */
export class NoIds {
  readonly cause: unknown

  constructor(cause: unknown) {
    this.cause = cause
  }
}

export class LoadedIds {
  private readonly writer: TableWriter
  /** The highest id that a row has used. `lastReserved` is the last id of the reserved block. */
  private lastUsed = 0
  private lastReserved = 0

  constructor(writer: TableWriter) {
    this.writer = writer
  }

  /** Returns the row, or a copy with a generated id if the row has no id. Can reject with `NoIds`. */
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

  /**
   * Records the id of a validated row, so that later generated ids are higher even if the row is not written yet. Must
   * be called for each row.
   */
  note(packed: Uint8Array): void {
    if (this.writer.definition.generate !== "serial") return
    this.lastUsed = Math.max(this.lastUsed, idOf(packed))
  }

  /** Records the ids that the rows supplied themselves. Must be called in the transaction that has written the rows. */
  async record(txn: StoreTransaction, rows: ReadonlyArray<{ readonly packed: Uint8Array }>): Promise<void> {
    const { generate, name } = this.writer.definition
    if (generate !== "serial") return
    const highest = Math.max(...rows.map(({ packed }) => idOf(packed)))
    if (highest > this.lastReserved) recordId(txn, name, await lockIds(txn, name), highest)
  }

  /** Releases the unused ids, and records the highest id of the collection. Must be called after the last row. */
  async finish(): Promise<void> {
    const { lastReserved, lastUsed } = this
    const { definition } = this.writer
    if (definition.generate !== "serial") return
    await this.writer.write(noRows, async (txn) => {
      const { isReserved, lastId } = await lockIds(txn, definition.name)
      const isOwnBlock = isReserved && lastId === lastReserved
      await keepIds(txn, definition.name, isOwnBlock ? lastUsed : lastId)
    })
  }

  private async reserve(): Promise<void> {
    const { definition } = this.writer
    const { name } = definition
    const first = await this.writer.write(noRows, async (txn) => {
      const id = await nextId(txn, name, Math.max(this.lastUsed, await lockLastId(txn, name)))
      reserveIds(txn, name, id + blockIds - 1)
      return id
    })
    this.lastUsed = first - 1
    this.lastReserved = first + blockIds - 1
  }
}
