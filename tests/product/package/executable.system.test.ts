/**
 * The executable, and the clusters that `deploy/` describes. The compose file and the units run here as written, but as
 * plain processes: each machine of theirs is a loopback address of its own.
 */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { type RealProcess, spawnProcess } from "@reefkv/node/testing"
import { clusterRuntime } from "../../../scripts/runTests.ts"
import { ciOrHunt } from "../../../scripts/sample.ts"
import { backUpWithRoles } from "../backup/withRole.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-executable-"))
const executable = process.env["TEST_EXECUTABLE"] ?? join(root, "reefkv")
const deploy = join(import.meta.dir, "../../../deploy")
const buildTimeoutMs = 120_000

beforeAll(() => {
  if (process.env["TEST_EXECUTABLE"] !== undefined) return
  const program = join(import.meta.dir, "../../../scripts/executable.ts")
  const target = `${process.platform}-${process.arch}`
  const { exitCode, stderr } = Bun.spawnSync([process.execPath, program, target, executable])
  if (exitCode !== 0) throw new Error(`the executable cannot be built:\n${stderr}`)
}, buildTimeoutMs)
afterAll(() => rmSync(root, { recursive: true }))

const start = (name: string, args: ReadonlyArray<string>, env: Record<string, string> = {}): RealProcess =>
  spawnProcess({ name, main: executable, args, env })

const ctl = async (pd: string, ...args: ReadonlyArray<string>): Promise<string> => {
  const { code, lines } = await start("ctl", ["ctl", "--pd", pd, ...args]).awaitEnd()
  expect({ code, lines }).toEqual({ code: 0, lines })
  return lines.join("\n")
}

/** Any address of 127.0.0.0/8 is this machine, on Linux. */
const isLinux = process.platform === "linux"
const randomByte = () => 1 + Math.floor(Math.random() * 250)

/** The tests of `deploy/` check flags and addresses, so CI runs their servers with the settings that save CPU time. */
const serverRuntime = ciOrHunt(clusterRuntime, {})

/** Starts `commands`, with addresses and folders replaced for this machine, and waits until all of them listen. */
const startAll = async (
  commands: ReadonlyArray<string>,
  replace: (command: string, i: number) => string,
  env: Record<string, string> = {}
) => {
  const processes = commands.map((command, i) => {
    const args = replace(command, i).trim().split(/\s+/)
    return start(args[0] ?? "", args, { ...serverRuntime, ...env })
  })
  await Promise.all(processes.map((one) => one.waitForLine(/ listening on | is ready/)))
  return {
    [Symbol.asyncDispose]: async () => {
      await Promise.all(processes.map((one) => one.kill()))
    }
  }
}

// The test of the container kills a cluster on SQLite.
for (const engine of ciOrHunt(["rocksdb"], ["sqlite", "rocksdb"])) {
  test(`a cluster on ${engine} in one file: it writes, and reads after a kill`, async () => {
    const data = join(root, engine)
    const run = async (use: (pd: string) => Promise<void>) => {
      const scheduler = start("scheduler", ["scheduler", "--server.addr=127.0.0.1:0", `--storage.data-dir=${data}/s`])
      const pd = (await scheduler.waitForLine(/ listening on (\S+)/))[1] ?? ""
      const addresses = ["--server.addr=127.0.0.1:0", "--server.status-addr=127.0.0.1:0", `--pd.endpoints=${pd}`]
      const storage = [`--storage.engine=${engine}`, `--storage.data-dir=${data}/1`]
      const store = start("store", ["store", ...addresses, ...storage])
      await store.waitForLine(/ listening on /)
      await use(pd)
      await Promise.all([store.kill(), scheduler.kill()])
    }
    await run(async (pd) => {
      await ctl(pd, "put", "greeting", "hello")
    })
    await run(async (pd) => {
      expect(await ctl(pd, "get", "greeting")).toBe("hello")
    })
  }, 120_000)
}

