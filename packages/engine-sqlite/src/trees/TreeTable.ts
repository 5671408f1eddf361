/** The blocks and the roots in `data.db`, through one connection. Runs on the worker thread too, so it must not import Effect. */
import { allFamilies } from "@reefkv/engine"
import type { Database, Statement } from "better-sqlite3"
import { type BlockTable, intactBlock } from "../blocks/BlockTable.ts"
import { Roots } from "../blocks/Roots.ts"
import { isCorruptPage, wrongContent } from "../file/corruption.ts"
import * as sql from "../generated/statements.ts"

/** The name of the roots in `store_info`. */
export const rootsName = "roots"

/** Each statement is prepared at its first use, because most connections only read. */
export class TreeTable implements BlockTable {
  private readonly db: Database
  private selectInfo: Statement<[string], string> | undefined
  private replaceInfo: Statement<[string, string]> | undefined
  private select: Statement<[number], Uint8Array> | undefined
  private selectMany: Statement<[string], Uint8Array | null> | undefined
  private upsert: Statement<[number, Uint8Array]> | undefined
  private remove: Statement<[number]> | undefined

  constructor(db: Database) {
    this.db = db
  }

  getInfo(name: string): string | undefined {
    this.selectInfo ??= this.db.prepare<[string], string>(sql.getInfo()).pluck()
    return this.selectInfo.get(name)
  }
  setInfo(name: string, value: string): void {
    this.replaceInfo ??= this.db.prepare(sql.setInfo())
    this.replaceInfo.run(name, value)
  }

  readRoots(): string | undefined {
    return this.getInfo(rootsName)
  }
  writeRoots(text: string): void {
    this.setInfo(rootsName, text)
  }
  roots(): Roots {
    return Roots.parse(this.readRoots())
  }
  hasRoots(): boolean {
    const roots = this.roots()
    return allFamilies.some((cf) => roots.totals(cf).keys > 0 || roots.hasDamagedRange(cf))
  }

  read(id: number): Uint8Array | undefined {
    this.select ??= this.db.prepare<[number], Uint8Array>(sql.readBlock()).pluck()
    return this.select.get(id)
  }
  readMany(ids: ReadonlyArray<number>): Uint8Array | undefined {
    this.selectMany ??= this.db.prepare<[string], Uint8Array | null>(sql.readBlocks()).pluck()
    return this.selectMany.get(JSON.stringify(ids)) ?? undefined
  }
  write(id: number, bytes: Uint8Array): void {
    this.upsert ??= this.db.prepare(sql.writeBlock())
    this.upsert.run(id, bytes)
  }
  delete(id: number): boolean {
    this.remove ??= this.db.prepare(sql.deleteBlock())
    return this.remove.run(id).changes > 0
  }

  /**
   * Throws if the roots are corrupt, or older than a block. A read notices outdated roots by itself only in a family
   * that already had a root then. Any other family would seem empty.
   */
  checkRoots(): void {
    if (this.hasBlockAbove(this.roots().lastId))
      throw wrongContent("the disk has lost or damaged a write: the roots in store_info are older than their blocks")
  }

  private hasBlockAbove(lastId: number): boolean {
    try {
      const rows = this.db.prepare<[number], [id: number, data: unknown]>(sql.blocksAbove()).raw()
      for (const [id, data] of rows.iterate(lastId)) if (intactBlock(data)?.id === id) return true
    } catch (cause) {
      // A corrupt page must fail only the reads that need it.
      if (!isCorruptPage(cause)) throw cause
    }
    return false
  }
}
