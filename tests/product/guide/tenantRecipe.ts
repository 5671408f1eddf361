/** The recipe of docs/guide/tenants.md, and a scenario that compares all stored keys around it. */
import { expect } from "bun:test"
import { readFileSync } from "node:fs"
import { join as joinPath } from "node:path"
import { z } from "zod"
import { join, laneOf, packKey, priorityStep, rowsOf } from "../../../packages/database/src/index.ts"
import { collection, type Database, queue, UnrecoverableError } from "../../../packages/reefkv/src/index.ts"

const guide = readFileSync(joinPath(import.meta.dir, "../../../docs/guide/tenants.md"), "utf8")
const [source] = /^const Tenants = .*?(?=^await using)/ms.exec(guide)
const names = "Tenants, Projects, Issues, Sessions, Mails, idPrefixOf, asTenant, deleteTenant"
const code = `${new Bun.Transpiler({ loader: "ts" }).transformSync(source)}; return { ${names} }`
export const recipe = new Function("collection", "queue", "z", code)(collection, queue, z)
const { asTenant, deleteTenant, Issues, idPrefixOf, Mails, Projects, Sessions, Tenants } = recipe

/** The definition of a program from before `state`. Its rows get index gaps. */
const OldIssues = collection("issues", {
  key: [String, Number],
  value: z.object({ tenant: z.string(), project: z.int(), title: z.string() })
})

const doomed = "acme7f"
const neighbours = ["ACME7F", "acme7", "acme7f2", "acme7f/x"]
const marker = /acme7f(?!2|\/x|%2Fx)/
const sharedKeys = ["issues", "mails", "projects", "sessions", "tenants"].map((name) => `the shape of ${name}`)

export interface Setting {
  readonly db: Database
  readonly pause: (ms: number) => Promise<void>
  /** Runs `remove` until it has succeeded. */
  readonly run: (remove: (db: Database) => Promise<void>) => Promise<void>
}

// `unpackKey` refuses the null that an index entry can have.
const { unpack } = await import(Bun.resolveSync("fdb-tuple", joinPath(import.meta.dir, "../../../packages/database")))

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1")
const partsOf = (key: string) => unpack(Buffer.from(key, "latin1"))
const dump = async (db: Database) =>
  new Map((await db.raw.snapshot().scan().toArray()).map(([key, value]) => [text(key), text(value)]))

/** Describes a key by the table in docs/internals/formats.md. */
const kindOf = (key: string): string => {
  const [name, space, first, ...rest] = partsOf(key)
  if (name === "") return ["counter", "lock", "row expiry", "filler", "counter time", "counter expiry"][space]
  if (space === 2 && first === undefined) return `the shape of ${name}`
  if (space === 2) return first === 1 ? "gap" : `${name} 2 ${first} ${rest}`
  return space === 1 ? `index of ${name}` : name === "mails" ? `mails ${first.replace(/:.*/, ":")}` : `row of ${name}`
}

