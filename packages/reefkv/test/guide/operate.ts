/** Reads docs/guide/operate.md on a machine of its own; guides.test.ts starts it there. */
import { afterEach, beforeAll, expect, test } from "bun:test"
import { readdirSync, rmSync } from "node:fs"
import { Reader, repository } from "./Reader.ts"

const installMs = 120_000
const testTimeoutMs = 180_000

/** Each machine has its own address and disk. Here, all disks are one. */
const onMachine = (n: number) => (command: string) =>
  command
    .replaceAll(/(addr) 10\.0\.0\.1:(20\d+)/g, `$1 10.0.0.${n}:$2`)
    .replaceAll("/var/lib/reefkv/", `/var/lib/reefkv-${n}/`)

/** The guide has the ids 4 and 5 for stores on the second and the third machine. */
const withIds = async (guide: Reader) => {
  const stores: ReadonlyArray<{ readonly store: { readonly id: number; readonly address: string } }> = JSON.parse(
    await guide.runCommands("reefkv ctl --json stores")
  )
  const idOn = (n: number) => String(stores.find(({ store }) => store.address.startsWith(`10.0.0.${n}:`))?.store.id)
  const ids = new Map([
    ["4", idOn(2)],
    ["5", idOn(3)]
  ])
  return (commands: string) => commands.replaceAll(/(?<= )[45]\b/g, (id) => ids.get(id) ?? id)
}

/** Starts a scheduler and three stores. */
const startMachines = async (guide: Reader) => {
  const [, scheduler = "", store = ""] = guide.blocks("Start three machines").map(({ text }) => text)
  await guide.runCommands(scheduler)
  for (const n of [1, 2, 3]) await guide.runCommands(onMachine(n)(store))
  const awaitWell = "until reefkv ctl --pd 10.0.0.1:2379 status; do sleep 0.2; done"
  await guide.runCommands(awaitWell)
  return { store, awaitWell }
}

beforeAll(async () => {
  const guide = new Reader("operate.md")
  await guide.runCommands(guide.blocks("Start three machines")[0]?.text ?? "", repository)
}, installMs)

/** The next test has new machines. */
afterEach(() => {
  if (process.env["GUIDE_HOUSE"] === undefined) throw new Error("house.sh must start this test")
  const disks = readdirSync("/var/lib").filter((name) => name.startsWith("reefkv"))
  for (const disk of disks) rmSync(`/var/lib/${disk}`, { recursive: true })
})

test(
  "start three machines, look, watch, back up, restore, replace a dead machine",
  async () => {
    await using guide = new Reader("operate.md")
    const { awaitWell, store } = await startMachines(guide)
    const [status = "", look = ""] = await guide.read("Look at it")
    expect(status).toMatch(/^All is well\.\n(.+\n)*\nstores {4}3 of 3 send heartbeats/)
    expect(look).toEndWith("stored\nhello\n")
    expect(await guide.read("Watch it")).toEqual(["ready\n", "", ""])
    expect(await guide.read("Delete old versions")).toEqual([expect.stringContaining("the safe point is ")])
    await guide.read("Back it up")

    await using other = new Reader("operate.md")
    await other.runCommands(
      "reefkv scheduler --server.addr 10.0.0.9:2379 --storage.data-dir /var/lib/reefkv-9/scheduler"
    )
    await other.runCommands(onMachine(9)(store).replace("endpoints 10.0.0.1", "endpoints 10.0.0.9"))
    await guide.read("Restore it")
    expect(await other.runCommands("reefkv ctl --pd 10.0.0.9:2379 get greeting")).toBe("hello\n")

    await guide.servers[2]?.kill()
    await guide.runCommands(onMachine(4)(store))
    const [removed] = await guide.read("Replace a dead machine", await withIds(guide))
    expect(removed).toContain(" is removed")
    await guide.runCommands(awaitWell)
  },
  testTimeoutMs
)

test(
  "go on without a quorum",
  async () => {
    await using guide = new Reader("operate.md")
    await startMachines(guide)
    await guide.runCommands("export REEFKV_PD=10.0.0.1:2379\nreefkv ctl put greeting hello")
    await Promise.all(guide.servers.slice(2).map((server) => server.kill()))
    await guide.runCommands("until reefkv ctl stores | grep -c Disconnected | grep -q 2; do sleep 0.2; done")
    await guide.read("Go on without a quorum", await withIds(guide))
    expect(await guide.runCommands("reefkv ctl get greeting")).toBe("hello\n")
  },
  testTimeoutMs
)

test(
  "secure it",
  async () => {
    await using guide = new Reader("operate.md")
    const printed = await guide.read("Secure it")
    expect(printed.at(-1)).toBe("stored\nhello\n")
  },
  testTimeoutMs
)
