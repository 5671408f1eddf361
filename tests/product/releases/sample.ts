/**
 * What make.ts writes with a release, and what the tests expect to read. The archives never change, so neither may these values:
 * add new ones under new names. It imports nothing of this checkout, because the functions get the objects of a release.
 */
const bytes = (text: string) => new TextEncoder().encode(text)
const numbered = <A>(count: number, make: (name: string, i: number) => A) =>
  Array.from({ length: count }, (_, i) => make(String(i).padStart(3, "0"), i))
export const hex = (value: Uint8Array) => Buffer.from(value).toString("hex")

type Pair = readonly [Uint8Array, Uint8Array]
const pairsOf = (prefix: string): Array<Pair> => [
  ...numbered(60, (name): Pair => [bytes(`${prefix}/${name}`), bytes(`value ${name}`)]),
  [Uint8Array.of(0), Uint8Array.of(0, 255)],
  [Uint8Array.of(255, 0, 255), Uint8Array.from({ length: 256 }, (_, i) => i)],
  [bytes(`${prefix}/ünï`), bytes("🐠")],
  [bytes(`${prefix}/long`), bytes("reef".repeat(5_000))]
]
/** In the order of a scan, as hex. */
const inOrder = (pairs: ReadonlyArray<Pair>) =>
  pairs.toSorted(([a], [b]) => Buffer.compare(a, b)).map((pair) => pair.map(hex))

export const centurySeconds = 100 * 365 * 86_400
export const splitKey = "raw/030"

/** With overwritten, deleted and expired keys, which must not come back. */
export const writeRaw = async (kv) => {
  await kv.putMany([...pairsOf("raw").map(([key]) => [key, "old"]), ["gone", "x"], ["range/1", "x"], ["range/2", "x"]])
  await kv.putMany(pairsOf("raw"))
  await kv.delete("gone")
  await kv.deleteRange({ prefix: "range/" })
  await kv.put("expired", "x", { ttlSeconds: 1 })
  await kv.put("century", "stays", { ttlSeconds: centurySeconds })
}
export const rawPairs = inOrder([...pairsOf("raw"), [bytes("century"), bytes("stays")]])

/** `between` runs when there are only old versions. */
export const writeTxn = async (kv, between = async () => {}) => {
  await kv.transaction((txn) => {
    for (const [key] of pairsOf("txn")) txn.put(key, "old")
    txn.put("gone", "x")
  })
  await between()
  await kv.transaction((txn) => {
    for (const [key, value] of pairsOf("txn")) txn.put(key, value)
    txn.delete("gone")
  })
}
export const txnPairs = inOrder(pairsOf("txn"))

export const definitions = ({ collection, queue, unchecked }) => ({
  users: collection("users", { key: [Number], value: unchecked(), unique: ["mail"], index: ["city"] }),
  sessions: collection("sessions", { key: [String, BigInt], value: unchecked() }),
  mail: queue("mail", { value: unchecked() })
})
export const users = numbered(20, (name, i) => ({
  mail: `${name}@example.org`,
  city: ["Oslo", "Lima"][i % 2],
  born: new Date(Date.UTC(1990, 0, i)),
  points: 2n ** 70n + BigInt(i),
  photo: Uint8Array.of(i, 255),
  tags: new Map([["a", new Set([i, 0.5])]]),
  notes: [null, true, { deep: "🐠" }]
}))

export const writeCollections = async (db, reefkv) => {
  const defined = definitions(reefkv)
  for (const [i, user] of [...users, { mail: "gone", city: "Oslo" }].entries())
    await db.in(defined.users).put([i], user)
  await db.in(defined.users).delete(users.length)
  await db.in(defined.sessions).put(["expired", 1n], "x", { ttl: "1s" })
  await db.in(defined.sessions).put(["century", 2n], "stays", { ttl: `${centurySeconds}s` })
  for (const text of ["first", "second"]) await db.in(defined.mail).send(text)
  await db.in(defined.mail).send("in a century", { delay: `${centurySeconds}s` })
  await db.add(["visits"], 42n)
}
