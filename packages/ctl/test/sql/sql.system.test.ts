/** `ctl sql` as a process, which `test:system` takes from the single executable: signals, the prompt and rights. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { open as openBytes } from "@reefkv/embedded"
import { startLocalCluster } from "@reefkv/node"
import { commandOf, quickStoreFlags, spawnProcess } from "@reefkv/node/testing"
import { Effect, Exit, Scope } from "effect"
import { collection, connect, type Database, open, unchecked } from "../../../reefkv/src/index.ts"
import { filesIn, makeCertificateSet } from "../../../rpc/src/grpc/certificates/index.ts"
import { signToken } from "../../../rpc/src/index.ts"
import { runAt } from "../support/runCtl.ts"

const timeoutMs = 120_000
const main = join(import.meta.dir, "../../../../apps/ctl/src/main.ts")
const folder = mkdtempSync(join(tmpdir(), "reefkv-ctl-sql-"))
const data = join(folder, "db")
const scope = Scope.makeUnsafe()

const fill = async (db: Database): Promise<void> => {
  for (const name of ["users", "salaries"])
    await db.in(collection(name, { key: [Number], value: unchecked() })).put([1], { name: "Ada" })
  await db.close()
}

beforeAll(async () => {
  const db = await open(data)
  // Rows with different fields get a note, which shows that the copy is complete.
  await db.in(collection("uneven", { key: [Number], value: unchecked() })).putMany([
    [[1], { a: 1 }],
    [[2], {}]
  ])
  await fill(db)
}, timeoutMs)
afterAll(async () => {
  await Effect.runPromise(Scope.close(scope, Exit.void))
  rmSync(folder, { recursive: true })
}, timeoutMs)

test.each(["SIGINT", "SIGTERM"])(
  "an endless statement does not keep the directory, and %s ends it",
  async (signal) => {
    const query = "with recursive n(i) as (select _key from uneven union all select i from n) select count(*) from n"
    const child = spawnProcess({ name: "sql", main, args: ["--data", data, "sql", query] })
    try {
      await child.waitForLine(/^note: uneven/)
      await using store = await openBytes(data)
      expect(store.embedded.isOwner()).toBe(true)
      expect(await child.stop(signal)).toMatchObject({ signal })
    } finally {
      await child.kill()
    }
  },
  timeoutMs
)

test(
  "each query of the prompt keeps its quotes",
  () => {
    const { exitCode, stdout } = Bun.spawnSync([...commandOf(main), "--data", data, "--json", "prompt"], {
      stdin: Buffer.from(`sql select "name" from users where name = 'Ada';\nsql --format csv "select null as 'a b'"\n`)
    })
    expect([exitCode, String(stdout)]).toEqual([0, '{"name":"Ada"}\na b\n""\n'])
  },
  timeoutMs
)

test(
  "the right to read one collection suffices for it, and shows no other",
  async () => {
    await makeCertificateSet(folder, { hosts: [], clients: [], days: 365 })
    const { ca, cert, key } = filesIn(folder, "server")
    const signing = filesIn(folder, "token")
    const flags = {
      "security.ca-path": ca,
      "security.cert-path": cert,
      "security.key-path": key,
      "security.token-key-path": signing.cert
    }
    const { schedulerAddress } = await startLocalCluster({
      stores: 1,
      engine: "memory",
      directory: join(folder, "cluster"),
      port: 0,
      schedulerFlags: flags,
      storeFlags: { ...quickStoreFlags, ...flags },
      onStoreEvent: () => {},
      onSchedulerEvent: () => {}
    }).pipe(Scope.provide(scope), Effect.runPromise)
    const tokenWith = (rights: object) =>
      signToken(readFileSync(signing.key, "utf8"), { sub: "reports", exp: Date.now() / 1_000 + 3_600, rights })
    await fill(
      await connect(schedulerAddress, { tls: { ca }, token: tokenWith({ "write-collections": ["users", "salaries"] }) })
    )
    const token = tokenWith({ "read-collections": ["users"] })
    const sql = (...args: Array<string>) => runAt(schedulerAddress, "--ca", ca, "--token", token, "sql", ...args)
    expect(await sql("select name as salaries from Users")).toEqual(["salaries", "Ada"])
    expect(await sql("select * from users, salaries")).toMatch(
      /no such table: salaries.*may lack the right.*can read users$/
    )
    const file = join(folder, "users.sqlite")
    expect(await sql("--out", file)).toContain("Name them with --collection")
    expect(await sql("--out", file, "--collection", "users")).toEqual([`1 row of 1 collection written to ${file}`])
  },
  timeoutMs
)
