/** The kinds of steps of which a program is made. A new feature adds its steps to `steps`. */
import { type Call, fill, load, loop, type Play, paging, read, shownRows, write } from "./calls.ts"
import type { Draw } from "./items.ts"
import { report } from "./reports.ts"
import type { Side } from "./Side.ts"

export type Step = Play<Side>

const some = <A>(length: number, make: () => A): Array<A> => Array.from({ length }, make)
const textsOf = (plays: ReadonlyArray<{ text: string }>): string => plays.map(({ text }) => `\n    ${text}`).join("")

const inTurn = <Where>(plays: ReadonlyArray<Play<Where>>): Play<Where> => ({
  text: textsOf(plays),
  on: (where) => Array.fromAsync(plays, (play) => play.on(where))
})
const atOnce = (calls: ReadonlyArray<Call>): Call => ({
  text: `at once [${textsOf(calls)} ]`,
  on: (scope) => Promise.all(calls.map((call) => call.on(scope)))
})

const anyCall = (draw: Draw): Call => (draw.rng.chance(0.6) ? write(draw, 0.3) : read(draw))

class Rollback {
  readonly answers: unknown
  constructor(answers: unknown) {
    this.answers = answers
  }
}

const transaction = (draw: Draw, body: Call): Step => {
  const [isolation, commits] = [draw.rng.pick(["snapshot", "serializable"] as const), draw.rng.chance(0.85)]
  const run = async (tx) => {
    const answers = await body.on(tx)
    if (commits) return answers
    throw new Rollback(answers)
  }
  return {
    text: `${isolation}, ${commits ? "commits" : "throws"}: ${body.text}`,
    on: (side) =>
      side
        .transaction(run, isolation)
        .catch((error) => (error instanceof Rollback ? error.answers : Promise.reject(error)))
  }
}

const passDay: Step = { text: "a day passes", on: (side) => side.passDay() }
const keepForEver: Step = {
  text: "put some rows again without a ttl",
  on: async (side) => side.items("newer").putMany(await Array.fromAsync(side.items("newer").list({ limit: 20 })))
}

