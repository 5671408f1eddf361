/**
 * Builds the package, installs it into an empty folder from its tarball, and runs a user's program on each supported runtime:
 * Bun, the Node and Deno on PATH, and those in TEST_NODES (paths separated by colons). If CI is set, the tools of
 * `runtimes/package.json` are installed and used too. What is left out has a skipped test with the reason.
 *
 * The test also simulates a power loss: it truncates the write-ahead log of the data file, which is not synced at each
 * write. So the store must restore its data from the raft log.
 */

import { afterAll, beforeAll, expect, test } from "bun:test"
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync
} from "node:fs"
import { tmpdir } from "node:os"
import { delimiter, dirname, join } from "node:path"
import { decode } from "@jridgewell/sourcemap-codec"
import { freeAddresses } from "@reefkv/node/testing"
import { Effect } from "effect"
import { makeRealCluster } from "../../../packages/client/test/RealCluster.ts"
import { scaled } from "../../../packages/node/src/testing/deadlines.ts"
import { deadLinks } from "../../../scripts/deadLinks.ts"
import { quickRuntime } from "../../../scripts/runTests.ts"
import { huntTest, isHunt, sampleOf } from "../../../scripts/sample.ts"
import { backUpWithRoles } from "../backup/withRole.ts"
import { run, writeTarball } from "../installable.ts"
import { runExample } from "../readmeCommands.ts"

const oldestNode = 26
const answerTimeoutMs = scaled(30_000)
const installTimeoutMs = 180_000
const packageBytesMax = 10_500_000
/** In addition to the rest of the package. */
const awsSdkBytesMax = 350_000
const manualBytesMax = 1_200_000
const startBytesMax = 1_900_000
const installedBytesMax = 42_500_000
const root = mkdtempSync(join(tmpdir(), "reefkv-package-"))
const user = join(root, "user")
afterAll(() => rmSync(root, { recursive: true, force: true }), installTimeoutMs)

const hasTools = process.env["CI"] !== undefined && process.platform === "linux" && process.arch === "x64"
const whyNoTools = "runs with CI=1 on Linux x64, which installs it"
const tools = join(root, "tools")
const tool = (path: string): string => join(tools, "node_modules", path)
if (hasTools) {
  cpSync(join(import.meta.dir, "../runtimes"), tools, { recursive: true })
  run([process.execPath, "install", "--frozen-lockfile"], tools)
}

/** How a program is started: the path of the runtime, and what Deno needs before that of the program. */
type Runtime = readonly [path: string, ...flags: ReadonlyArray<string>]
const versionOf = (path: string): string => Bun.spawnSync([path, "--version"]).stdout.toString().split("\n", 1).join()
const present = (paths: ReadonlyArray<string | null | undefined>) =>
  paths.flatMap((path) => (path ? [{ path, version: versionOf(path) }] : []))
const nodes = present([
  Bun.which("node"),
  ...(process.env["TEST_NODES"] ?? "").split(delimiter),
  hasTools ? tool("node22/bin/node") : undefined
])
const isOld = (version: string): boolean => !Bun.semver.satisfies(version, `>=${oldestNode}`)
const supportedNodes = nodes.filter(({ version }) => !isOld(version))
const denos = present([Bun.which("deno"), hasTools ? tool("deno/deno") : undefined])

const built = join(user, "node_modules/reefkv")
beforeAll(() => {
  cpSync(join(import.meta.dir, "../runtimes"), user, { recursive: true })
  const dependencies = { reefkv: `file:${writeTarball(root)}` }
  rmSync(join(user, "bun.lock"))
  writeFileSync(join(user, "package.json"), JSON.stringify({ name: "user", type: "module", dependencies }))
  run([process.execPath, "install"], user)
  // Files that both have are links to the same file, which cannot be copied.
  const isNew = (_: string, to: string) => !existsSync(to) || statSync(to).isDirectory()
  if (hasTools) cpSync(join(user, "node_modules"), tool(""), { recursive: true, filter: isNew })
}, installTimeoutMs)

const start = (runtime: Runtime, ...args: ReadonlyArray<string>) =>
  Bun.spawn([...runtime, ...args], {
    cwd: user,
    stdout: "pipe",
    stderr: "inherit",
    timeout: answerTimeoutMs,
    killSignal: "SIGKILL"
  })
const outputOf = async (runtime: Runtime, ...args: ReadonlyArray<string>): Promise<string> => {
  const child = start(runtime, ...args)
  const output = await new Response(child.stdout).text()
  const code = await child.exited
  // A program that was killed after `answerTimeoutMs` has hung, or has not had the CPU.
  const cpuMs = Number(child.resourceUsage()?.cpuTime.total) / 1_000
  if (code !== 0) throw new Error(`${args.join(" ")} ended with ${code} after ${cpuMs} ms of CPU: ${output}`)
  return output
}
const firstOutputOf = async (child: ReturnType<typeof start>): Promise<string> => {
  const { value } = await child.stdout.getReader().read()
  return new TextDecoder().decode(value)
}

