/** The accidents of the damage trials. A seed decides every choice. */
import { createHash } from "node:crypto"
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { changeFile } from "./support.ts"

const page = 4_096
const sector = 512

const drawing = (seed: number) => {
  let draws = 0
  const below = (bound: number) => createHash("sha256").update(`${seed} ${draws++}`).digest().readUInt32BE() % bound
  return { below, pick: <A>(all: ReadonlyArray<A>): A => all[below(all.length)]! }
}

/** At most `count` of the items, in their order. */
export const someOf = <A>(items: ReadonlyArray<A>, count: number, seed: number): ReadonlyArray<A> => {
  const { below } = drawing(seed)
  const kept = [...items]
  while (kept.length > count) kept.splice(below(kept.length), 1)
  return kept
}

/** One page of a SQLite file gets other content. */
export interface PageDamage {
  readonly title: string
  /** The file's path within the directory. */
  readonly file: string
  readonly apply: (directory: string) => void
}

const sqliteFiles = ["store/data.db", "store/raft.db", "scheduler/data.db", "scheduler/raft.db"]
const filesIn = (directory: string) => sqliteFiles.filter((file) => existsSync(join(directory, file)))

const pagesOf = (path: string): ReadonlyArray<Buffer> => {
  const bytes = readFileSync(path)
  return Array.from({ length: bytes.length / page }, (_, i) => bytes.subarray(i * page, (i + 1) * page))
}

const replacing = (file: string, index: number, content: Buffer, how: string): PageDamage => ({
  title: `page ${index + 1} of ${file} ${how}`,
  file,
  apply: (directory) =>
    changeFile(join(directory, file), (bytes) => bytes.fill(content, index * page, (index + 1) * page))
})

/** For each page that differs from `earlier`: the disk has lost its write. A page that the file did not have yet is zeros. */
export const lostWrites = (directory: string, earlier: string): ReadonlyArray<PageDamage> =>
  filesIn(directory).flatMap((file) => {
    const before = pagesOf(join(earlier, file))
    return pagesOf(join(directory, file)).flatMap((content, index) => {
      const old = before[index] ?? Buffer.alloc(page)
      return old.equals(content) ? [] : replacing(file, index, old, "has its old content")
    })
  })

/** For each page: the disk has written another page there. That page has the same type, which is the hardest to notice. */
export const misplacedPages = (directory: string, seed: number): ReadonlyArray<PageDamage> => {
  const { pick } = drawing(seed)
  return filesIn(directory).flatMap((file) => {
    const pages = pagesOf(join(directory, file))
    return pages.flatMap((content, index) => {
      const others = pages.filter((other) => other[0] === content[0] && !other.equals(content))
      if (others.length === 0) return []
      const other = pick(others)
      return replacing(file, index, other, `has the content of page ${pages.indexOf(other) + 1}`)
    })
  })
}

/** Damages one file, and says how. Larger files are chosen more often, and space that is only reserved never. */
export const damageAtRandom = (directory: string, seed: number): string => {
  const { below, pick } = drawing(seed)
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" }).filter((name) =>
    /\.(db|db-wal|journal[01])$/.test(name)
  )
  const name = pick(
    names.sort().flatMap((one) => Array<string>(Math.ceil(statSync(join(directory, one)).size / page)).fill(one))
  )
  let text = ""
  changeFile(join(directory, name), (bytes) => {
    const at = below(bytes.findLastIndex((byte) => byte !== 0) + 1)
    const block = (size: number, inside = at) => bytes.subarray(inside - (inside % size)).subarray(0, size)
    const flip = (part: Buffer, place: number) => part.set([part[place]! ^ (1 << below(8))], place)
    const damages: Record<string, () => unknown> = {
      "a flipped bit": () => flip(bytes, at),
      "a flipped bit in the head of a page": () => flip(block(page), below(Math.min(16, block(page).length))),
      "a sector of noise": () => block(sector).set(block(sector).map(() => below(256))),
      "a page of zeros": () => block(page).fill(0),
      "a misplaced page": () => block(page, below(bytes.length)).copy(block(page))
    }
    const kind = pick([...Object.keys(damages), "a cut"])
    text = `${kind} at byte ${at} of ${name}`
    damages[kind]?.()
    return kind === "a cut" ? bytes.subarray(0, at) : bytes
  })
  return text
}