test("the executable does not run or read Bun's files in the working directory", async () => {
  const cwd = mkdtempSync(join(root, "cwd-"))
  writeFileSync(join(cwd, "bunfig.toml"), 'preload = ["./planted.js"]')
  writeFileSync(join(cwd, "planted.js"), 'console.log("planted")')
  writeFileSync(join(cwd, ".env"), "REEFKV_STORAGE_ENGINE=planted")
  const args = ["scheduler", "--server.addr=127.0.0.1:0"]
  const scheduler = spawnProcess({ name: "scheduler", main: executable, args, cwd })
  await scheduler.waitForLine(/ listening on /)
  expect((await scheduler.kill()).lines).not.toContain("planted")
}, 120_000)

test.if(isLinux)(
  "SQLite's thread finds its program in the executable",
  async () => {
    const cluster = start("start", ["start", "--port=0", `--data=${join(root, "thread")}`])
    try {
      const pd = (await cluster.waitForLine(/connect\("(\S+)"/))[1] ?? ""
      const file = join(root, "value")
      writeFileSync(file, new Uint8Array(5_000_000))
      // More than a table in memory. Without its program the store would write the table on its main thread, and say nothing.
      for (const key of "abcd") await ctl(pd, "put", key, "--file", file)
      const tasks = `/proc/${cluster.pid}/task`
      expect(readdirSync(tasks).map((id) => readFileSync(`${tasks}/${id}/comm`, "utf8").trim())).toContain("Worker")
    } finally {
      await cluster.kill()
    }
  },
  120_000
)

test("start --engine chooses the engine, and refuses a directory for the one in memory", async () => {
  const data = join(dirname(executable), "chosen")
  const run = (engine: string) =>
    start("start", [
      "start",
      "--stores",
      "1",
      "--engine",
      engine,
      "--data",
      data,
      "--",
      "cat",
      join(data, "store-1/engine")
    ]).awaitEnd()
  expect(await run("rocksdb")).toMatchObject({ code: 0, lines: ["rocksdb"] })
  expect(await run("memory")).toMatchObject({ code: 1, stderr: expect.stringContaining("leave out --data") })
}, 120_000)

test("it finds the credentials of a role", () => backUpWithRoles([executable], root), 60_000)

test("without a temporary folder a cluster starts in memory or with --data, and otherwise names the cause", async () => {
  const env = { TMPDIR: join(root, "absent") }
  const run = (...flags: ReadonlyArray<string>) =>
    spawnProcess({
      name: "start",
      main: executable,
      args: ["start", "--stores=1", ...flags, "--", "true"],
      env
    }).awaitEnd()
  const [withoutData, ...started] = await Promise.all([
    run("--engine=sqlite"),
    run(),
    run(`--data=${join(root, "no-tmp-1")}`),
    run("--engine=rocksdb", `--data=${join(root, "no-tmp-2")}`)
  ])
  expect(started.map(({ code }) => code)).toEqual([0, 0, 0])
  expect(withoutData).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^error: .*temporary folder .*absent.* set TMPDIR.*$/)
  })
}, 120_000)

test("a cluster for one command: the command has its address, and decides the exit code", async () => {
  const run = (...command: ReadonlyArray<string>) =>
    start("start", ["start", "--stores", "1", "--", ...command]).awaitEnd()
  const used = await run("sh", "-c", '"$0" ctl put greeting hello && "$0" ctl get greeting; exit 7', executable)
  expect(used).toMatchObject({ code: 7, lines: ["stored", "hello"] })
  expect(await run("no-such-program")).toMatchObject({
    code: 1,
    stderr: "error: no-such-program: there is no such program"
  })
}, 120_000)

const commandOfUnit = (kind: string): string => {
  const unit = readFileSync(join(deploy, `reefkv-${kind}.service`), "utf8").replaceAll("\\\n", " ")
  return /^ExecStart=\/usr\/local\/bin\/reefkv (.*)$/m.exec(unit)?.[1] ?? ""
}

/** Makes the certificates as the unit's comment says. Returns the unit's variables, and the flags that `ctl` needs. */
const secureUnit = async (kind: string, network: string) => {
  const folder = join(root, `certificates-${kind}`)
  const unit = readFileSync(join(deploy, `reefkv-${kind}.service`), "utf8")
    .replaceAll("/etc/reefkv", folder)
    .replaceAll("10.0.0", network)
  const [, command = ""] = /^# +reefkv (ctl certs .*)$/m.exec(unit) ?? []
  expect(await start("certs", command.split(" ")).awaitEnd()).toMatchObject({ code: 0 })
  const env = Object.fromEntries(
    Array.from(unit.matchAll(/^Environment=(\w+)=(.*)$/gm), ([, name, value]) => [name, value])
  )
  return { env, asAdmin: [`--ca=${folder}/ca.pem`, `--cert=${folder}/admin.pem`, `--key=${folder}/admin-key.pem`] }
}