const written = "100 { owner: 'second', cents: 99n }"
const normal = (output: string): string => output.replaceAll('"', "'").replace(/\s+/g, " ").replace(", }", " }").trim()

const reopens = async (runtime: Runtime, program: string): Promise<void> => {
  const directory = mkdtempSync(join(root, "store-"))
  expect(await outputOf(runtime, program, "create", directory)).toBe("created\n")

  const child = start(runtime, program, "write", directory)
  expect(await firstOutputOf(child)).toBe("written\n")
  child.kill("SIGKILL")
  await child.exited
  truncateSync(join(directory, "store/data.journal0"))

  expect(normal(await outputOf(runtime, program, "read", directory))).toBe(`${written} 2n raw`)
}

const connects = (runtime: Runtime, program: string): Promise<void> =>
  Effect.gen(function* () {
    const { address } = yield* makeRealCluster(1, { apiVersion: "V2" })
    const output = yield* Effect.promise(() => outputOf(runtime, program, "cluster", address))
    expect(normal(output)).toBe(`${written} 1n raw`)
  }).pipe(Effect.scoped, Effect.runPromise)

const keepsLock = async (runtime: Runtime): Promise<void> => {
  const directory = mkdtempSync(join(root, "store-"))
  expect(await outputOf(runtime, "lock.mjs", directory, ...runtime, "lock.mjs")).toBe(
    "thread shared\nprocess shared\ncopy opened\ncopy after its thread opened\nusers 2n\n"
  )
}

/** The program ends by itself after `close`. */
const runsNode = async (runtime: Runtime): Promise<void> => {
  const output = await outputOf(runtime, "node.mjs", mkdtempSync(join(root, "store-")), ...freeAddresses(1))
  expect(output).toBe("2 dashboard\n")
}

/**
 * Three runs, each with a fresh disk. The last one is a node. A program that ends waits only 8 s for its archive, and a sync can take
 * longer while other tests install packages. So the files are in memory where the system allows it.
 */
const backsUp = async (runtime: Runtime): Promise<void> => {
  const folder = mkdtempSync(join(existsSync("/dev/shm") ? "/dev/shm" : root, "reefkv-backup-"))
  using _ = { [Symbol.dispose]: () => rmSync(folder, { recursive: true, force: true }) }
  const to = mkdtempSync(join(folder, "archive-"))
  for (const [i, host] of [[], [], freeAddresses(1)].entries()) {
    const output = await outputOf(runtime, "backup.mjs", mkdtempSync(join(folder, "store-")), to, ...host)
    expect(output).toBe(`${i + 1} true\n`)
  }
}

/** The program ends by itself, although it does not close its last database. */
const answersSql = async (runtime: Runtime, program = "sql.mjs"): Promise<void> =>
  expect(await outputOf(runtime, program, mkdtempSync(join(root, "store-")))).toBe("2 9007199254740993\n".repeat(2))

const works = async (runtime: Runtime, program = "program.mjs"): Promise<void> => {
  await reopens(runtime, program)
  await connects(runtime, program)
  if (program === "program.mjs") await runsNode(runtime)
  if (program === "program.mjs") await keepsLock(runtime)
  if (program === "program.mjs") await backsUp(runtime)
  if (program === "program.mjs") await answersSql(runtime)
}

/** The other tests run nodes, locks and backups on Bun, and the next ones run them from the package. */
const worksOnBun = async (): Promise<void> => {
  const bun: Runtime = [process.execPath]
  if (isHunt) return works(bun)
  await reopens(bun, "program.mjs")
  await connects(bun, "program.mjs")
}

test(`Bun ${Bun.version}`, worksOnBun, installTimeoutMs)
for (const { path, version } of nodes) {
  if (isOld(version)) {
    test(`Node ${version} is too old, and the error says so`, async () => {
      const child = Bun.spawn([path, "program.mjs", "create", "unused"], { cwd: user, stderr: "pipe" })
      expect(await new Response(child.stderr).text()).toContain(`needs Node ${oldestNode}`)
      expect(await child.exited).toBe(1)
      const command = [path, "node_modules/reefkv/reefkv.js", "start", "--port=0", "--data=unused", "--", "true"]
      const { exitCode, stderr } = Bun.spawnSync(command, { cwd: user })
      expect(`${exitCode} ${stderr}`).toStartWith(`1 error: reefkv needs Node ${oldestNode}`)
    })
    test(`Node ${version} is refused by every entry, with the version that it needs`, async () => {
      const needs = `needs Node ${oldestNode}`
      expect(await outputOf([path], "oldNode.mjs")).toBe(
        `memory ${needs}\ncluster ${needs}\nconnect ${needs}\nsimulate ${needs}\n`
      )
    })
  } else test(`Node ${version}`, () => works([path]), installTimeoutMs)
}
for (const { path, version } of supportedNodes) {
  test(
    `Node ${version} runs the README's example in a project without "type": "module"`,
    () => {
      const readme = readFileSync(join(import.meta.dir, "../../../README.md"), "utf8")
      const [, example] = /^```ts\n(.*?)^```$/ms.exec(readme)
      const [, file] = runExample.split(" ")
      const cwd = mkdtempSync(join(user, "readme-"))
      mkdirSync(join(cwd, "node_modules"))
      symlinkSync(dirname(Bun.resolveSync("zod/package.json", import.meta.dir)), join(cwd, "node_modules/zod"))
      writeFileSync(join(cwd, "package.json"), '{ "type": "commonjs" }')
      writeFileSync(join(cwd, file), example)
      const { stderr, stdout } = Bun.spawnSync([path, file], { cwd, timeout: answerTimeoutMs })
      expect(`${stdout}`, `${stderr}`).toBe(`${/^\/\/ → (.*)$/m.exec(example)[1]}\n`)
    },
    installTimeoutMs
  )
}
if (nodes.length === 0) test.skip("there is no Node: none on PATH, TEST_NODES and CI are not set", () => {})

