/** Random single calls and loops. Each draws its arguments once, and is then played on both sides. */
import { type Draw, hourMs, type Item, shown, states, tags, type Version } from "./items.ts"
import type { Bounds, Items, Key, Row, Rows, Scope, Term } from "./Side.ts"

export interface Play<Where> {
  readonly text: string
  readonly on: (where: Where) => Promise<unknown>
}
export type Call = Play<Scope>

/** These refusals are answers. Any other error fails the program. */
const refusal = (error): string => {
  if (error.reason === "exists" || error.reason === "taken") return error.reason
  throw error
}

const textOf = (method: string, args: ReadonlyArray<unknown>): string =>
  `${method}(${args.map((arg) => (Array.isArray(arg) && arg.length > 2 ? `${arg.length} rows` : JSON.stringify(arg))).join(", ")})`

const method = (version: Version, name: keyof Items, args: Array<unknown>, show = (answer) => answer): Call => ({
  text: `${version}.${textOf(name, args)}`,
  on: (scope) => Reflect.apply(scope.items(version)[name], undefined, args).then(show, refusal)
})

const change = (draw: Draw): [text: string, (item: Item) => Item] => {
  const [name, teamId, tag, by] = [draw.name(), draw.team(), draw.rng.pick(tags), draw.rng.pick([50, -50, 700])]
  const changes: Record<string, (item: Item) => Item> = {
    reprice: (item) => ({ ...item, price: item.price + by, note: `note ${item.price % 20}` }),
    retag: (item) => ({ ...item, tags: [...item.tags.slice(1), tag] }),
    replaceMember: (item) => ({ ...item, members: [...item.members.slice(1), { teamId, name, admin: undefined }] }),
    moveMembers: (item) => ({
      ...item,
      members: item.members.map((one) => ({ ...one, teamId: -one.teamId })).reverse()
    })
  }
  return draw.rng.pick(Object.entries(changes))
}

/** `clashes` must be 0 where writes of different rows have no order. */
export const write = (draw: Draw, clashes: number, isSingle = draw.rng.chance(0.75)): Call => {
  const { rng } = draw
  const [version, id] = [draw.version(), draw.id()]
  const rows = () => draw.ids().map((one, _, { length }) => [[one], draw.item(version, one, (3 * clashes) / length)])
  const single: Array<() => Call> = [
    () => method(version, "put", [[id], draw.item(version, id, clashes), draw.ttl()]),
    () => method(version, "insert", [[id], draw.item(version, id, clashes), draw.ttl()]),
    () => method(version, "delete", [[id]]),
    () => {
      const [text, changed] = change(draw)
      return {
        ...method(version, "update", [[id], changed], (item) => shown(version, item)),
        text: `${version}.update([${id}], ${text})`
      }
    },
    () => {
      const [[text, changed], item, ttl] = [change(draw), draw.item(version, id, clashes), draw.ttl()]
      return {
        ...method(version, "upsert", [[id], (old) => (old ? changed(old) : item), ttl], (one) => shown(version, one)),
        text: `${version}.upsert([${id}], ${text}, ${JSON.stringify([item, ttl])})`
      }
    },
    () => {
      const { email, price } = draw.item(version, id, clashes)
      return method(version, "patch", [[id], { price, ...(email && { email }) }], (item) => shown(version, item))
    },
    () => method(version, "expire", [[id], draw.ttl().ttl ?? null]),
    () => {
      const chosen = rng.chance(0.3) ? id + 1 : undefined
      return rng.chance(0.2)
        ? { text: "clearTickets()", on: (scope) => scope.clearTickets() }
        : { text: `createTicket(${chosen})`, on: (scope) => scope.createTicket(chosen).catch(refusal) }
    },
    () => ({ text: `add(${id})`, on: (scope) => scope.add(["sum"], BigInt(id)) })
  ]
  const many: Array<() => Call> = [
    () => method(version, "putMany", [rows(), draw.ttl()]),
    () => method(version, "putMany", [rows(), draw.ttl()]),
    () => method(version, "insertMany", [rows(), draw.ttl()]),
    () => method(version, "deleteMany", [draw.ids().map((one) => [one])]),
    () => method(version, "clear", [rng.chance(0.1) ? {} : { from: [id], to: [id + draw.size()] }]),
    () => {
      const [{ open, text }, [changeText, changed], price] = [search(draw, version), change(draw), rng.below(1_000)]
      return rng.pick<Call>([
        { text: `${text}.update(${changeText})`, on: (scope) => open(scope).update(changed) },
        { text: `${text}.patch({ price: ${price} })`, on: (scope) => open(scope).patch({ price }) },
        { text: `${text}.delete()`, on: (scope) => open(scope).delete() }
      ])
    }
  ]
  return rng.pick(isSingle ? single : many)()
}

export const fill = (draw: Draw, ttl = draw.ttl(), version = draw.version()): Call =>
  method(version, "putMany", [Array.from({ length: draw.rows }, (_, id) => [[id], draw.item(version, id, 0)]), ttl])

export const load = (draw: Draw): Call => {
  const [version, options] = [draw.version(), { ...draw.ttl(), overwrite: draw.rng.chance(0.7) }]
  const rows = draw.ids().map((id, _, { length }): Row => [[id], draw.item(version, id, 3 / length)])
  return {
    text: `${version}.${textOf("load", [rows, options])}`,
    on: (scope) =>
      scope
        .items(version)
        .load(rows, options)
        .catch((error) => [refusal(error), error.position])
  }
}

