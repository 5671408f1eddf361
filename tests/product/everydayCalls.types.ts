/** Checked by the compiler alone. An expected error is on the line of the argument that it must blame. */
import {
  type Collection,
  type CollectionOptions,
  collection,
  type Database,
  type IndexFields,
  type IndexListOptions,
  type IndexOn,
  type KeyPart,
  type ListOptions,
  type PrefixOf,
  type Table,
  type TableReader,
  unchecked
} from "../../packages/reefkv/src/index.ts"

type Json = string | number | null | Array<Json> | { [name: string]: Json }
interface Post {
  author: number
  slug: string
  tags: Array<string>
  at?: Date
  place?: { city: string; point: [number, number] }
  extra?: Json
}
const posts = collection("posts", {
  key: [String, Number],
  value: unchecked<Post>(),
  unique: ["slug", ["author", "slug"]],
  index: ["author", "tags[]", "place.city", ["author", "at"]]
})

export const readonlyArguments = (db: Database) => {
  const table = db.in(posts)
  const [key, prefix] = [["a", 1], ["a"]] as const
  const post = { author: 1, slug: "a", tags: ["x"], place: { city: "Oslo", point: [1, 2] }, extra: [[1]] } as const
  table.get(key)
  table.get(...key)
  table.getMany([key])
  table.list({ from: prefix, to: key })
  table.count({ prefix })
  table.watch({ prefix })
  table.put(key, post)
  table.insert(key, post)
  table.update(key, () => post)
  table.putMany([[key, post]] as const)
  table.insertMany([[key, post]] as const)
  table.delete(key)
  table.deleteMany([key] as const)
  table.clear({ prefix })
  table.put(key, {
    ...post,
    // @ts-expect-error: the author is a number
    author: "1"
  })
  // @ts-expect-error: there is no such field
  table.put(key, { author: 1, slug: "a", tags: [], title: "A" })
  table.put(
    // @ts-expect-error: the second part is a number
    ["a", "1"],
    post
  )
}

export const blamedArguments = (db: Database) => {
  const table = db.in(posts)
  table.by(
    "author",
    // @ts-expect-error: the author is a number
    "7"
  )
  table.by(
    // @ts-expect-error: there is no such index
    "title",
    "7"
  )
  table.by(
    ["author", "at"],
    // @ts-expect-error: the values are an array
    7
  )
  table.getBy(
    "slug",
    // @ts-expect-error: the slug is a string
    7
  )
  table.getBy(
    // @ts-expect-error: the index is not unique
    "author",
    "7"
  )
  table.listBy("place.city", {
    // @ts-expect-error: the city is a string
    from: 7
  })
  // @ts-expect-error: the index has no `nulls`
  table.by("place.city", null)
}

type Event = { type: "paid"; order: number; by: string } | { type: "login"; by: { name: string } }

export const unions = (db: Database) => {
  const value = unchecked<Event>()
  const table = db.in(collection("events", { key: [Number], value, unique: ["order"], index: [["type", "order"]] }))
  table.getBy("order", 1)
  table.by(["type", "order"], ["paid", 1])
  // @ts-expect-error: the order is a number
  table.by("order", "1")
  // @ts-expect-error: in one member the field is an object
  collection("events", { key: [Number], value, index: ["by"] })
}

export const genericInAll = <K extends Array<KeyPart>, O, F extends keyof O & string>(
  table: Table<K, O, O, F>,
  [key, row, prefix, options]: [K, O, PrefixOf<K>, ListOptions<K>],
  field: F,
  value: NonNullable<O[F]>,
  bounds: IndexListOptions<NonNullable<O[F]>>
) => [
  table.get(key),
  table.put(key, row),
  table.putMany([[key, row]]),
  table.update(key, (old) => old),
  table.list({ prefix }),
  table.list(options),
  table.by(field, value),
  table.listBy(field, { from: value }),
  table.listBy(field, bounds)
]