for (const { path, version } of denos) {
  test(version, () => works([path, "run", "--allow-all"]), installTimeoutMs)
  test(
    `${version}: with the permissions that the guide names, a store closes after large writes`,
    async () => {
      const deno: Runtime = [path, "run", "--no-prompt", "--allow-read", "--allow-write", "--allow-ffi", "--allow-sys"]
      const { exitCode, stderr, stdout } = Bun.spawnSync([...deno, "large.mjs", mkdtempSync(join(root, "store-"))], {
        cwd: user
      })
      expect(`${exitCode} ${stdout}${stderr}`).toBe("0 closed\n")
    },
    installTimeoutMs
  )
  test(
    `${version}: a program ends with and without close, also after its store has begun to watch the directory for guests`,
    async () => {
      const program = `
        import { open } from "reefkv"
        const watchFs = Deno.watchFs
        const alive = setInterval(() => {}, 1_000)
        const watched = Promise.withResolvers()
        Deno.watchFs = (...args) => (watched.resolve(), watchFs(...args))
        const db = await open(Deno.args[0])
        await watched.promise
        clearInterval(alive)
        if (Deno.args[1] === "close") await db.close()
        console.log("ended")`
      writeFileSync(join(user, "unclosed.mjs"), program)
      const end = (how) =>
        outputOf([path, "run", "--allow-all"], "unclosed.mjs", mkdtempSync(join(root, "store-")), how)
      expect(await Promise.all([end("close"), end("leave")])).toEqual(["ended\n", "ended\n"])
    },
    installTimeoutMs
  )
  test(
    `${version}: Deno.openKv with the server of the command line`,
    async () => {
      const server = start([process.execPath], "node_modules/.bin/reefkv", "kv-connect", "--port", "0")
      const url = /"(http.*?)"/.exec(await firstOutputOf(server))?.[1] ?? "no address"
      const output = await outputOf([path, "run", "--allow-all", "--unstable-kv"], "denoKv.mjs", url)
      expect(normal(output)).toBe("{ name: 'Ada', born: 1815n } true false [Deno.KvU64: 2n] changed")
      server.kill("SIGINT")
      expect(await server.exited).toBe(0)
    },
    installTimeoutMs
  )
}
if (denos.length === 0) test.skip(`Deno: none on PATH; ${whyNoTools}`, () => {})

test("a transaction refuses the writes through db that the guide lists for each runtime", async () => {
  expect(await outputOf([process.execPath], "awaitedWrites.mjs")).toBe("awaited all lock\n")
  for (const { path } of supportedNodes)
    expect(await outputOf([path], "awaitedWrites.mjs")).toBe("awaited all lock returned chained\n")
})

