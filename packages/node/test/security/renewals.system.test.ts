/** Which renewed certificates a server uses. They are made with `openssl`, as a company's CA would make them. */
import { afterAll, expect, test } from "bun:test"
import { execFileSync } from "node:child_process"
import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Security } from "@reefkv/rpc"
import { layerNotices, Notices, nameProblems } from "@reefkv/scheduler"
import { decodeConfig, PortAccess, storeKeys } from "@reefkv/server"
import { Context, Effect, Exit, Layer, Logger, Scope } from "effect"
import { ownNameOnly } from "../../src/security/rights.ts"
import { securityLayer } from "../../src/security/security.ts"
import { awaitCondition } from "../../src/testing/awaitCondition.ts"

const folder = mkdtempSync(join(tmpdir(), "reefkv-renewals-"))
const scope = Scope.makeUnsafe()
afterAll(async () => {
  await Effect.runPromise(Scope.close(scope, Exit.void))
  rmSync(folder, { recursive: true })
})

const hourS = 3_600
const written = (name: string, text: string) => {
  writeFileSync(join(folder, name), text)
  return join(folder, name)
}
const openssl = (line: string) => String(execFileSync("openssl", line.split(" "), { cwd: folder, stdio: "pipe" }))
const newKey = () => openssl("genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256")
const dateIn = (seconds: number) => new Date(Date.now() + seconds * 1_000).toISOString().replace(/[-:T]|\.\d+/g, "")

/** Without `by`, the certificate signs itself. */
const issue = (subject: string, extensions: string, { by, fromS = -hourS, key = newKey(), toS = 9_000 * hourS }) => {
  written("index", "")
  written(
    "config",
    `[ca]\ndefault_ca=d\n[d]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\ndefault_md=sha256\npolicy=p\n[p]\nCN=optional\nO=optional\n[e]\n${extensions}\n`
  )
  written("key", key)
  written("by", by?.cert ?? "")
  written("by-key", by?.key ?? key)
  openssl(`req -new -key key -subj ${subject} -out request`)
  const dates = `-startdate ${dateIn(fromS)} -enddate ${dateIn(toS)}`
  const signer = `-keyfile by-key ${by === undefined ? "-selfsign" : "-cert by"}`
  return { key, cert: openssl(`ca -batch -notext -config config -extensions e -in request ${dates} ${signer}`) }
}
const authority = (name: string, { more = "", limits = "CA:true", ...options } = {}) =>
  issue(`/CN=${name}`, `basicConstraints=critical,${limits}\n${more}`, options)
const root = authority("root")
const nextRoot = authority("next")
const middle = authority("middle", { by: root })
const usage = (names: string) => `extendedKeyUsage=${names}`
const leaf = ({
  hosts = "IP:127.0.0.1",
  more = usage("serverAuth,clientAuth"),
  subject = "/CN=server",
  ...options
} = {}) => issue(subject, `subjectAltName=${hosts}\n${more}`, { by: root, ...options })
const under = (...chain) => {
  const { cert, key } = leaf({ by: chain[0] })
  return { key, cert: cert + chain.map((one) => one.cert).join("") }
}
const underNew = (options) => under(authority("middle", { by: root, ...options }))
const good = leaf()
const serverOnly = () => leaf({ more: usage("serverAuth") })

