/** Reads docs/guide/operate.md, and the pages that it links to, on a machine of its own; guides.system.test.ts starts it there. */
import { afterEach, beforeAll, expect, test } from "bun:test"
import { readdirSync, rmSync } from "node:fs"
import { Reader, repository } from "./Reader.ts"

const installMs = 300_000
/** A bound on hanging. The first test needs about three minutes on a core that it shares with other tests. */
const testTimeoutMs = 480_000

/** Each machine has its own address and disk. Here, all disks are one. */
const onMachine = (n: number) => (command: string) =>
  command
    .replaceAll(/(addr|host) 10\.0\.0\.1\b/g, `$1 10.0.0.${n}`)
    .replaceAll("/var/lib/reefkv", `/var/lib/reefkv-${n}`)

/** What the guide starts on the first machine, it starts on all three. */
const readerOf = (name: string): Reader => {
  const guide = new Reader(name)
  guide.machinesOf = (command) =>
    /(addr|host) 10\.0\.0\.1\b/.test(command) ? [1, 2, 3].map((n) => onMachine(n)(command)) : [command]
  return guide
}

const asAdmin =
  "export REEFKV_CA=/etc/reefkv/ca.pem REEFKV_CERT=/etc/reefkv/admin.pem REEFKV_KEY=/etc/reefkv/admin-key.pem"

const awaitWell = "until reefkv ctl --pd 10.0.0.1:2379,10.0.0.2:2379 status; do sleep 1; done"

/** The guide has the ids 4 and 5 for the stores on the dead machines. */
const withIds = async (guide: Reader, ...dead: ReadonlyArray<number>) => {
  const stores: ReadonlyArray<{ readonly store: { readonly id: number; readonly address: string } }> = JSON.parse(
    await guide.runCommands("reefkv ctl --json stores")
  )
  const idOn = (n: number) => String(stores.find(({ store }) => store.address.startsWith(`10.0.0.${n}:`))?.store.id)
  const ids = new Map(dead.map((n, i) => [String(4 + i), idOn(n)]))
  return (commands: string) => commands.replaceAll(/(?<= )[45]\b/g, (id) => ids.get(id) ?? id)
}

/** Returns the command of the first node. */
const startMachines = async (guide: Reader) => {
  const [, certs = "", node = ""] = guide.blocks("Start three machines").map(({ text }) => text)
  await guide.runCommands(certs)
  await guide.runCommands(node)
  await guide.runCommands(asAdmin)
  await guide.runCommands(awaitWell)
  return node
}

beforeAll(async () => {
  const guide = new Reader("operate.md")
  const build = guide.blocks("Start three machines")[0]?.text ?? ""
  const built = process.env["GUIDE_EXECUTABLE"]
  // scripts/testExecutable.ts has made that file with the same script.
  const command = built ? build.replace(/^bun run executable linux-x64 /, `cp "${built}" `) : build
  await guide.runCommands(command, repository)
}, installMs)

/** The next test has new machines. */
afterEach(() => {
  if (process.env["GUIDE_HOUSE"] === undefined) throw new Error("house.sh must start this test")
  const disks = readdirSync("/var/lib").filter((name) => name.startsWith("reefkv"))
  for (const disk of disks) rmSync(`/var/lib/${disk}`, { recursive: true })
  rmSync("/etc/reefkv", { recursive: true, force: true })
})

test(
  "start three machines, look, watch, back up, restore, replace the first machine",
  async () => {
    await using guide = readerOf("operate.md")
    const node = await startMachines(guide)
    const [{ id }] = JSON.parse(await guide.runCommands("reefkv ctl --pd 10.0.0.1:2379 --json regions"))
    const [status = "", look = ""] = await guide.read("Inspect the cluster")
    await guide.runCommands(`reefkv ctl raft region ${id}`)
    expect(status).toMatch(/^All is well\.\n(.+\n)*\nstores {4}3 of 3 send heartbeats/)
    expect(look).toEndWith("stored\nhello\n")
    guide.turnTo("monitoring.md")
    expect(await guide.read("Health checks")).toEqual(["ready\n"])
    expect(await guide.read("Traces")).toEqual(["", ""])
    // That variable is for the nodes' machines, and the next pages run on the operator's.
    await guide.runCommands("export -n REEFKV_TRACING_ENDPOINT")
    guide.turnTo("space.md")
    expect(await guide.read("Delete old versions at once")).toEqual([expect.stringContaining("the safe point is ")])
    guide.turnTo("backup.md")
    await guide.read("Make a manual backup")

    await using other = new Reader("operate.md")
    await other.runCommands(`${asAdmin}\nreefkv ctl certs /etc/reefkv --hosts 10.0.0.4,10.0.0.9`)
    await other.runCommands(onMachine(9)(node).replace(/--peers \S+/, ""))
    guide.turnTo("restore.md")
    await guide.read("Restore a manual backup")
    guide.turnTo("import-export.md")
    await guide.read("Keys outside collections")
    expect(await other.runCommands("reefkv ctl --pd 10.0.0.9:2379 get greeting")).toBe("hello\n")

    await guide.servers[0]?.kill()
    await guide.runCommands(`echo '{"key":"order","value":"tea"}' > order.jsonl\nreefkv ctl import --txn order.jsonl`)
    expect(await guide.runCommands("reefkv ctl get --txn order")).toBe("tea\n")
    await guide.runCommands(onMachine(4)(node))
    guide.turnTo("recovery.md")
    const [removed] = await guide.read("Replace a dead machine")
    expect(removed).toContain(" is removed")
    await guide.runCommands(awaitWell)
  },
  testTimeoutMs
)

test(
  "go on without a quorum",
  async () => {
    await using guide = readerOf("operate.md")
    await startMachines(guide)
    await guide.runCommands("export REEFKV_PD=10.0.0.1:2379\nreefkv ctl put greeting hello")
    const ids = await withIds(guide, 2, 3)
    await Promise.all(guide.servers.slice(1).map((server) => server.kill()))
    guide.turnTo("recovery.md")
    const keepAlone = guide.blocks("Recover from the loss of most schedulers")[0]?.text ?? ""
    await guide.runCommands(`until ${keepAlone.trim()}; do sleep 0.5; done`)
    await guide.runCommands("until reefkv ctl stores | grep -c Disconnected | grep -q 2; do sleep 2; done")
    await guide.read("Go on without a quorum", ids)
    expect(await guide.runCommands("reefkv ctl get greeting")).toBe("hello\n")
  },
  testTimeoutMs
)

test(
  "secure it",
  async () => {
    await using guide = readerOf("security.md")
    const printed = await guide.read("Certificates")
    expect(printed.at(-1)).toBe("stored\nhello\n")
    expect((await guide.read("Renew certificates and add machines")).at(-1)).toMatch(/server-key.pem +changed/)
    expect(await guide.runCommands("reefkv ctl --pd 10.0.0.1:2379 get greeting")).toBe("hello\n")
  },
  testTimeoutMs
)

test(
  "separate processes",
  async () => {
    await using guide = readerOf("security.md")
    const [certs = "", start = ""] = guide.blocks("Certificates").map(({ text }) => text)
    await guide.runCommands(`${certs}${start.replace(/^reefkv node .*$/m, asAdmin)}`)
    guide.turnTo("operate.md")
    await guide.read("Separate processes")
    expect(await guide.runCommands(awaitWell)).toContain("3 of 3 send heartbeats")
  },
  testTimeoutMs
)
