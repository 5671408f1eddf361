/** `get` and `scan` of both kinds of keys, and what of users' text reaches a terminal. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { makeNetworkClient } from "@reefkv/client"
import { Effect, Exit, Scope } from "effect"
import { freePort } from "../../node/src/testing/freeAddresses.ts"
import { startClusterIn } from "./support/cluster.ts"
import { outputAt, runAt } from "./support/runCtl.ts"

const scope = Scope.makeUnsafe()
const clusters = { V1: "", V2: "" }
const long = "x".repeat(300)

beforeAll(async () => {
  for (const apiVersion of ["V1", "V2"] as const) {
    const { address } = await startClusterIn(scope, { apiVersion, status: { host: "127.0.0.1", port: 0 } })
    clusters[apiVersion] = address
    await makeNetworkClient({ endpoints: address, apiVersion }).pipe(
      Effect.flatMap(({ txn }) =>
        txn.transaction((own) =>
          Effect.sync(() => {
            own.put("city/1", "Gore")
            own.put("long", long)
          })
        )
      ),
      Effect.scoped,
      Effect.runPromise
    )
  }
}, 120_000)
afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

test.each(["V1", "V2"] as const)(
  "with %s, get and scan name --txn for keys of transactions, and read them with it",
  async (version) => {
    const pd = clusters[version]
    const note = "note: in this range there is transactional data: add --txn"
    expect(await runAt(pd, "get", "city/1")).toBe(
      "CtlError: there is no value for city/1 among the raw keys, but there is transactional data: add --txn"
    )
    expect(await runAt(pd, "get", "city/")).toBe("CtlError: there is no value for city/")
    expect(await runAt(pd, "get", "--txn", "city/1")).toEqual(["Gore"])
    expect(await outputAt(pd, "pipe", "scan", "--prefix", "city/")).toEqual({ out: "", err: note })
    expect((await outputAt(pd, "pipe", "scan", "--prefix", "long")).err).toBe(note)
    expect(await outputAt(pd, "pipe", "scan", "--prefix", "village/")).toEqual({ out: "", err: "" })
    expect(await runAt(pd, "scan", "--txn", "--reverse")).toEqual([`long\t${long}`, "city/1\tGore"])
  }
)

test("a scan says on stderr that its limit has cut it off", async () => {
  const scan = (...flags: Array<string>) => outputAt(clusters.V1, "pipe", "scan", "--txn", "--keys-only", ...flags)
  const note = (next: string) =>
    `note: 1 transactional key, and more on the next page, which begins at ${next}. Raise --limit to print more`
  expect(await scan("--limit", "1")).toEqual({ out: "city/1", err: note("long") })
  expect(await scan("--limit", "1", "--reverse")).toEqual({ out: "long", err: note("city/1") })
  expect(JSON.parse((await scan("--limit", "1", "--json")).out)).toMatchObject({ key: "city/1" })
  for (const limit of [2, Number.MAX_SAFE_INTEGER])
    expect(await scan("--limit", `${limit}`)).toEqual({ out: "city/1\nlong", err: "" })
  expect(await scan("--limit", "0")).toEqual({ out: "", err: "" })
})

test("a delete of a missing key succeeds with a note on stderr, and prints the same JSON", async () => {
  const remove = (...flags: Array<string>) => outputAt(clusters.V2, "pipe", "delete", "gone", ...flags)
  const note = "note: nothing was deleted: no such raw key"
  await runAt(clusters.V2, "put", "gone", "")
  expect(await remove()).toEqual({ out: "deleted", err: "" })
  expect(await remove()).toEqual({ out: "", err: note })
  const { err, out } = await remove("--json")
  expect([JSON.parse(out), err]).toEqual([{ key: "gone", key_hex: "676f6e65" }, note])
})

test("get --txn of a raw key says that it is one", async () => {
  await runAt(clusters.V2, "put", "raw", "1")
  expect(await runAt(clusters.V2, "get", "--txn", "raw")).toEndWith("but there is raw data: leave out --txn")
})

test("if no store answers, a command names the store and does not guess the API version", async () => {
  const own = Scope.makeUnsafe()
  const { address, storeAddress } = await startClusterIn(scope, { apiVersion: "V2", port: freePort() }, own)
  await Effect.runPromise(Scope.close(own, Exit.void))
  for (const command of ["get", "versions"]) {
    const said = await runAt(address, command, "a")
    expect(said).toStartWith("KvError: ")
    expect(said).toContain(storeAddress)
  }
})

test("data is escaped on a terminal, and unchanged in a pipe", async () => {
  const pd = clusters.V2
  const out = async (stdout: "terminal" | "pipe", ...args: Array<string>) => (await outputAt(pd, stdout, ...args)).out
  await runAt(pd, "put", "odd\u202e", "1\r2\n3")
  expect(await out("pipe", "get", "odd\u202e")).toBe("1\r2\n3")
  expect(await out("terminal", "get", "odd\u202e")).toBe("1\\r2\n3")
  expect(await out("pipe", "scan", "--prefix", "odd", "--keys-only")).toBe("odd\u202e")
  expect(await out("terminal", "scan", "--prefix", "odd", "--keys-only")).toBe("odd\\xe2\\x80\\xae")
  expect(await out("pipe", "export", "--raw", "--prefix", "odd")).toStartWith('{"key":"odd\u202e"')
  expect(await out("terminal", "export", "--raw", "--prefix", "odd")).toStartWith('{"key":"odd\\u202e"')
})

test("what a server says is escaped, also in a pipe, and a redirect is followed", async () => {
  const store = { id: 1, address: "a\u001b[2J\nb", state_name: "Up" }
  using server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ url }) => {
      if (url.endsWith("/moved")) return Response.json({ store, status: {} })
      return url.endsWith("/store/1") ? Response.redirect("/moved", 307) : Response.json("done\u0007")
    }
  })
  const pd = `127.0.0.1:${server.port}`
  expect((await outputAt(pd, "pipe", "store", "1")).out).toContain(" a\\x1b[2J\\nb ")
  expect((await outputAt(pd, "pipe", "cancel", "1")).out).toBe("done\\x07")
})

test("the proxy of the environment is not used", async () => {
  using proxy = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("proxy", { status: 502 }) })
  const before = { http_proxy: "", no_proxy: "", NO_PROXY: "", ...process.env }
  Object.assign(process.env, { http_proxy: `http://127.0.0.1:${proxy.port}`, no_proxy: "", NO_PROXY: "" })
  try {
    expect(await (await fetch(`http://${clusters.V2}/status`)).text()).toBe("proxy")
    expect(await runAt(clusters.V2, "get", "--txn", "city/1")).toEqual(["Gore"])
  } finally {
    for (const name of ["http_proxy", "no_proxy", "NO_PROXY"] as const) process.env[name] = before[name]
  }
})