/** Starts the security of a server. `install` swaps a link to a folder with all files, as Kubernetes does. */
const start = async ({ address = "127.0.0.1:1", ca = root.cert, first = good, flags = {}, isAlone = false } = {}) => {
  const home = mkdtempSync(join(folder, "server-"))
  let files = {}
  let version = 0
  const swap = (changed) => {
    files = { ...files, ...changed }
    const next = join(home, String(++version))
    mkdirSync(next)
    for (const [name, text] of Object.entries(files)) writeFileSync(join(next, name), text)
    symlinkSync(next, join(home, "link"))
    renameSync(join(home, "link"), join(home, "data"))
  }
  swap({ ca, ...first })
  const names = ca === "" ? ["cert", "key"] : ["ca", "cert", "key"]
  const paths = Object.fromEntries(names.map((name) => [`security.${name}-path`, join(home, "data", name)]))
  const { security } = await Effect.runPromise(decodeConfig(storeKeys, { flags: { ...paths, ...flags } }))
  const log = []
  const logger = Logger.layer([Logger.make(({ logLevel, message }) => log.push(`${logLevel} ${message}`))])
  const build = (layer) => Effect.runPromise(Layer.buildWithScope(Layer.provide(layer, logger), scope))
  const context = await build(Layer.provideMerge(securityLayer(security, address, { isAlone }), layerNotices()))
  const { tls } = Context.get(context, Security)
  const ofRequests = Context.get(await build(securityLayer(security)), Security).tls
  await tls.checked()
  return {
    context,
    log,
    tls,
    install: (changed) => {
      swap(changed)
      return tls.checked()
    },
    uses: ({ cert }) => tls.current().cert === cert && ofRequests.current().cert === cert,
    notices: () => tls.notices().map(({ text }) => text)
  }
}

test.each([
  ["no clientAuth", serverOnly, /lacks the extended key usage clientAuth/],
  ["no serverAuth", () => leaf({ more: usage("clientAuth") }), /lacks the extended key usage serverAuth/],
  ["a key that may not sign", () => leaf({ more: "keyUsage=critical,keyEncipherment" }), /key usage/],
  ["no intermediate", () => leaf({ by: middle }), /intermediate .* missing, at "CN=middle"/],
  ["an unknown CA", () => leaf({ by: nextRoot }), /no chain to a root in security.ca-path/],
  ["a start in the future", () => leaf({ fromS: hourS }), /it is not valid before/],
  ["an expired intermediate", () => underNew({ toS: -60 }), /"CN=middle" expired at/],
  ["an early intermediate", () => underNew({ fromS: hourS }), /"CN=middle" is not valid before/],
  ["an intermediate for servers only", () => underNew({ more: usage("serverAuth") }), /do not allow clientAuth/],
  ["an intermediate that is no CA", () => underNew({ limits: "CA:false" }), /constraints/],
  [
    "an intermediate for other addresses",
    () => underNew({ more: "nameConstraints=critical,permitted;IP:10.0.0.0/255.0.0.0" }),
    /name constraints/
  ],
  [
    "too long a chain",
    () => {
      const last = authority("last", { by: root, limits: "CA:true,pathlen:0" })
      return under(authority("extra", { by: last }), last)
    },
    /path length/
  ],
  ["another address", () => leaf({ hosts: "DNS:db.test" }), /not for the address 127.0.0.1/],
  ["a name that is not allowed", () => leaf({ subject: "/CN=db" }), /cert-allowed-cn does not list .*"db"/],
  ["no common name", () => leaf({ subject: "/O=shop" }), /exactly one common name/]
])("a renewal with %s is reported once and not used, and its repair is used", async (_, make, reason) => {
  const server = await start({ flags: { "security.cert-allowed-cn": "server" } })
  await server.install(make())
  await server.tls.checked()
  expect(server.uses(good)).toBe(true)
  expect([...server.notices(), ...server.tls.problems()].join()).toMatch(reason)
  expect(server.log).toHaveLength(1)
  expect(server.log[0]).toMatch(/^Error /)
  const repaired = leaf()
  await server.install(repaired)
  expect([server.uses(repaired), server.notices()]).toEqual([true, []])
})

