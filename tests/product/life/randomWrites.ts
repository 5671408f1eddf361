/** Writes that collide often: few ids, and few addresses. */
import type { Rng } from "../../../packages/sim/src/world/Rng.ts"
import { cities, countries, tags } from "./vocabulary.ts"

const idsPerSpace = 5
const accounts = 6

export const makeWrites = (rng: Rng) => {
  let last = 0
  /** Each write has another one, so the data shows which write it is from. */
  const stamp = () => (last += 3)
  const idIn = (space: number) => space * idsPerSpace + rng.below(idsPerSpace)
  const fieldsIn = (space: number) => ({
    name: `name ${rng.below(100)}`,
    email: `${rng.below(idsPerSpace + 2)}@space${space}.example`,
    city: rng.pick(cities),
    plan: rng.pick(["free", "pro"]),
    address: { country: rng.pick(countries) },
    tags: Array.from({ length: rng.below(4) }, () => rng.pick(tags))
  })
  const someOf = (fields: object, always: Array<string>) =>
    Object.fromEntries(Object.entries(fields).filter(([field]) => always.includes(field) || rng.chance(0.5)))
  const memberIn = (space: number) => ({ ...someOf(fieldsIn(space), ["name", "email", "city"]), stamp: stamp() })

  const transfer = (fields = {}) => {
    const from = rng.below(accounts)
    const to = (from + rng.between(1, accounts - 1)) % accounts
    const mail = rng.chance(0.4) ? { failures: rng.below(2) } : undefined
    const isAbandoned = rng.chance(0.15)
    return { type: "transfer", stamp: stamp(), from, to, amount: rng.between(1, 99), mail, isAbandoned, ...fields }
  }
  const kinds = {
    put: (space) => ({ type: "put", id: idIn(space), member: memberIn(space) }),
    insert: (space) => ({ type: "insert", id: idIn(space), member: memberIn(space) }),
    putMany: (space) => {
      const ids = new Set([idIn(space), idIn(space), idIn(space)])
      return { type: "putMany", rows: [...ids].map((id) => [id, memberIn(space)]) }
    },
    update: (space) => ({
      type: "update",
      id: idIn(space),
      change: { ...someOf(fieldsIn(space), []), stamp: stamp() }
    }),
    delete: (space) => ({ type: "delete", id: idIn(space) }),
    add: (space) => ({ type: "add", space, amount: rng.between(1, 9) }),
    transfer: () => transfer(),
    swap: (space) => ({ type: "swap", space, stamp: stamp() })
  }
  const weights = Object.entries({ put: 2, insert: 2, putMany: 1, update: 4, delete: 1, add: 2, transfer: 3, swap: 2 })
  return { stamp, transfer, swap: kinds.swap, any: (space: number) => kinds[rng.weighted(weights)](space) }
}
