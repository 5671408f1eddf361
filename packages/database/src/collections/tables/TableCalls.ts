/** The methods of a table that can write. contract/Table.ts documents them. */
import type { Key, KeyPart } from "../../format/key.ts"
import { partsOf } from "../../store/storedKey.ts"
import type { Duration } from "../../time/duration.ts"
import { copyFrom } from "../bulk/copyFrom.ts"
import { loadRowsOnDemand } from "../bulk/loadRowsOnDemand.ts"
import type { LoadOptions, PutOptions } from "../contract/Table.ts"
import type { Collection } from "../definitions/Collection.ts"
import type { IndexFields } from "../definitions/indexEntries.ts"
import { type KeyBounds, keyIn } from "../keys/rowKeys.ts"
import { writesOfList } from "../lists/changeList.ts"
import { updateRow, upsertRow } from "../writes/changeRow.ts"
import { collectRows } from "../writes/collectRows.ts"
import { createRow } from "../writes/createRow.ts"
import { asYielded, createRows } from "../writes/createRows.ts"
import { creationOf, type GeneratedIds } from "../writes/creation.ts"
import { clearRows, deleteMany, deleteOne } from "../writes/deleteRows.ts"
import { putMany } from "../writes/putMany.ts"
import { putOne } from "../writes/putOne.ts"
import { changing, patching } from "../writes/rewriteRow.ts"
import { expireRow } from "../writes/rowExpiry.ts"
import { TableWriter } from "../writes/TableWriter.ts"
import type { WriteAccess } from "../writes/WriteAccess.ts"
import { TableReads } from "./TableReads.ts"

export class TableCalls<K extends Key, I, O, F extends IndexFields> extends TableReads<
  K,
  I,
  O,
  F,
  ReturnType<typeof writesOfList>
> {
  readonly #writer: TableWriter
  readonly #ids: GeneratedIds = { lastId: 0 }

  constructor(access: WriteAccess, definition: Collection<K, I, O, F>) {
    const writer = new TableWriter(access, definition)
    super(access, definition, (queryFor, selection) => writesOfList(writer, queryFor, selection))
    this.#writer = writer
  }

  put(key: Key | KeyPart, value: unknown, options?: PutOptions): Promise<void> {
    return putOne(this.#writer, "put", partsOf(key), value, options)
  }

  insert(key: Key | KeyPart, value: unknown, options?: PutOptions): Promise<void> {
    return putOne(this.#writer, "insert", partsOf(key), value, options)
  }

  putMany(rows: Iterable<unknown>, options?: PutOptions): Promise<void> {
    return putMany(this.#writer, "put", rows, options)
  }

  insertMany(rows: Iterable<unknown>, options?: PutOptions): Promise<void> {
    return putMany(this.#writer, "insert", rows, options)
  }

  create(value: unknown, options?: PutOptions): Promise<O> {
    return createRow(this.#writer, this.#ids, value, options) as Promise<O>
  }

  async createMany(values: Iterable<unknown>, options?: PutOptions): Promise<Array<O>> {
    const writer = this.#writer
    const creation = creationOf("createMany", writer, this.#ids, options)
    const copy = Array.isArray(values) ? undefined : asYielded
    const all = collectRows(writer.definition.name, "createMany", values, "values", copy)
    return createRows(creation, all) as Promise<Array<O>>
  }

  async update(key: Key | KeyPart, change: (value: O) => unknown): Promise<O | undefined> {
    const writer = this.#writer
    return updateRow(writer, partsOf(key), changing(writer.definition, "update", change)) as Promise<O | undefined>
  }

  async patch(key: Key | KeyPart, fields: unknown): Promise<O | undefined> {
    const writer = this.#writer
    return updateRow(writer, partsOf(key), patching(writer.definition, fields)) as Promise<O | undefined>
  }

  upsert(key: Key | KeyPart, change: (value: O | undefined) => unknown, options?: PutOptions): Promise<O> {
    return upsertRow(this.#writer, partsOf(key), change, options) as Promise<O>
  }

  expire(key: Key | KeyPart, ttl: Duration | null): Promise<boolean> {
    return expireRow(this.#writer, partsOf(key), ttl)
  }

  async delete(...args: ReadonlyArray<unknown>): Promise<boolean> {
    return deleteOne(this.#writer, keyIn(args))
  }

  async deleteMany(keys: Iterable<Key | KeyPart>): Promise<number> {
    return deleteMany(this.#writer, keys)
  }

  async clear(range?: KeyBounds): Promise<number> {
    return clearRows(this.#writer, range)
  }

  load(rows: unknown, options?: LoadOptions): Promise<number> {
    const { access } = this.#writer
    const start = () => loadRowsOnDemand(this.#writer, rows, options)
    return access.kind === "direct" ? access.asWrite(start) : start()
  }

  copyFrom(source: unknown, options?: Parameters<typeof copyFrom>[2]): Promise<number> {
    return copyFrom(this.#writer, source, options)
  }
}