test.each([
  ["no extended key usage", () => [{}, leaf({ more: "" })]],
  ["an RSA key", () => [{}, leaf({ key: openssl("genpkey -algorithm RSA") })]],
  ["no common name, where no name counts", () => [{}, leaf({ subject: "/O=shop" })]],
  ["only serverAuth, where no client needs a certificate", () => [{ ca: "" }, serverOnly()]],
  ["its intermediate", () => [{}, under(middle)]],
  ["its intermediate and its root", () => [{}, under(middle, root)]],
  ["its intermediate in the CA file", () => [{ ca: middle.cert + root.cert }, leaf({ by: middle })]],
  ["a cross-signed root", () => [{}, under(authority("next", { by: root, key: nextRoot.key }))]],
  [
    "an expired cross-signature of a trusted root",
    () => [{ ca: root.cert + nextRoot.cert }, under(authority("next", { by: root, key: nextRoot.key, toS: -60 }))]
  ],
  ["a new CA in the same step", () => [{}, { ...leaf({ by: nextRoot }), ca: nextRoot.cert }]],
  [
    "a wildcard",
    () => [{ address: "a.db.test:1", first: leaf({ hosts: "DNS:*.db.test" }) }, leaf({ hosts: "DNS:*.db.test" })]
  ]
])("a renewal with %s is used", async (_, make) => {
  const [options, renewed] = make()
  const server = await start(options)
  await server.install(renewed)
  expect([server.uses(renewed), server.notices()]).toEqual([true, []])
  expect(server.log).toContain("Info the certificates have changed; new connections use the new ones")
})

test("a change of the CA in the documented order reports nothing", async () => {
  const server = await start()
  const renewed = leaf({ by: nextRoot })
  for (const step of [{ ca: root.cert + nextRoot.cert }, renewed, { ca: nextRoot.cert }]) await server.install(step)
  expect([server.uses(renewed), server.tls.current().ca]).toEqual([true, nextRoot.cert])
  expect(server.log.filter((line) => !line.startsWith("Info"))).toEqual([])
})

test("a certificate waits for its key and for its CA, and the removal of a CA is obeyed and reported", async () => {
  const server = await start()
  const renewed = leaf({ by: nextRoot })
  for (const step of [{ cert: renewed.cert }, { key: renewed.key }]) {
    await server.install(step)
    expect(server.uses(good)).toBe(true)
  }
  await server.install({ ca: nextRoot.cert + root.cert })
  expect([server.uses(renewed), server.notices()]).toEqual([true, []])
  await server.install({ ca: root.cert })
  expect(server.tls.current().ca).toBe(root.cert)
  expect(server.notices().join()).toMatch(/refuse the certificate in use: it has no chain/)
})

test.each([
  ["only serverAuth", serverOnly],
  ["a CA that only the others trust", () => leaf({ by: nextRoot })]
])("a server that starts with %s reports that, and is still renewed", async (_, make) => {
  const [first, renewed] = [make(), make()]
  const server = await start({ first })
  expect([server.uses(first), server.notices().length]).toEqual([true, 1])
  await server.install(renewed)
  expect(server.uses(renewed)).toBe(true)
})

test("the status shows a refused renewal, and an early certificate is used when it becomes valid", async () => {
  const server = await start()
  const shown = () => Context.get(server.context, Notices).all()
  await server.install(leaf({ fromS: hourS }))
  await awaitCondition("the notice", async () => shown().find(({ text }) => text.includes("not valid before")))
  const soon = leaf({ fromS: 2 })
  await server.install(soon)
  await awaitCondition("the renewal", async () => (server.uses(soon) && shown().length === 0) || undefined)
}, 30_000)

test("a new common name is a server, and so is the old one for its open connections", async () => {
  const server = await start({ flags: { "security.rights-path": written("rights.toml", "[shop]\nread = ['..']") } })
  const all = [Context.get(server.context, PortAccess).clients, Effect.runSync(ownNameOnly(server.tls))]
  const areServers = (certificateName: string) =>
    all.map((clients) => clients.of({ certificateName, metadata: () => undefined }).level === "server")
  expect(areServers("db,1")).toEqual([false, false])
  await server.install(leaf({ subject: "/CN=db,1" }))
  await awaitCondition("the new name", async () => areServers("db,1").every(Boolean) || undefined)
  expect([...areServers("server"), ...areServers("shop")]).toEqual([true, true, false, false])
  expect(server.log.join()).toContain('Warn the certificate has the new common name "db,1"')
}, 30_000)

const withRights = (name: string, text: string) => start({ flags: { "security.rights-path": written(name, text) } })
const levelOf = ({ context }, certificateName: string) =>
  Context.get(context, PortAccess).clients.of({ certificateName, metadata: () => undefined }).level
