/** Plays a random program on collections with references and on tables with foreign keys, and compares them after each step. */
import { Database as Sqlite } from "bun:sqlite"
import { spyOn } from "bun:test"
import { Rng } from "@reefkv/sim"
import { virtualStore } from "../virtualStore.ts"
import { differenceOf } from "./judge.ts"
import {
  bare,
  type Call,
  callOf,
  declared,
  drawRow,
  keyFieldsOf,
  methods,
  names,
  schema,
  ttlMs,
  valueFrom
} from "./referenceCalls.ts"

/** The calls of a step in the order in which they must have taken effect, with ReefKV's answers. */
type Played = ReadonlyArray<readonly [call: Call, answer: unknown]>

/** A child, its parent, and the column that has the last part of the parent's key. */
const relations = [
  ["goods", "shops", "shop"],
  ["shelves", "shelves", "above"],
  ["orders", "shelves", "shelf"],
  ["orders", "goods", "second"]
] as const

/** Throws at the first difference. Returns the answers that occurred, such as "call has-children". */
export const judgeReferences = async (seed: number, stepCount: number): Promise<Set<string>> => {
  const [rng, pauses] = [new Rng(`references ${seed}`), new Rng(`pauses ${seed}`)]
  using _random = spyOn(Math, "random").mockImplementation(() => pauses.double())
  await using world = await virtualStore()
  using sqlite = new Sqlite()
  sqlite.run(schema)
  const programs = [declared, bare].map((definitions) => ({
    db: world.process(),
    play: async (scope, call: Call) => [call, await call.onTable(scope.in(definitions[call.name]))] as const
  }))
  const [{ db }] = programs
  for (const name of names) await db.checkReferences(declared[name])

  const drawOptions = () => ({ isolation: rng.pick(["snapshot", "serializable"]) })
  const drawCall = (without: ReadonlyArray<string>): Call => {
    const [name, method] = [rng.pick(names), rng.pick(methods.filter((one) => !without.includes(one)))]
    // Whether a loaded row may precede its parent depends on the size of the batches.
    const length = method === "load" && name === "shelves" ? 1 : rng.between(1, 4)
    return callOf(
      name,
      method,
      Array.from({ length }, () => drawRow(rng, name))
    )
  }

  const steps: Record<string, (...both: typeof programs) => Promise<Played>> = {
    // Outside a transaction, the write of a list is atomic only page by page.
    call: async ({ db, play }) => [await play(db, drawCall(["listUpdate", "listDelete"]))],
    transaction: ({ db, play }) => {
      const calls = Array.from({ length: rng.between(1, 5) }, () => drawCall(["load"]))
      return db.transaction((tx) => Promise.all(calls.map((call) => play(tx, call))), drawOptions())
    },
    group: ({ db, play }) => {
      const { id, shop } = drawRow(rng, "orders")
      const upsert = () => play(db, callOf("orders", "upsert", [{ ...drawRow(rng, "orders"), id, shop }]))
      return Promise.all(Array.from({ length: 4 }, upsert))
    },
    race: async (slow, fast) => {
      const [child, parent, column] = rng.pick(relations)
      const target = drawRow(rng, parent)
      const row = { ...drawRow(rng, child), shop: target.shop, [column]: target.id ?? target.shop }
      const write = callOf(child, rng.pick(["put", "putWithTtl", "putMany", "insert", "upsert"]), [row])
      const removal = callOf(parent, rng.pick(["delete", "deleteMany"]), [target])
      const [first, second] = rng.shuffle([write, removal])
      const played = [await fast.play(fast.db, callOf(parent, "put", [target]))]
      const last = await slow.db.transaction(async (tx) => {
        const own = await slow.play(tx, first)
        // The rival commits after this call has passed its check.
        if (played.length === 1 && [1, "done"].includes(own[1])) played.push(await fast.play(fast.db, second))
        return own
      }, drawOptions())
      if (played.length === 2) seen.add(`overtaken ${last[1]}`)
      return [...played, last]
    },
    expiry: async () => {
      world.block(ttlMs + 1_000)
      sqlite.run("delete from orders where expires")
      return []
    }
  }

  const seen = new Set<string>()
  for (let at = 0; at < stepCount; at++) {
    const kind = rng.weighted(Object.entries({ call: 8, transaction: 6, race: 5, group: 1, expiry: 1 }))
    const played = await steps[kind](...rng.shuffle(programs))
    const compare = (what: string, got: unknown, expected: unknown): void => {
      const difference = differenceOf(got, expected, what)
      if (difference === undefined) return
      const texts = played.map(([{ text }]) => `\n  ${text}`).join("")
      throw new Error(`judgeReferences(${seed}, ${stepCount}), step ${at}, "${kind}": ${difference}${texts}`)
    }
    for (const [i, [call, answer]] of played.entries()) {
      compare(`answer ${i}`, answer, call.onSqlite(sqlite))
      seen.add(`${kind} ${answer}`)
    }
    for (const name of names) {
      const rows = sqlite.query(`select * from ${name} order by ${keyFieldsOf(name)}`).all()
      compare(name, await db.in(bare[name]).list().values(), rows.map(valueFrom))
    }
  }
  return seen
}
