/**
 * Prevents collisions between the serial ids that an import generates, the ids in the file, and the ids that the source
 * collection has used.
 */
import type { Store } from "@reefkv/client"
import { type AnyCollection, fieldOf, keepIds, lockLastId, readShape, shown } from "@reefkv/database"
import { BadInput, type FileRow } from "./FileRow.ts"

export class SerialIds {
  private readonly store: Store
  private readonly name: string
  /** Undefined unless the definition generates serial ids. */
  private readonly field: string | undefined
  /**
   * The ids that this import has generated, as ascending runs. A new run begins only after an id taken by the file or
   * by another writer.
   */
  private readonly generated: Array<{ readonly first: number; last: number }> = []
  /** The last id of the exported collection, or 0. */
  lastExported = 0

  constructor(store: Store, name: string, definition: AnyCollection | undefined) {
    this.store = store
    this.name = name
    this.field = definition?.generate === "serial" ? definition.keyFields?.[0] : undefined
  }

  noteExported({ lastId = 0 }: FileRow): void {
    if (typeof lastId !== "number" || !Number.isSafeInteger(lastId)) {
      throw new BadInput(`the last id must be an integer, got ${shown(lastId)}`)
    }
    this.lastExported = Math.max(this.lastExported, lastId)
  }

  noteCreated(value: unknown): void {
    if (this.field === undefined) return
    const id = Number(fieldOf(value, this.field))
    const run = this.generated.at(-1)
    if (run?.last === id - 1) run.last = id
    else this.generated.push({ first: id, last: id })
  }

  /** Throws if the row would replace an earlier row for which this import generated the same id. */
  check({ key, value }: FileRow): void {
    const { field, generated } = this
    if (field === undefined) return
    const id = Number(key?.[0] ?? fieldOf(value, field))
    for (let low = 0, high = generated.length; low < high && Number.isInteger(id);) {
      const middle = (low + high) >>> 1
      const { first, last } = generated[middle]!
      if (id < first) high = middle
      else if (id > last) low = middle + 1
      else {
        throw new BadInput(
          `an earlier row of the file had no ${field}, and was stored with ${id}. Change the ${field} of one of the two rows. Put rows that have no ${field} at the end of the file`
        )
      }
    }
  }

  /**
   * Records the highest id in use. This is needed because exported rows are stored without `create` or `load`, which
   * normally record ids.
   */
  async keep(): Promise<void> {
    const { field, lastExported, name, store } = this
    if (field === undefined && lastExported === 0) return
    await store.transaction(async (txn) => {
      if (field === undefined && (await readShape(txn, name))?.key.join() !== "number") return
      await keepIds(txn, name, Math.max(lastExported, await lockLastId(txn, name)))
    })
  }
}
