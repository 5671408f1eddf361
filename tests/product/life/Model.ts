/**
 * What the database must contain: one plain map. Keys that begin with `now/` cannot be read in a snapshot of the past, and those
 * with `waiting/` are messages, of which a read sees only the number.
 */
import { filesPerBatch } from "./app/writeCalls.ts"
import { cities, countries, queues, spaces, tags, viewOf } from "./vocabulary.ts"

type Write = readonly [key: string, value: unknown]
/** What a call returns or the reason of its error, and what it writes. Undefined deletes a key. */
export interface Outcome {
  readonly value?: unknown
  readonly reason?: string
  readonly writes: ReadonlyArray<Write>
}

const refused = (reason: string): Outcome => ({ reason, writes: [] })

/** Unique fields are checked row by row, as by a constraint of SQL that is not deferred. */
const putMembers = (model: Model, rows): Outcome => {
  const members = new Map(model.under("member/"))
  for (const [id, member] of rows) {
    if ([...members].some(([other, { email }]) => other !== id && email === member.email)) return refused("taken")
    members.set(id, member)
  }
  return { writes: rows.map(([id, member]) => [`member/${id}`, member]) }
}

/** The first write of each call is to a key that no concurrent caller has, and has a value that the key never had. */
const outcomes: Record<string, (model: Model, call) => Outcome> = {
  put: (model, { id, member }) => putMembers(model, [[id, member]]),
  insert: (model, call) => (model.data.has(`member/${call.id}`) ? refused("exists") : outcomes.put(model, call)),
  putMany: (model, { rows }) => putMembers(model, rows),
  update: (model, { change, id }) => {
    const member = model.data.get(`member/${id}`)
    if (member === undefined) return { value: false, writes: [] }
    const outcome = putMembers(model, [[id, { ...member, ...change }]])
    return outcome.reason === undefined ? { ...outcome, value: true } : outcome
  },
  delete: ({ data }, { id }) => ({ value: data.has(`member/${id}`), writes: [[`member/${id}`, undefined]] }),
  add: ({ data }, { amount, space }) => {
    const value = (data.get(`visits/${space}`) ?? 0n) + BigInt(amount)
    return { value, writes: [[`visits/${space}`, value]] }
  },
  transfer: ({ data }, { amount, from, isAbandoned, mail, stamp, to }) => {
    if (isAbandoned) return refused("abandoned")
    const writes: Array<Write> = [
      [`receipts/${stamp}`, amount],
      [`accounts/${from}`, (data.get(`accounts/${from}`) ?? 0) - amount],
      [`accounts/${to}`, (data.get(`accounts/${to}`) ?? 0) + amount],
      ["transfers", (data.get("transfers") ?? 0n) + 1n]
    ]
    return { writes: mail === undefined ? writes : [...writes, [`waiting/mails/${stamp}`, true]] }
  },
  hang: () => refused("deadline"),
  swap: (_, { space, stamp }) => ({ value: true, writes: [[`now/swap/${space}`, stamp]] }),
  sendFax: (_, { stamp }) => ({ writes: [[`waiting/faxes/${stamp}`, true]] }),
  sendImport: (_, { isPoison, stamp }) => ({ writes: [[`waiting/imports/${stamp}`, { isPoison }]] }),
  remind: (_, { cart }) => ({ value: `cart ${cart}`, writes: [[`waiting/reminders/${cart}`, true]] }),
  cancel: ({ data }, { cart }) => ({
    value: data.has(`waiting/reminders/${cart}`),
    writes: [[`waiting/reminders/${cart}`, undefined]]
  }),
  fill: (_, { batch, isRaw }) => ({ writes: [[filesKey(batch, isRaw), filesPerBatch]] }),
  purge: ({ data }, { batch, isRaw }) => ({
    value: isRaw ? undefined : (data.get(filesKey(batch, isRaw)) ?? 0),
    writes: [[filesKey(batch, isRaw), undefined]]
  })
}
const filesKey = (batch: number, isRaw: boolean) => `${isRaw ? "now/" : ""}files/${batch}`

export class Model {
  readonly data: Map<string, unknown>

  constructor(data = new Map()) {
    this.data = data
  }

  copy(): Model {
    return new Model(new Map(this.data))
  }

  /** Changes nothing. */
  outcomeOf(call): Outcome {
    return outcomes[call.type](this, call)
  }

  write(writes: Outcome["writes"]): void {
    for (const [key, value] of writes) {
      if (value === undefined) this.data.delete(key)
      else this.data.set(key, value)
    }
  }

  /** The entries whose keys are the prefix and a number, in the order of these numbers. */
  under(prefix: string): Array<[number, unknown]> {
    return [...this.data]
      .filter(([key]) => key.startsWith(prefix))
      .map(([key, value]) => [Number(key.slice(prefix.length)), value])
      .sort(([a], [b]) => a - b)
  }

  /** What `readAll` must return in this version of the application. */
  expected(version: number, { isPast = false } = {}): Record<string, unknown> {
    const isSeen = (key: string) => !key.startsWith("waiting/") && !(isPast && key.startsWith("now/"))
    const all = Object.fromEntries([...this.data].filter(([key]) => isSeen(key)))
    const members = this.under("member/")
    const idsWith = (has) => members.filter(([, member]) => has(member)).map(([id]) => id)
    for (const [id, member] of members) all[`member/${id}`] = viewOf(version, { plan: "free", ...member })
    all["by/email"] = members.toSorted(([, a], [, b]) => (a.email < b.email ? -1 : 1)).map(([id]) => id)
    for (const city of cities) all[`by/city/${city}`] = idsWith((member) => member.city === city)
    for (const space of spaces)
      all[`by/email/${space}`] = idsWith(({ email }) => email === `0@space${space}.example`)[0]
    for (const name of isPast ? [] : queues) all[`now/open/${name}`] = this.under(`waiting/${name}/`).length
    if (version === 1) return all
    for (const country of countries)
      all[`by/country/${country}`] = idsWith(({ address }) => address?.country === country)
    for (const tag of tags) all[`by/tag/${tag}`] = idsWith((member) => member.tags?.includes(tag))
    return all
  }
}
