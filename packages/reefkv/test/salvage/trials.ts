/** Damages copies of an embedded directory at random, and compares what `open` and a salvage give with what was written. */
import { deepStrictEqual } from "node:assert"
import { createHash } from "node:crypto"
import { cpSync, readdirSync, statSync } from "node:fs"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { packKey } from "@reefkv/format"
import { directoryBytes } from "@reefkv/process/testing"
import { fromHex, keyInRange } from "@reefkv/wire"
import { copyRunningStore } from "../../../engine/src/testing/copyRunningStore.ts"
import { collection, type Database, open, unchecked } from "../../src/index.ts"
import { changeFile, type Report, salvage, scratch } from "./support.ts"

interface Order {
  readonly customer: number
  readonly reference: string
  readonly note: string
}

export const orders = collection("orders", {
  key: [Number],
  value: unchecked<Order>(),
  unique: ["reference"],
  index: ["customer"]
})

/** Orders by their ids, and raw values by their keys. A deleted key has the value undefined. */
type Model = Map<number | string, Order | string | undefined>

export interface Sample {
  readonly directory: string
  readonly model: Model
}

/** Later rounds overwrite and delete a part of the keys. Values are short, long, and longer than a page. */
const writeRound = async (db: Database, model: Model, count: number, round: number): Promise<void> => {
  const ids = Array.from({ length: count }, (_, id) => id).filter((id) => id % (2 * round + 1) === 0)
  while (ids.length > 0) {
    const rows = ids.splice(0, 20).map((id): [[number], Order] => {
      const note = `note-${id}-round-${round}`.padEnd(id % 97 === 0 ? 6_000 : id % 4 === 0 ? 400 : 40, ".")
      return [[id], { customer: (id + round) % 17, reference: `R${id}/${round}`, note }]
    })
    const [[first]] = rows[0]!
    await db.in(orders).putMany(rows, first % 3 === 0 ? { ttl: "1d" } : {})
    await db.in(orders).delete(first + 1)
    await db.raw.put(`raw/${first}`, `raw-${first}-round-${round}`)
    for (const [[id], order] of rows) model.set(id, order)
    model.set(first + 1, undefined).set(`raw/${first}`, `raw-${first}-round-${round}`)
  }
}

/** `killed` has its last round only in the journals. */
export const makeSamples = async (root: string, count: number, engine: "sqlite" | "rocksdb" = "sqlite") => {
  const model: Model = new Map()
  const [closed, killed] = [join(root, "closed"), join(root, "killed")]
  for (const round of [0, 1, 2]) {
    await using db = await open(closed, { engine })
    await writeRound(db, model, count, round)
    if (round === 2) copyRunningStore(closed, killed)
  }
  return { closed: { directory: closed, model }, killed: { directory: killed, model } }
}

const read = (db: Database, key: number | string) =>
  typeof key === "number" ? db.in(orders).get(key) : db.raw.getString(key)

/** Returns undefined if the directory does not open. A read that fails is not silent. */
const wrongReadsOf = async (directory: string, model: Model): Promise<number | undefined> => {
  const db = await open(directory, { onEvent() {}, timeoutMs: 2_000 }).catch(() => undefined)
  if (db === undefined) return undefined
  const answers = await Promise.allSettled(
    [...model].map(async ([key, value]) => isDeepStrictEqual(await read(db, key), value))
  )
  // A damaged store may also fail to close.
  await Promise.allSettled([db.close()])
  return answers.filter((answer) => answer.status === "fulfilled" && !answer.value).length
}

const isListed = ({ losses }: Report, key: number | string): boolean => {
  const [kind, bytes] = typeof key === "number" ? ["txn", packKey(["orders", 0n, key])] : ["raw", Buffer.from(key)]
  return losses.some((loss) => loss.kind === kind && keyInRange(bytes, fromHex(loss.start), fromHex(loss.end)))
}

/** Salvages a damaged copy of the sample. It throws if the source changes, or an index differs from the rows. */
export const salvageAfter = async (
  { directory, model }: Sample,
  damage: (directory: string) => void,
  alsoOpen = false
) => {
  using files = scratch()
  cpSync(directory, files.source, { recursive: true })
  damage(files.source)
  const before = directoryBytes(files.source)
  const report = await salvage(files.source, files.target)
  deepStrictEqual(directoryBytes(files.source), before)
  await using db = await open(files.target, { onEvent() {} })
  const differing: Array<number | string> = []
  for (const [key, value] of model) if (!isDeepStrictEqual(await read(db, key), value)) differing.push(key)
  await db.indexed(orders)
  deepStrictEqual((await db.checkIndexes(orders)).examples[0], undefined)
  return {
    report,
    differing,
    silent: differing.filter((key) => !isListed(report, key)),
    listed: [...model.keys()].filter((key) => isListed(report, key)).length,
    wrongReads: alsoOpen ? await wrongReadsOf(files.source, model) : undefined
  }
}

const page = 4_096
const sector = 512

/** Damages one file, and says how. Larger files are chosen more often, and space that is only reserved never. */
export const damageAtRandom = (directory: string, seed: number): string => {
  let draws = 0
  const below = (bound: number) => createHash("sha256").update(`${seed} ${draws++}`).digest().readUInt32BE() % bound
  const pick = <A>(all: ReadonlyArray<A>): A => all[below(all.length)]!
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