export const search = (draw: Draw, version: Version, sort?: Array<Term>) => {
  const { rng } = draw
  const divisor = rng.chance(0.3) ? rng.pick([2, 7]) : undefined
  const options = {
    ...(sort === undefined ? { reverse: rng.chance(0.5) } : { sort }),
    ...(rng.chance(0.3) && { limit: draw.size() }),
    ...(rng.chance(0.3) && { offset: draw.size() }),
    ...(divisor && { where: ({ price }: Item, [id]: Key) => (price + id) % divisor === 0 })
  }
  const searches: Array<["by" | "byAny" | "list" | "listBy", Array<unknown>, Bounds<unknown>]> = [
    ["byAny", ["tags[]", [rng.pick(tags), rng.pick(tags)]], {}],
    ["byAny", ["price", Array.from({ length: 100 }, () => rng.below(1_000))], {}],
    ["byAny", ["email", ["shared 0", ...Array.from({ length: 20 }, () => `own ${draw.id()}`)]], {}],
    ["listBy", ["email"], { startsWith: rng.pick(["own 1", "s", ""]) }],
    ["list", [], rng.chance(0.5) ? {} : { from: [draw.id()] }],
    ["listBy", ["price"], { to: 1_000 }],
    ["listBy", ["price"], { from: rng.below(500) }],
    ["listBy", ["email"], {}],
    ["listBy", ["tags[]"], { from: rng.pick(tags) }],
    ["by", ["tags[]", rng.pick(tags)], {}]
  ]
  if (version !== "older")
    searches.push(
      ["by", ["state", rng.pick(states)], {}],
      ["byAny", ["state", [rng.pick(states), rng.pick(states)]], {}]
    )
  const [name, args, bounds] = version === "preview" ? (["listBy", ["note"], {}] as const) : rng.pick(searches)
  return {
    text: `${version}.${textOf(name, [...args, { ...options, ...bounds, divisor }])}`,
    open: (scope: Scope, cursor?: string): Rows =>
      Reflect.apply(scope.items(version)[name], undefined, [
        ...args,
        { ...options, ...bounds, ...(cursor && { cursor }) }
      ])
  }
}

export const shownRows = (version: Version, rows: Rows) =>
  Array.fromAsync(rows, ([[id], item]) => [id, shown(version, item)])

export const read = (draw: Draw): Call => {
  const [version, id] = [draw.version(), draw.id()]
  const { open, text } = search(draw, version)
  return draw.rng.pick<Call>([
    method(version, "get", [[id]], (item) => shown(version, item)),
    method(version, "getMany", [draw.ids().map((one) => [one])], (all) => all.map((item) => shown(version, item))),
    method(version, "expiresIn", [[id]], (ms) => ms && Math.round(ms / (12 * hourMs))),
    method(version, "getBy", ["email", draw.rng.pick([`own ${id}`, "shared 0"])], (row) => row?.[0]),
    { text, on: (scope) => shownRows(version, open(scope)) },
    { text: `${text}.count()`, on: (scope) => open(scope).count() },
    { text: `${text}.keys()`, on: (scope) => open(scope).keys() },
    { text: `${text}.first()`, on: async (scope) => (await open(scope).first())?.[0] },
    {
      text: `two of ${text}.page()`,
      on: async (scope) => {
        const first = await open(scope).page({ total: true })
        const second = await open(scope, first.cursor).page({ total: true })
        return [first, second].map(({ cursor, rows, total }) => [rows.map(([key]) => key), total, cursor === undefined])
      }
    },
    { text: "total()", on: (scope) => scope.total(["sum"]) }
  ])
}

export const paging = (draw: Draw): Call => {
  const version = draw.rng.chance(0.2) ? "preview" : draw.version()
  const { open, text } = search(draw, version)
  const on = async (scope: Scope) => {
    const pages: Array<unknown> = []
    for (let rows = open(scope); ; rows = open(scope, rows.cursor)) {
      if (pages.push(await shownRows(version, rows)) === 4 || rows.cursor === undefined) return pages
    }
  }
  return { text: `pages of ${text}`, on }
}

/** A loop that changes the rows that it has seen, and those that it will see. */
export const loop = (draw: Draw): Call => {
  const version = draw.version()
  const reader = version !== "older" && draw.rng.chance(0.2) ? "preview" : version
  const { open, text } = search(draw, reader)
  const [changeText, changed] = change(draw)
  const [distance, fresh, every] = [draw.size(), draw.item(version, 0, 0), draw.rng.pick([1, 3, 17])]
  const { email: _, ...withoutEmail } = fresh
  const other = ([id]: Key): Key => [(id + distance) % draw.rows]
  const bodies: Record<string, (items: Items, row: Row) => Promise<unknown>> = {
    "update it": (items, [key]) => items.update(key, changed).then((item) => shown(version, item)),
    "put it": (items, [key, item]) => items.put(key, changed(item)),
    "update another": (items, [key]) => items.update(other(key), changed).then((item) => shown(version, item)),
    "delete another": (items, [key]) => items.delete(other(key)),
    "put another, and list": async (items, [key]) => {
      await items.put(other(key), withoutEmail)
      return shownRows(version, items.list({ from: other(key), to: [other(key)[0] + 3] }))
    }
  }
  const [bodyText, body] = draw.rng.pick(Object.entries(bodies))
  const on = async (scope: Scope) => {
    const seen: Array<unknown> = []
    for await (const row of open(scope)) {
      const before = shown(version, row[1])
      seen.push([row[0], before, seen.length % every === 0 && (await body(scope.items(version), row).catch(refusal))])
      // A loop that meets its own writes may never end.
      if (seen.length > 2 * draw.rows) break
    }
    return seen
  }
  return { text: `for one in ${every} of ${text}: ${bodyText} (${changeText}, distance ${distance})`, on }
}
