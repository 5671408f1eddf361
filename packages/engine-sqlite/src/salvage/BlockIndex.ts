/**
 * Finds the rows of the table `blocks` by reading every page of the file once. It does not follow SQLite's B-tree, so
 * damage to that tree hides no row. An id can therefore have several rows, such as the copy on a misplaced page, and
 * only a checksum tells which of them is current.
 */
import { generationAt, headBytes } from "../blocks/Block.ts"
import { type LoneBlock, loneBlock } from "../blocks/loneBlock.ts"
import { readTableLeaf } from "./cells.ts"
import type { Pages } from "./Pages.ts"

const none = -1

/** The rows of a page that can belong to the table. The first column is the id's, and is not stored. */
const rowsOn = (pages: Pages, page: number, onlyId?: number) =>
  readTableLeaf(pages, page, onlyId).flatMap(({ columns: [, bytes, ...more], rowId: id = 0 }) =>
    bytes instanceof Uint8Array && more.length === 0 && id > 0 ? { id, bytes } : []
  )

/** A user's value can be a copy of a block, but it then has another id than its row. */
const blockIn = ({ bytes, id }: { readonly id: number; readonly bytes: Uint8Array }): LoneBlock | undefined => {
  const block = loneBlock(bytes)
  return block?.id === id ? block : undefined
}

/** A page counts as free only if the pointer map agrees with the free list, because either can be outdated. */
const freePagesOf = (pages: Pages): ReadonlySet<number> => {
  const free = new Set(pages.free())
  for (const children of pages.children.values()) for (const child of children) free.delete(child)
  for (let root = 3; root < 3 + pages.roots; root++) free.delete(root)
  return free
}

export class BlockIndex {
  /** The highest generation of an intact block. */
  generation = 0
  private readonly pages: Pages
  /** A hash table from ids to pages. A `Map` could not hold the ids of a large file. */
  private readonly firstEntry: Int32Array
  private readonly nextEntry: Array<number> = []
  private readonly pageOfEntry: Array<number> = []

  constructor(pages: Pages) {
    this.pages = pages
    this.firstEntry = new Int32Array(4 * pages.count + 1).fill(none)
    // A free page keeps its rows, which still match the references of an outdated parent.
    const free = freePagesOf(pages)
    for (let page = 2; page <= pages.count; page++) {
      for (const row of free.has(page) ? [] : rowsOn(pages, page)) {
        const slot = row.id % this.firstEntry.length
        this.nextEntry.push(this.firstEntry[slot]!)
        this.firstEntry[slot] = this.pageOfEntry.push(page) - 1
        if (row.bytes.length >= headBytes && row.bytes.readUIntLE(generationAt, 6) > this.generation)
          this.generation = blockIn(row)?.generation ?? this.generation
      }
    }
  }

  /** The content of each row that has this id. */
  *rows(id: number): Generator<Uint8Array> {
    for (let at = this.firstEntry[id % this.firstEntry.length]!; at !== none; at = this.nextEntry[at]!)
      for (const { bytes } of rowsOn(this.pages, this.pageOfEntry[at]!, id)) yield bytes
  }

  /** The intact blocks that have this id. */
  blocks(id: number): ReadonlyArray<LoneBlock> {
    return [...this.rows(id)].flatMap((bytes) => blockIn({ id, bytes }) ?? [])
  }

  /** All intact blocks. */
  *allBlocks(): Generator<LoneBlock> {
    for (const [at, page] of this.pageOfEntry.entries()) {
      if (page !== this.pageOfEntry[at - 1]) yield* rowsOn(this.pages, page).flatMap((row) => blockIn(row) ?? [])
    }
  }
}