export const steps: Readonly<Record<string, (draw: Draw) => Step>> = {
  fill: (draw) => fill(draw),
  calls: (draw) => inTurn(some(8, () => anyCall(draw))),
  load,
  paging,
  loop,
  transaction: (draw) => transaction(draw, inTurn(some(8, () => anyCall(draw)))),
  "loops in a transaction": (draw) =>
    transaction(
      draw,
      inTurn([draw.rng.chance(0.4) ? fill(draw) : write(draw, 0.3, false), loop(draw), loop(draw), paging(draw)])
    ),
  reports: (draw) => inTurn(some(12, () => report(draw))),
  "reports in a transaction": (draw) =>
    transaction(
      draw,
      draw.rng.pick([inTurn, atOnce])(some(12, () => (draw.rng.chance(0.3) ? write(draw, 0.3) : report(draw))))
    ),
  "unawaited writes": (draw) => atOnce(some(12, () => write(draw, 0))),
  burst: (draw) => atOnce(some(2 * draw.size(), () => write(draw, 0, true))),
  "unawaited calls in a transaction": (draw) => transaction(draw, atOnce(some(12, () => anyCall(draw)))),
  "close with open writes": (draw) => {
    const { on, text } = atOnce(some(8, () => write(draw, 0)))
    return { text, on: (side) => Promise.all([on(side), side.restart()]) }
  },
  "loop over bytes": (draw) => {
    const keyOf = (id: number) => `bytes ${String(id % draw.rows).padStart(5, "0")}`
    const [ids, distance, value] = [draw.ids(), draw.size(), draw.name()]
    const options = {
      prefix: "bytes ",
      reverse: draw.rng.chance(0.5),
      ...(draw.rng.chance(0.3) && { limit: draw.size() })
    }
    const on: Step["on"] = async (side) => {
      await side.byteTransaction(async (txn) => {
        for (let id = 0; id < draw.rows; id++) if (id % 50 > 0) txn.put(keyOf(id), "stored")
      })
      return side.byteTransaction(async (txn) => {
        const change = (id: number, kind: number) =>
          kind % 3 === 0 ? txn.delete(keyOf(id)) : txn.put(keyOf(id), `${value} ${kind}`)
        for (const id of ids) change(id, id)
        const all = () => Array.fromAsync(txn.scan(options).strings())
        const seen: Array<unknown> = []
        for await (const entry of txn.scan(options).strings()) {
          change(7 * seen.push(entry) + distance, seen.length)
          if (seen.length % 400 === 0) seen.push(await all())
        }
        return [seen, await all()]
      })
    }
    return { text: `${JSON.stringify(options)} after ${ids.length} writes`, on }
  },
  "an index that ignores case and finds null": (draw) => {
    const [id, adds, reverse] = [draw.id(), draw.rng.chance(0.7), draw.rng.chance(0.5)]
    const on: Step["on"] = async (side) => {
      const items = side.items("caseless")
      // The first write adds the index. From then on the other versions maintain it.
      if (adds) await items.delete([-1]).then(() => side.rest())
      const lists = [
        items.by("email", null, { reverse }),
        items.by("email", `OWN ${id}`),
        items.listBy("email", { to: `Own ${id}`, reverse })
      ]
      return Array.fromAsync(lists, async (list) => [await shownRows("caseless", list), await list.count()])
    }
    return { text: JSON.stringify({ id, adds, reverse }), on }
  },
  expiry: () => passDay,
  "background work": () => ({ text: "", on: (side) => side.rest() }),
  "a preview searches, and a row gets a value that no index could hold": (draw) => {
    const item = { ...draw.item("older", -1, 0), note: "x".repeat(5_000) }
    const on: Step["on"] = async (side) => {
      const found = await side.items("preview").by("note", "note 1").count()
      await side.rest()
      return [found, await side.items("older").put([-1], item), await side.items("older").delete([-1])]
    }
    return { text: "", on }
  },
  "a read invents no generated default": (draw) => {
    const id = draw.id()
    const on: Step["on"] = (side) =>
      side
        .items("generating")
        .get([id])
        .then(
          (row) => row && (row.token ?? "no token"),
          (error) => (error.message.includes("would invent a random value") ? "no token" : Promise.reject(error))
        )
    return { text: `${id}`, on }
  },
  "an element that resembles the one that it replaces inherits nothing, or is refused": (draw) => {
    const item = { ...draw.item("newer", -1, 0), members: [{ teamId: 1, name: "ada", admin: true }] }
    const on: Step["on"] = async (side) => {
      await side.items("newer").put([-1], item)
      await side
        .items("older")
        .update([-1], (row) => ({ ...row, members: [{ teamId: 1, name: "eve" }] }))
        .catch((error) => error.reason === "invalid-value" || Promise.reject(error))
      const after = await side.items("newer").get([-1])
      return [after?.members.some(({ admin, name }) => admin && name === "eve"), await side.items("newer").delete([-1])]
    }
    return { text: "", on }
  },
  "check of the indexes": () => ({ text: "", on: (side) => side.indexFaults() }),
  restore: (draw) => {
    const before = fill(draw, draw.rng.chance(0.7) ? { ttl: "12h" } : {})
    const meanwhile = inTurn<Side>([write(draw, 0.3), keepForEver, write(draw, 0.3), passDay])
    return inTurn<Side>([
      before,
      { text: `after the base:${meanwhile.text}`, on: (side) => side.restoreAfter(() => meanwhile.on(side)) }
    ])
  }
}

/** Follows each step: all rows, and their order in one of the indexes. */
export const audit = (draw: Draw): Step => {
  const field = draw.rng.pick(["price", "email", "tags[]", "state"])
  const on: Step["on"] = async (side) => {
    const items = side.items("newer")
    return [
      await shownRows("newer", items.list()),
      await Array.fromAsync(items.listBy(field), ([[id]]) => id),
      await side.total(["sum"])
    ]
  }
  return { text: `all rows, the index of ${field}, the counter`, on }
}