huntTest("the command line starts a cluster", async () => {
  const cluster = start([process.execPath], "node_modules/.bin/reefkv", "start", "--port", "0", "--api-version", "v2")
  const address = /connect\("(.*?)"/.exec(await firstOutputOf(cluster))?.[1] ?? "no address"
  expect(await (await fetch(`http://${address}/dashboard/`)).text()).toContain("<html")
  expect(normal(await outputOf([process.execPath], "program.mjs", "cluster", address))).toBe(`${written} 1n raw`)
  cluster.kill("SIGINT")
  expect(await cluster.exited).toBe(0)
})

test("the command line has the processes of a cluster, the dashboard, and the control tool", async () => {
  const reefkv = "node_modules/.bin/reefkv"
  const memory = ["--server.addr", "127.0.0.1:0", "--storage.engine", "memory"]
  const scheduler = start([process.execPath], reefkv, "scheduler", ...memory)
  const address = /listening on (\S+)/.exec(await firstOutputOf(scheduler))?.[1] ?? "no address"
  const page = await fetch(`http://${address}/dashboard/`)
  expect(await page.text()).toContain("<html")
  const store = start([process.execPath], reefkv, "store", ...memory, "--pd.endpoints", address)
  expect(await firstOutputOf(store)).toMatch(/^store \d+ of cluster/)
  const status = start([process.execPath], reefkv, "ctl", "status", "--pd", address)
  expect(await new Response(status.stdout).text()).toContain("3 replicas need 3 stores, and there is 1")
  expect(await status.exited).toBe(1)
  for (const child of [store, scheduler]) {
    child.kill("SIGTERM")
    expect(await child.exited).toBe(0)
  }
})

const copyExampleEngine = (): void => {
  const source = readFileSync(join(import.meta.dir, "../../../examples/engine/logEngine.ts"), "utf8")
  writeFileSync(join(user, "logEngine.mjs"), new Bun.Transpiler({ loader: "ts" }).transformSync(source))
}

test(
  "the example engine passes the contract in the test runners of Bun and Node",
  () => {
    copyExampleEngine()
    const outputIn = (runner: string, ...command: ReadonlyArray<string>): string => {
      const program = `
      import { test } from "${runner}"
      import { testEngine } from "reefkv/engine/testing"
      import { engineFactory } from "./logEngine.mjs"
      testEngine(engineFactory, { test })`
      writeFileSync(join(user, "engine.test.mjs"), program)
      const { stderr, stdout } = Bun.spawnSync([...command, "./engine.test.mjs"], { cwd: user })
      return Bun.stripANSI(`${stdout}${stderr}`)
    }
    // In CI, examples/test/logEngine.system.test.ts runs the contract in Bun.
    if (isHunt || supportedNodes.length === 0) {
      expect(outputIn("bun:test", process.execPath, "test", `--timeout=${answerTimeoutMs}`)).toMatch(
        / \d\d pass\s+0 fail/
      )
    }
    for (const { path } of supportedNodes.slice(-1))
      expect(outputIn("node:test", path, "--test", "--test-reporter=tap")).toMatch(/# pass \d\d\s+# fail 0/)
  },
  installTimeoutMs
)

test(
  "a cluster on the example engine splits regions by size, and keeps its data when the store is killed",
  async () => {
    copyExampleEngine()
    const bun: Runtime = [process.execPath]
    const reefkv = "node_modules/.bin/reefkv"
    const [pd = "", storeAddress = ""] = freeAddresses(2)
    const servers: Array<ReturnType<typeof start>> = []
    const serve = async (role: string, address: string, ...flags: ReadonlyArray<string>) => {
      const storage = ["--storage.engine", "./logEngine.mjs", "--storage.data-dir", join(root, `log-${role}`)]
      const server = start(bun, reefkv, role, "--server.addr", address, ...storage, ...flags)
      servers.push(server)
      expect(await firstOutputOf(server)).toContain(address)
      return server
    }
    const small = ["--raftstore.region-max-size", "96KiB", "--raftstore.region-split-size", "64KiB"]
    const serveStore = () => serve("store", storeAddress, "--pd.endpoints", pd, ...small)
    const regions = async (): Promise<number> => (await (await fetch(`http://${pd}/pd/api/v1/regions`)).json()).count
    try {
      await serve("scheduler", pd)
      const store = await serveStore()
      const before = await regions()
      expect(await outputOf(bun, "splits.mjs", "write", pd)).toBe("300\n")
      // Without splits this fails when `start` ends the scheduler.
      while (!((await regions()) >= before + 4)) await Bun.sleep(100)
      store.kill("SIGKILL")
      await store.exited
      await serveStore()
      expect(await outputOf(bun, "splits.mjs", "read", pd)).toBe("300\n")
      expect(existsSync(join(root, "log-store/data/data.log"))).toBe(true)
    } finally {
      for (const server of servers) server.kill("SIGKILL")
      await Promise.all(servers.map(({ exited }) => exited))
    }
  },
  installTimeoutMs
)

test.skipIf(supportedNodes.length === 0)(
  "a new store opens without the parts of Node that take long to load",
  async () => {
    const program = `
    import { collection, open, unchecked } from "reefkv"
    for (const directory of [":memory:", ...process.argv.slice(2)]) {
      const db = await open(directory)
      await db.in(collection("users", { key: [Number], value: unchecked() })).put([1], "Ada")
    }
    const slow = ["worker_threads", "zlib", "crypto", "assert", "internal/fs/streams", "http", "http2", "net"]
    const loaded = slow.filter((name) => process.moduleLoadList.includes("NativeModule " + name))
    process._rawDebug(JSON.stringify(loaded))`
    writeFileSync(join(user, "loaded.mjs"), program)
    for (const { path } of supportedNodes) {
      const { stderr } = Bun.spawnSync([path, "loaded.mjs", mkdtempSync(join(root, "store-"))], { cwd: user })
      expect(stderr.toString()).toBe("[]\n")
    }
  }
)

const withNodes = (name: string, body: (path: string) => unknown) =>
  test.skipIf(supportedNodes.length === 0)(
    name,
    async () => {
      for (const { path } of supportedNodes) await body(path)
    },
    installTimeoutMs
  )

withNodes("a preload runs only in the application's thread, and every thread of the package works", (path) => {
  const runs = join(mkdtempSync(join(root, "preload-")), "runs")
  for (const name of ["a.mjs", "b.cjs", "c.mjs", "d.cjs"]) {
    const program = `process.getBuiltinModule("node:fs").appendFileSync(${JSON.stringify(runs)}, "${name[0]}")`
    writeFileSync(join(user, `preload-${name}`), program)
  }
  // Node refuses a flag of the whole process, such as --title, in a thread's own environment.
  const env = { ...process.env, NODE_OPTIONS: "--import ./preload-a.mjs --title=user --require ./preload-b.cjs" }
  const flags = ["--import", "./preload-c.mjs", "-r", "./preload-d.cjs"]
  const command = [path, ...flags, "threads.mjs", mkdtempSync(join(root, "store-")), ...freeAddresses(1)]
  const { stdout } = Bun.spawnSync(command, { cwd: user, env, stderr: "inherit", timeout: answerTimeoutMs })
  expect(stdout.toString()).toBe("storage true\nsql 1\nnode written\noptions kept true\n")
  expect([...readFileSync(runs, "utf8")].sort()).toEqual(["a", "b", "c", "d"])
})

withNodes("a preload runs once although the program has replaced process.env", (path) => {
  writeFileSync(join(user, "replacedEnv.mjs"), 'process.env = { ...process.env }\nawait import("./threads.mjs")')
  for (const flag of sampleOf(["--no-deprecation", "--title=user"], (_, at) => at === 1)) {
    const runs = join(mkdtempSync(join(root, "preload-")), "runs")
    writeFileSync(join(user, "count.cjs"), `require("node:fs").appendFileSync(${JSON.stringify(runs)}, "x")`)
    const env = { ...process.env, NODE_OPTIONS: `${flag} --require ./count.cjs` }
    const command = [path, "replacedEnv.mjs", mkdtempSync(join(root, "store-")), ...freeAddresses(1)]
    const { stdout } = Bun.spawnSync(command, { cwd: user, env, stderr: "inherit", timeout: answerTimeoutMs })
    expect(stdout.toString()).toBe("storage true\nsql 1\nnode written\noptions kept true\n")
    expect(readFileSync(runs, "utf8")).toBe("x")
  }
})

/** A map also lists the sources whose code was split off into another module. */
const sourcesOf = (path: string): ReadonlyArray<string> => {
  if (!existsSync(`${path}.map`)) return []
  const { mappings, sources } = JSON.parse(readFileSync(`${path}.map`, "utf8"))
  const used = new Set(decode(mappings).flatMap((line) => line.map(([, source]) => source)))
  return sources.filter((_, at) => used.has(at))
}

withNodes("a first write loads little code, and nothing of the continuous backup or of a cluster", (path) => {
  const program = `
    const loaded = []
    const load = (url, context, next) => (loaded.push(url), next(url, context))
    process.getBuiltinModule("node:module").registerHooks({ load })
    const { collection, open, unchecked } = await import("reefkv")
    const db = await open(process.argv[2])
    await db.in(collection("users", { key: [Number], value: unchecked() })).put([1], "Ada")
    console.log(JSON.stringify(loaded))`
  writeFileSync(join(user, "modules.mjs"), program)
  const urls = JSON.parse(run([path, "modules.mjs", mkdtempSync(join(root, "store-"))], user))
  const files = urls.filter((url) => url.includes("/node_modules/reefkv/")).map((url) => Bun.fileURLToPath(url))
  const sources = files.flatMap(sourcesOf)
  expect(sources).toContain("packages/embedded/src/host/Host.ts")
  const later = /^packages\/(backup|server|scheduler\/src\/group)\/|openWithBackup/
  expect(sources.filter((source) => later.test(source))).toEqual([])
  expect(files.reduce((sum, file) => sum + statSync(file).size, 0)).toBeLessThan(startBytesMax)
})

withNodes("errors have their names, and stack traces name functions and, with source maps, files", (path) => {
  const program = `
    import { collection, open, unchecked } from "reefkv"
    await open({ wrong: 1 }).catch((error) => console.log(error))
    try { collection("", { key: [Number], value: unchecked() }) } catch (error) { console.log(error) }`
  writeFileSync(join(user, "errors.mjs"), program)
  const plain = run([path, "errors.mjs"], user)
  expect(plain).toMatch(/^KvError: .*wrong/m)
  expect(plain).toMatch(/^KvError: collection "": .* at collection\d* \(/ms)
  expect(run([path, "--enable-source-maps", "errors.mjs"], user)).toMatch(/packages\/reefkv\/src\/open\.ts:\d+/)
})

withNodes("the command line finds the credentials of a role", (path) =>
  backUpWithRoles([path, join(built, "reefkv.js")], root)
)

withNodes("the command line keeps its compiled code in the user's cache, unless that is turned off", (path) => {
  const filesWith = (env) => {
    const caches = mkdtempSync(join(root, "caches-"))
    run([path, join(built, "reefkv.js"), "--version"], user, { XDG_CACHE_HOME: caches, ...env })
    return readdirSync(caches, { recursive: true }).length
  }
  expect(filesWith({})).toBeGreaterThan(10)
  expect(filesWith({ NODE_DISABLE_COMPILE_CACHE: "1" })).toBe(0)
})

withNodes("the command line keeps compiled code only in a home directory that exists", (path) => {
  const hasCacheIn = (home) => {
    run([path, join(built, "reefkv.js"), "--version"], user, { HOME: home, XDG_CACHE_HOME: "", LOCALAPPDATA: "" })
    return existsSync(join(home, ".cache/reefkv"))
  }
  const home = mkdtempSync(join(root, "home-"))
  expect([hasCacheIn(join(home, "missing")), hasCacheIn(home)]).toEqual([false, true])
})

const schemaTests = [
  [
    [
      "../effect/patch",
      "../../../packages/database/test/schemas/passedOn",
      "../../../packages/database/test/schemas/unknownFields",
      "../../../packages/database/test/collections/writes/writeBase"
    ],
    "."
  ],
  // Their other tests need several processes on virtual time.
  [
    [
      "../../../packages/database/test/collections/shapes/indexDefaults",
      "../../../packages/database/test/collections/shapes/unstoredValues",
      "../../../packages/database/test/collections/writes/writeRule"
    ],
    "^(?!.*a default from the clock gives).*(zod|valibot|arktype|Effect)"
  ]
]

test.each(sampleOf(schemaTests, (_, at) => at === 0))(
  "the tests of schema libraries pass on the package: %j",
  (names, pattern) => {
    const files = names.map((name) => join(import.meta.dir, `${name}.test.ts`))
    const flags = [`--preload=${join(import.meta.dir, "../onBuiltPackage.ts")}`, `--timeout=${installTimeoutMs}`]
    const workspace = join(import.meta.dir, "../../..")
    run([process.execPath, "test", ...flags, "-t", pattern, ...files], workspace, {
      ...quickRuntime,
      TEST_PACKAGE: built
    })
  },
  installTimeoutMs
)

test("CommonJS", async () => {
  writeFileSync(join(user, "required.cjs"), 'console.log(typeof require("reefkv").open)')
  expect(await outputOf([process.execPath], "required.cjs")).toBe("function\n")
})

const withTools = (name: string, body: () => unknown) =>
  test.skipIf(!hasTools)(`${name} (${whyNoTools})`, async () => void (await body()), installTimeoutMs)
const esbuild = (...args: ReadonlyArray<string>) =>
  run([tool(".bin/esbuild"), ...args, "--bundle", "--platform=node", "--log-level=error"], user)

withTools("a bundle of esbuild without the SQLite library", () => {
  esbuild("program.mjs", "--format=esm", "--external:better-sqlite3", "--outfile=bundle/program.mjs")
  return works(["node"], "bundle/program.mjs")
})

withTools("bundles of esbuild with its defaults, as a module and as CommonJS", async () => {
  esbuild("counter.mjs", "--format=esm", "--outfile=bundle/counter.mjs")
  esbuild("counter.mjs", "--format=cjs", "--outfile=bundle/counter.cjs")
  rmSync(join(user, "counter.db"), { recursive: true, force: true })
  expect(await outputOf(["node"], "bundle/counter.mjs")).toBe("start 1\n")
  expect(await outputOf(["node"], "bundle/counter.cjs")).toBe("start 2\n")
})

withTools("a bundle cannot be a node of a cluster, and the error says what to do", () => {
  esbuild("node.mjs", "--format=esm", "--outfile=bundle/node.mjs")
  const command = ["node", "bundle/node.mjs", mkdtempSync(join(root, "store-")), ...freeAddresses(1)]
  expect(() => run(command, user)).toThrow(/^KvError: open: .* keep the package reefkv out of the bundle/m)
})

withTools("SQL works in a bundle that leaves the package out, and otherwise the error says so", async () => {
  esbuild("sql.mjs", "--format=cjs", "--external:reefkv", "--outfile=bundle/sql.cjs")
  await answersSql(["node"], "bundle/sql.cjs")
  esbuild("sql.mjs", "--format=esm", "--outfile=bundle/sql.mjs")
  expect(() => run(["node", "bundle/sql.mjs"], user)).toThrow(/^KvError: .* keep the package reefkv out of the bundle/m)
})

withTools("reefkv/drizzle and its declarations work with the oldest drizzle-orm that the guide names", () => {
  checkTypes(tools, "drizzle.ts", { skipLibCheck: true })
  for (const runtime of [["node"], [tool("deno/deno"), "run", "--allow-all"]])
    expect(run([...runtime, "drizzle.ts"], tools)).toBe("9007199254740993 0,255 5\n")
})

withTools("drizzleOf refuses drizzle-orm 1.0 by name", () => {
  const program = `import { collection, open, unchecked } from "reefkv"
    import { drizzleOf } from "reefkv/drizzle"
    import { openSql } from "reefkv/sql"
    drizzleOf(openSql(await open(), [collection("rows", { key: [Number], value: unchecked() })]))`
  writeFileSync(join(tools, "drizzle1.mjs"), program)
  const flags = ["--bundle", "--platform=node", "--format=esm", "--log-level=error", "--alias:drizzle-orm=drizzle1"]
  run([tool(".bin/esbuild"), "drizzle1.mjs", ...flags, "--outfile=bundle/drizzle1.mjs"], tools)
  expect(() => run(["node", "bundle/drizzle1.mjs"], tools)).toThrow(/^KvError: drizzleOf: drizzle-orm 1.0 is not/m)
})

withTools("Bun 1.3 runs a database in memory and connects, and is refused for all that needs SQLite", async () => {
  const bun = tool("bun13/bin/bun")
  const refused = ["directory", "cluster", "sql"].map((name) => `${name} needs Bun 1.4.1 or later\n`)
  expect(await outputOf([bun], "oldBun.mjs")).toBe(`memory works\n${refused.join("")}`)
  expect(existsSync(join(user, "unused"))).toBe(false)
  await connects([bun], "program.mjs")
})

withTools("each entry can be bundled for a browser or an edge runtime, and says there that it needs a server", () => {
  const { exports } = JSON.parse(readFileSync(join(built, "package.json"), "utf8"))
  for (const entry of Object.keys(exports)) {
    writeFileSync(join(user, "client.mjs"), `import { any } from "${join("reefkv", entry)}"\nconsole.log(any)`)
    for (const target of ["--platform=browser", "--conditions=edge-light"]) {
      run([tool(".bin/esbuild"), "client.mjs", "--bundle", target, "--outfile=bundle/client.js"], user)
      expect(() => run(["node", "bundle/client.js"], user)).toThrow(/^Error: reefkv runs on a server/m)
    }
  }
})

withTools("Vite: the development server loads the application again, and its build runs", () => {
  expect(run(["node", "viteSsr.mjs"], tools)).toBe("start 1\nstart 2\nstart 3\nstart 4\nstart 5\n")
})

withTools("vitest: fake timers, jsdom, the test suite of keyv, and simulate with the hashes of Bun", () => {
  const vitest = ["node", tool("vitest/vitest.mjs"), "run", "--config", "vitest.config.mjs", "--reporter", "verbose"]
  expect(simulatedHashes(vitest, tools)).toBe(expectedHashes())
})

withTools("jest: fake timers and jsdom", () =>
  run(["node", tool("jest/bin/jest.js"), "--runInBand", "--no-cache"], tools)
)

/** Runs `simulated.mjs` in a test runner, and returns the hashes of its seeds. */
const simulatedHashes = (command: ReadonlyArray<string>, folder = user): string => {
  const path = join(folder, "hashes.json")
  rmSync(path, { force: true })
  run(command, folder, { REEFKV_SEED: "" })
  return readFileSync(path, "utf8")
}
let hashesOnBun: string | undefined
const expectedHashes = (): string => {
  hashesOnBun ??= simulatedHashes([process.execPath, "test", "./simulated.bun.mjs"])
  return hashesOnBun
}

test("simulate runs in bun test", () => expect(JSON.parse(expectedHashes())).toHaveLength(2), installTimeoutMs)
for (const { path, version } of [...supportedNodes, ...denos]) {
  const flags = version.startsWith("deno") ? ["test", "--allow-all", "--no-check"] : ["--test"]
  test(
    `simulate has the hashes of Bun in node:test on ${version}`,
    () => expect(simulatedHashes([path, ...flags, "simulated.node.mjs"])).toBe(expectedHashes()),
    installTimeoutMs
  )
}

/** The sources and packages that these modules can load, also with `import()`. */
const reachedFrom = (modules: ReadonlyArray<string>): ReadonlyArray<string> => {
  const names = new Set(modules)
  const isOwn = (name: string): boolean => /^\.\/.*\.js$/.test(name)
  for (const name of names.values().filter(isOwn)) {
    const code = readFileSync(join(built, name), "utf8").replace(/^#!.*/, "")
    for (const { path } of new Bun.Transpiler().scanImports(code)) names.add(path)
  }
  return [...names].flatMap((name) => (isOwn(name) ? sourcesOf(join(built, name)) : name))
}

test("no other entry loads any of SQL, and only reefkv/drizzle needs drizzle-orm", () => {
  const { exports, peerDependencies } = JSON.parse(readFileSync(join(built, "package.json"), "utf8"))
  const { "./drizzle": drizzle, "./sql": sql, ...rest } = exports
  const others = [...Object.values(rest).map((entry) => entry.default), "./nodeWorker.js", "./checkpointWorker.js"]
  const reached = (modules: ReadonlyArray<string>, start: string) =>
    reachedFrom(modules).filter((name) => name.startsWith(start))
  expect(reached([sql.default], "packages/sql/")).not.toEqual([])
  expect(reached(others, "packages/sql/")).toEqual([])
  expect(reached([drizzle.default], "drizzle-orm")).not.toEqual([])
  expect(reached([...others, sql.default, "./sqlWorker.js", "./reefkv.js"], "drizzle-orm")).toEqual([])
  expect([peerDependencies["drizzle-orm"], existsSync(join(built, "../drizzle-orm"))]).toEqual(["*", false])
})

test("the simulator is loaded only by a call of simulate", () => {
  const loadedBy = (entry: string, found = new Set<string>()): Set<string> => {
    const code = readFileSync(join(built, entry), "utf8")
    found.add(entry)
    for (const { kind, path } of new Bun.Transpiler().scanImports(code)) {
      const name = path.slice("./".length)
      if (kind === "import-statement" && path.startsWith("./") && !found.has(name)) loadedBy(name, found)
    }
    return found
  }
  const hasSimulator = (name: string): boolean =>
    existsSync(join(built, `${name}.map`)) && readFileSync(join(built, `${name}.map`), "utf8").includes("sim/src/")
  expect(readdirSync(built).filter((name) => name.endsWith(".js") && hasSimulator(name))).not.toEqual([])
  expect([...loadedBy("index.js"), ...loadedBy("testing.js")].filter(hasSimulator)).toEqual([])
})

test("bun --hot: the saved module opens its directory again", async () => {
  const source = `${readFileSync(join(user, "counter.mjs"), "utf8")}globalThis.alive ??= setInterval(() => {}, 1000)\n`
  rmSync(join(user, "counter.db"), { recursive: true, force: true })
  writeFileSync(join(user, "hot.mjs"), source)
  const child = start([process.execPath, "--hot", "--no-clear-screen"], "hot.mjs")
  const reader = child.stdout.getReader()
  const nextLine = async () => new TextDecoder().decode((await reader.read()).value).split("\n")[0]
  expect(await nextLine()).toBe("start 1")
  appendFileSync(join(user, "hot.mjs"), "// saved\n")
  expect(await nextLine()).toBe("start 2")
  child.kill("SIGKILL")
  await child.exited
})

const checkTypes = (folder: string, file: string, { skipLibCheck = false } = {}): void => {
  const compilerOptions = {
    module: "NodeNext",
    target: "ESNext",
    strict: true,
    noEmit: true,
    declaration: true,
    skipLibCheck,
    types: []
  }
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions, files: [file] }))
  const compiler = Bun.resolveSync("typescript/package.json", import.meta.dir)
  run([process.execPath, join(compiler, "../bin/tsc"), "-p", folder], folder)
}

test("the declarations need no package that users do not have", () => checkTypes(user, "typed.ts"), installTimeoutMs)

const bytesOf = (directory: string): number =>
  readdirSync(directory, { recursive: true })
    .map((name) => statSync(join(directory, String(name))))
    .reduce((sum, file) => sum + (file.isFile() ? file.size : 0), 0)

test("the package is small, with all that npm installs", () => {
  expect(bytesOf(built)).toBeGreaterThan(1_000_000)
  const sdkBytes = statSync(join(built, "awsSdk.cjs")).size
  expect(sdkBytes).toBeLessThan(awsSdkBytesMax)
  const manual = ["apps", "deploy", "docs", "examples", "packages", "tests"]
  const pages = ["CHANGELOG.md", "llms.txt", "reefkv.example.toml", "reefkv-scheduler.example.toml"]
  const manualBytes =
    manual.reduce((sum, folder) => sum + bytesOf(join(built, folder)), 0) +
    pages.reduce((sum, page) => sum + statSync(join(built, page)).size, 0)
  expect(manualBytes).toBeLessThan(manualBytesMax)
  expect(bytesOf(built) - sdkBytes - manualBytes).toBeLessThan(packageBytesMax)
  expect(bytesOf(join(user, "node_modules"))).toBeLessThan(installedBytesMax)
})

test("the package has the manual, and all of its links work", () => {
  expect(deadLinks(built, ["llms.txt", ...new Bun.Glob("**/*.md").scanSync(built)])).toEqual([])
  const read = (page: string) => readFileSync(join(built, page), "utf8")
  expect(read("README.md")).toContain("[manual](docs/README.md)")
  for (const index of ["docs/README.md", "llms.txt"]) expect(read(index)).not.toContain("` in the repository)")
})