export const checkRecipe = async ({ db, pause, run }: Setting): Promise<void> => {
  const mails = db.in(Mails)
  const until = async (isMet: () => unknown) => {
    while (!(await isMet())) await pause(20)
  }
  const gate = Promise.withResolvers<void>()
  const began = new Set<string>()
  const refusals: Array<string> = []
  const handle = async (job) => {
    const [action] = job.value.split(" ")
    began.add(job.value)
    if (action === "die") throw new UnrecoverableError(job.value)
    if (action === "retry") throw new Error(job.value)
    if (action === "hang") await gate.promise
    await asTenant(db, job.group, async (tx) => {
      await tx.add([job.group, "mails"], 1n)
      if (action === "hang") await job.again(job.value, {}, tx)
      await job.done(tx)
    }).catch((error) => {
      refusals.push(`job: ${error.message}`)
      throw error
    })
  }
  const consumer = mails.consume(handle, { concurrency: 8, groupConcurrency: 1, retry: "1h" })
  const isIdle = async () => {
    const { running, waiting } = await mails.counts()
    return running + waiting === 0 && (await db.in(Mails.messages).count({ from: ["slot:"], to: ["slot;"] })) === 0
  }

  const populate = async (tenant: string) => {
    await db.in(Tenants).insert([tenant], "active")
    await asTenant(db, tenant, async (tx) => {
      const send = (action: string, options = {}) =>
        tx.in(Mails).send(`${action} ${tenant}`, { group: tenant, id: idPrefixOf(tenant) + action, ...options })
      await tx.in(Projects).insert([tenant, 1], { tenant, name: "web" })
      await tx.in(Issues).insert([tenant, 1], { tenant, project: 1, title: tenant })
      for (const ttl of ["1d", "2d"]) await tx.in(Sessions).put([tenant, "ada"], tenant, { ttl })
      await tx.add([tenant, "requests"], 1n, { ttl: "1d" })
      await Promise.all([send("finish", { keepId: "1d" }), send("die"), send("retry", { priority: 3 })])
      await Promise.all([send("later", { delay: "1d" }), send("damaged", { delay: "2d" })])
    })
    await db.in(OldIssues).put([tenant, 2], { tenant, project: 1, title: tenant })
    await mails.repeat(`digest ${tenant}`, `digest ${tenant}`, { cron: "0 0 29 2 *", group: tenant })
    // Without `deleteOnRelease` the lock keeps its key, as it does after a crash.
    await db.lock([tenant, "export"], { ttl: "10s" }, () => {})
    await until(isIdle)
  }
  for (const tenant of neighbours) await populate(tenant)
  const before = await dump(db)

  await populate(doomed)
  const delayed = await db
    .in(Mails.messages)
    .list({ prefix: ["waiting"] })
    .toArray()
  const [damaged] = delayed.find(([, { value }]) => value === `damaged ${doomed}`)
  await db.raw.transaction(async (txn) => {
    const key = join(rowsOf("mails"), packKey(damaged))
    txn.put(key, join(Uint8Array.of(0x1c), await txn.get(key)))
  })
  await mails.send(`hang ${doomed}`, { group: doomed, id: `${idPrefixOf(doomed)}hang`, keepId: "1d" })
  await until(() => began.has(`hang ${doomed}`))
  await asTenant(db, doomed, async (tx) => {
    await tx.in(Mails).send(`wait ${doomed}`, { group: doomed })
    await tx.in(Issues).put([doomed, 3], { tenant: doomed, project: 1, title: doomed }, { ttl: "1ms" })
    await tx.add([doomed, "expired"], 1n, { ttl: "1ms" })
  })
  const late = asTenant(db, doomed, async (tx) => {
    await tx.in(Sessions).put([doomed, "late"], doomed)
    began.add("request")
    await gate.promise
  }).catch((error) => refusals.push(`request: ${error.message}`))
  await until(() => began.has("request"))
  await pause(5)
  const marked = (all: Map<string, string>) => [...all].filter((pair) => marker.test(pair.join(" ")))
  expect([...new Set(marked(await dump(db)).map(([key]) => kindOf(key)))].sort()).toEqual([
    ...["counter", "counter expiry", "counter time", "gap", "index of issues", "index of projects", "lock"],
    ...["dead", "dead:", "id:", "kept", "place", "schedule:", "slot:", "timer", "waiting"].map((one) => `mails ${one}`),
    ...["row expiry", "row of issues", "row of projects", "row of sessions", "row of tenants"]
  ])

  let isDeleted = false
  const writeUntilDeleted = async (tenant: string): Promise<number> => {
    for (let count = 1; ; count++) {
      await asTenant(db, tenant, async (tx) => {
        await tx.in(Issues).insert([tenant, 100 + count], { tenant, project: 1, title: tenant })
        await tx.in(Mails).send(`count ${tenant}`, { group: tenant })
      })
      if (isDeleted) return count
      await pause(20)
    }
  }
  const writing = Promise.all(neighbours.map(writeUntilDeleted))
  await run((through) => deleteTenant(through, doomed))
  isDeleted = true
  const counts = await writing
  expect(marked(await dump(db)).map(([key]) => kindOf(key))).toEqual(["mails slot:"])
  gate.resolve()
  await late
  await until(isIdle)
  await consumer.stop()
  expect(refusals.sort()).toEqual(["job: no such tenant", "request: no such tenant"])

  const after = await dump(db)
  expect(marked(after)).toEqual([])
  const hashes = neighbours.map((group) => laneOf({ group }) % priorityStep)
  /** True for the keys that the neighbours' requests and jobs have written during the deletion. */
  const isOfTraffic = (key: string): boolean => {
    const [parts, kind] = [partsOf(key), kindOf(key)]
    if (kind === "mails id:") return parts[2] === "id:" && hashes.includes(parts[3] % priorityStep)
    if (kind === "counter") return neighbours.includes(parts[2]) && parts[3] === "mails"
    return parts[0] === "issues" && neighbours.includes(parts.at(-2)) && parts.at(-1) > 100
  }
  const still = (all: Map<string, string>) => [...all].filter(([key]) => !isOfTraffic(key))
  expect(still(after)).toEqual(still(before))
  for (const [at, tenant] of neighbours.entries()) {
    expect(await db.in(Issues).by(["tenant", "state"], [tenant, "open"]).count()).toBe(2 + counts[at])
    expect(await db.total([tenant, "mails"])).toBe(BigInt(1 + counts[at]))
  }

  for (const tenant of [doomed, ...neighbours]) await deleteTenant(db, tenant)
  expect([...(await dump(db)).keys()].map(kindOf)).toEqual(sharedKeys)
}