test.skipIf(!isLinux).each([
  ["compose.yaml", 3],
  ["compose-separate.yaml", 4]
])(
  "%s describes a cluster that serves",
  async (file, processes) => {
    const { services } = Bun.YAML.parse(readFileSync(join(deploy, file), "utf8")) as {
      services: Record<string, { hostname?: string; command?: string }>
    }
    const hosts = Object.values(services).flatMap(({ command, hostname }) =>
      command === undefined || hostname === undefined ? [] : [{ command, hostname }]
    )
    const network = `127.${randomByte()}.${randomByte()}`
    const addressOf = (i: number) => `${network}.${i + 1}`
    await using _ = await startAll(
      hosts.map(({ command }) => command),
      (command, i) =>
        hosts
          .reduce(
            (text, { hostname }, n) =>
              text.replaceAll(new RegExp(`(?<=[ ,])${hostname}(?=[:, ]|$)`, "g"), addressOf(n)),
            command
          )
          .replaceAll("0.0.0.0", addressOf(i))
          .replaceAll("/var/lib/reefkv", join(root, `${file}-${i}`))
    )
    expect(hosts).toHaveLength(processes)
    const pd = `${addressOf(0)}:2379`
    await ctl(pd, "put", "greeting", "hello")
    expect(await ctl(pd, "get", "greeting")).toBe("hello")
  },
  120_000
)

test.skipIf(!isLinux)(
  "the unit of a node, on three machines, is a cluster",
  async () => {
    const network = `127.${randomByte()}.${randomByte()}`
    const command = commandOfUnit("node")
    const { asAdmin, env } = await secureUnit("node", network)
    await using _ = await startAll(
      [command, command, command],
      (text, i) =>
        text
          .replace("--host 10.0.0.1", `--host 10.0.0.${i + 1}`)
          .replaceAll("10.0.0", network)
          .replace(/\$\{STATE_DIRECTORY\}/, join(root, `node-unit-${i}`)),
      env
    )
    await ctl(`${network}.3:2379`, ...asAdmin, "put", "greeting", "hello")
  },
  120_000
)

test.skipIf(!isLinux)(
  "the units of systemd start a scheduler and a store",
  async () => {
    const network = `127.${randomByte()}.${randomByte()}`
    const address = `${network}.1`
    const { asAdmin, env } = await secureUnit("store", network)
    const commands = ["scheduler", "store"].map(commandOfUnit)
    await using _ = await startAll(
      commands,
      (command, i) =>
        // biome-ignore lint/suspicious/noTemplateCurlyInString: systemd replaces it.
        command.replaceAll("10.0.0.1", address).replaceAll("${STATE_DIRECTORY}", join(root, `unit-${i}`)),
      env
    )
    await ctl(`${address}:2379`, ...asAdmin, "put", "greeting", "hello")
  },
  120_000
)

test.skipIf(!isLinux)(
  "a container without arguments is a cluster for clients outside of it, and keeps its data in the volume",
  async () => {
    const address = `127.${randomByte()}.${randomByte()}.1`
    const [, command = "[]"] = /^CMD (.*)$/m.exec(readFileSync(join(deploy, "Dockerfile"), "utf8")) ?? []
    const args: ReadonlyArray<string> = JSON.parse(command)
    const startContainer = () =>
      startAll([args.join(" ")], (text) =>
        text.replace("127.0.0.1", address).replace("0.0.0.0", address).replace("/var/lib/reefkv", join(root, "volume"))
      )
    {
      await using _ = await startContainer()
      await ctl(`${address}:2379`, "put", "greeting", "hello")
    }
    await using _ = await startContainer()
    expect(await ctl(`${address}:2379`, "get", "greeting")).toBe("hello")
    expect(await ctl(`${address}:2379`, "stores")).toContain(`${address}:20160`)
  },
  120_000
)