export const genericInRow = <Row extends { owner: string }>(
  table: TableReader<[number], Row, "owner">,
  owner: NonNullable<Row["owner"]>
) => [table.by("owner", owner), table.by<"owner">("owner", owner), table.listBy("owner", { to: owner })]

export const fewerIndexes = (db: Database) => {
  const table: Table<[string, number], Post, Post, "author", never> = db.in(posts)
  const reader: TableReader<[string, number], Post, "slug"> = db.in(posts)
  const wider: Collection<[string, number], Post, Post, string | ReadonlyArray<string>> = posts
  return [table, reader, wider]
}

export const genericDefinition = <Row, F extends IndexOn<Row>>(field: F): Collection<[number], Row, Row, F, never> =>
  collection("rows", { key: [Number], value: unchecked<Row>(), index: [field] })

export const indexOptions = (db: Database) => {
  const value = unchecked<Post>()
  const table = db.in(
    collection("posts", {
      key: [Number],
      value,
      unique: [{ on: "slug", ignoreCase: true, nulls: true }, ["author", "slug"]],
      index: [
        "author",
        { on: "tags[]", ignoreCase: true },
        { on: "at", nulls: false },
        { on: ["place.city", "at"], nulls: true }
      ]
    })
  )
  table.getBy("slug", "A")
  table.getBy(["author", "slug"], [1, "A"])
  table.by("slug", null)
  table.by("tags[]", "x")
  table.by(["place.city", "at"], [null, null])
  table.listBy(["place.city", "at"], { prefix: [null] })
  table.listBy("at", { from: new Date() })
  // @ts-expect-error: several rows can be null
  table.getBy("slug", null)
  // @ts-expect-error: the index has no `nulls`
  table.by("tags[]", null)
  // @ts-expect-error: its `nulls` is false
  table.by("at", null)
  // @ts-expect-error: the index is not unique
  table.getBy("tags[]", "x")
  // @ts-expect-error: there is no such field
  collection("posts", { key: [Number], value, index: [{ on: "title", nulls: true }] })
}

export const foldedFields = (db: Database) => {
  const options = { key: [Number], value: unchecked<Post>() } as const
  const table = db.in(
    collection("posts", {
      ...options,
      unique: [{ on: ["author", "slug"], ignoreCaseIn: ["slug"] }],
      index: ["at", { on: ["place.city", "tags[]"], ignoreCaseIn: ["tags[]"], nulls: true }]
    })
  )
  table.getBy(["author", "slug"], [1, "A"])
  table.by(["place.city", "tags[]"], [null, "x"])
  // @ts-expect-error: the index is not unique
  table.getBy("at", new Date())
  // @ts-expect-error: a single field needs an array too
  collection("posts", { ...options, index: [{ on: ["author", "slug"], ignoreCaseIn: "slug" }] })
}

export const genericOptions = <Row, F extends IndexOn<Row>>(on: F, ignoreCase: boolean) =>
  collection("rows", { key: [Number], value: unchecked<Row>(), index: [{ on, ignoreCase, nulls: true }] })

type PostOptions<F extends IndexFields> = CollectionOptions<[NumberConstructor], typeof posts.schema, F, F>

export const sharedOptions = <F extends IndexFields>(unique: Array<F>, index: Array<F>): PostOptions<F> => ({
  key: [Number],
  value: posts.schema,
  unique,
  index
})

export const narrowedOptions = <F extends Extract<IndexFields, object> & { on: "slug" }>(one: F) =>
  collection("posts", { key: [Number], value: unchecked<Post>(), index: [one] })

export const ignoresCase = (index: Extract<IndexFields, { on: unknown }>): boolean => index.ignoreCase ?? false

export const filters = (db: Database) => {
  const table = db.in(posts)
  table.list({ where: (post) => post.place?.city.startsWith("O") })
  table.by("author", 1, { where: (post) => post.at && post.at > new Date() })
  table.listBy("tags[]", { startsWith: "a" })
  // @ts-expect-error A filter is synchronous.
  table.list({ where: async () => true })
  // @ts-expect-error A number does not begin with a text.
  table.listBy("author", { startsWith: "1" })
}