const until = (what: string, isMet: () => boolean) => awaitCondition(what, async () => isMet() || undefined)

test("a new common name is a problem until each other server has it or lists it", async () => {
  const servers = [await withRights("a.toml", ""), await withRights("b.toml", ""), await withRights("c.toml", "")]
  const shown = () =>
    nameProblems(
      servers.map(({ context }, at) => ({
        name: "",
        machine: `m${at}`,
        storeIds: [],
        notices: Context.get(context, Notices).all()
      }))
    ).map(({ advice, text }) => `${text}. ${advice}`)
  expect(shown()).toEqual([])
  const renamed = leaf({ subject: "/CN=db" })
  await servers[0].install(renamed)
  await until("the problem", () => shown().length > 0)
  expect(shown()).toEqual([expect.stringMatching(/^m0: .* new common name "db". Give m1 and m2 /)])
  await servers[1].install(renamed)
  await until("two problems", () => shown().filter((text) => text.includes("Give m2 ")).length === 2)
  written("c.toml", "[db]\nserver = true\n")
  await until("no problem", () => shown().length === 0)
}, 30_000)

test("a renewal with a client's name waits until the rights file makes that name a server", async () => {
  const server = await withRights("client.toml", "[shop]\nread = ['..']")
  const renamed = leaf({ subject: "/CN=shop" })
  await server.install(renamed)
  expect(server.uses(good)).toBe(true)
  expect(server.notices().join()).toContain('lists its common name "shop" without `server = true`')
  written("client.toml", "[shop]\nserver = true\n")
  await until("the renewal", () => server.uses(renamed) && server.notices().length === 0)
}, 30_000)

test("the old common name stops being a server when the rights file lists it as a client", async () => {
  const server = await withRights("old.toml", "")
  await server.install(leaf({ subject: "/CN=db" }))
  await until("the new name", () => levelOf(server, "db") === "server")
  written("old.toml", "[shop]\nadmin = true\n")
  await until("the new client", () => levelOf(server, "shop") === "admin")
  expect(levelOf(server, "server")).toBe("server")
  written("old.toml", "[server]\n[db]\n")
  await until("the end of the old name", () => levelOf(server, "server") !== "server")
  expect(levelOf(server, "db")).toBe("server")
}, 30_000)

test.each([
  ["only serverAuth", serverOnly],
  ["a CA that only the others trust", () => leaf({ by: nextRoot })]
])("a standalone scheduler that starts with %s only logs that, also after a renewal", async (_, make) => {
  const [first, renewed] = [make(), make()]
  const server = await start({ first, isAlone: true })
  expect([server.notices(), server.log]).toEqual([[], [expect.stringMatching(/^Warn others may refuse/)]])
  await server.install(renewed)
  expect([server.uses(renewed), server.notices()]).toEqual([true, []])
})

test("a standalone scheduler reports the removal of its CA", async () => {
  const server = await start({ isAlone: true })
  await server.install({ ca: nextRoot.cert })
  expect(server.notices().join()).toMatch(/no chain/)
})

test.each([
  ["has made it a client before the renewal", "", false],
  ["has always had a client's section for it", "[server]\n", true]
])(
  "the old common name if the rights file %s",
  async (_, before, staysServer) => {
    const file = `retired-${staysServer}.toml`
    const server = await withRights(file, before)
    written(file, "[server]\n[db]\nserver = true\n")
    await until("the new name", () => levelOf(server, "db") === "server")
    written(file, "[server]\n[db]\nserver = true\n[other]\nserver = true\n")
    await until("an unrelated change", () => levelOf(server, "other") === "server")
    expect(levelOf(server, "server")).toBe("server")
    await server.install(leaf({ subject: "/CN=db" }))
    const notices = Context.get(server.context, Notices)
    const isRenamed = ({ kind, text }) => kind === "server-names" && text.startsWith("db")
    await until("the renewal", () => notices.all().some(isRenamed))
    expect(levelOf(server, "server") === "server").toBe(staysServer)
  },
  30_000
)
