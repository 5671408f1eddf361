/** The state after each batch of a model test. Each batch stores its own number, so that a view tells which state it must have. */
import { deepStrictEqual, ok } from "node:assert"
import type { ColumnFamily } from "../../ColumnFamily.ts"
import type { ReadView, ScanOptions } from "../../Engine.ts"
import { show } from "../../plain/Model.ts"
import type { WriteOp } from "../../WriteBatch.ts"
import { type Entry, everything, NaiveState } from "../NaiveState.ts"

export const modelFamilies = ["default", "lock", "write"] as const

const numberKey = Uint8Array.of(1)

const isSame = (a: Uint8Array | undefined, b: Uint8Array | undefined): boolean =>
  a === undefined || b === undefined ? a === b : Buffer.compare(a, b) === 0
const showEntry = (entry: Entry | undefined): string => entry?.map(show).join(" = ") ?? "the end"

const checkScan = (view: ReadView, state: NaiveState, cf: ColumnFamily, options: ScanOptions): void => {
  const found: Array<Entry> = []
  view.scan(cf, options, (key, value) => void found.push([key, value]))
  const all = state.range(cf, options)
  const expected = (options.reverse === true ? all.reverse() : all).slice(0, options.limit)
  for (let i = 0; i < Math.max(found.length, expected.length); i++) {
    if (isSame(found[i]?.[0], expected[i]?.[0]) && isSame(found[i]?.[1], expected[i]?.[1])) continue
    throw new Error(
      `scan of ${cf}, entry ${i + 1}: expected ${showEntry(expected[i])}, and found ${showEntry(found[i])}`
    )
  }
}

export class History {
  private readonly states = [new NaiveState()]
  /** The number of the last batch whose write has returned. */
  acknowledged = 0

  get latest(): NaiveState {
    return this.states.at(-1)!
  }

  /** Records the next batch, and returns its operations together with the one that stores its number. */
  next(ops: ReadonlyArray<WriteOp>): ReadonlyArray<WriteOp> {
    const all = [
      ...ops,
      { type: "put", cf: "raft", key: numberKey, value: Buffer.from(`${this.states.length}`) } as const
    ]
    const state = this.latest.copy()
    state.apply(all)
    this.states.push(state)
    return all
  }

  /** Compares all rows of `view`, which must have at least batch `least`. Returns the number of its last batch. */
  checkAll(view: ReadView, least: number): number {
    const number = Number(Buffer.from(view.get("raft", numberKey) ?? []).toString())
    ok(number >= least, `the view ends at batch ${number}, but batch ${least} was acknowledged`)
    for (const cf of modelFamilies) checkScan(view, this.states[number]!, cf, { ...everything, limit: 10_000 })
    return number
  }

  /** Compares a get and a scan of `view`, which must have all batches. */
  checkSome(view: ReadView, cf: ColumnFamily, options: ScanOptions): void {
    const [found, expected] = [view.get(cf, options.start), this.latest.get(cf, options.start)]
    if (!isSame(found, expected)) deepStrictEqual(show(found), show(expected), `get of ${cf} ${show(options.start)}`)
    checkScan(view, this.latest, cf, options)
  }

  /** Continues from the state of a reopened engine. A write that the close has failed may be in it or not. */
  continueFrom(view: ReadView): void {
    this.acknowledged = this.checkAll(view, this.acknowledged)
    this.states.length = this.acknowledged + 1
  }
}
