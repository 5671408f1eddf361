/** The start of a node under an orchestrator: its addresses, its probes, and what it says while it waits. */
import { expect, test } from "bun:test"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { awaitCondition, freeAddresses, makeWorkplace } from "@reefkv/node/testing"
import { open } from "../../../packages/reefkv/src/index.ts"
import { huntTest } from "../../../scripts/sample.ts"

const timeoutMs = 180_000
const probe = async (address: string, path: string, method = "GET") => {
  const response = await fetch(`http://${address}${path}`, { method })
  return `${response.status} ${(await response.text()).trim()}`
}

huntTest(
  "an address to listen on that the machine lacks is refused, and nothing is written",
  async () => {
    await using workplace = makeWorkplace()
    const directory = join(workplace.directory, "a")
    const [host] = freeAddresses(1)
    for (const wrong of [{ listen: "192.0.2.1" }, { probeAddr: "192.0.2.1:2381" }]) {
      const error = await open(directory, { cluster: { host, peers: host, insecure: true, ...wrong } }).catch((e) => e)
      expect(error.message).toContain("192.0.2.1 is not an address of this machine")
    }
    expect(existsSync(directory)).toBe(false)
  },
  timeoutMs
)

test(
  "a node that restarts alone names the peers that it lacks, and is live but not ready until one is back",
  async () => {
    await using workplace = makeWorkplace()
    const [probeAddr, ...addresses] = freeAddresses(4)
    const peers = addresses.map((address) => address.replace("127.0.0.1", "localhost"))
    let waitsFor = ""
    const onEvent = (event) => {
      if (event.type === "node-waits") waitsFor = event.message
    }
    const start = (i: number) =>
      open(join(workplace.directory, `${i}`), {
        cluster: { host: peers[i], peers, listen: "127.0.0.1", probeAddr: i === 0 ? probeAddr : undefined },
        onEvent
      })
    const first = await Promise.all([0, 1, 2].map(start))
    const { stores } = await (await fetch(`http://${addresses[0]}/pd/api/v1/stores`)).json()
    const advertised = expect.stringMatching(/^localhost:[1-9]/)
    expect(stores).toMatchObject(Array(3).fill({ store: { address: advertised, status_address: advertised } }))
    await first[0].add(["visits"], 1n)
    await Promise.all(first.map((db) => db.close()))

    const alone = start(0)
    const namesBoth = () => (waitsFor.includes(peers[1]) && waitsFor.includes(peers[2])) || undefined
    waitsFor = ""
    await awaitCondition("the event names the peers", namesBoth)
    expect(await probe(probeAddr, "/live")).toBe("200 live")
    expect(await probe(probeAddr, "/ready")).toBe("503 not ready")
    expect(await probe(probeAddr, "/status")).toStartWith("404")
    expect(await probe(probeAddr, "/ready", "POST")).toStartWith("405")

    await using second = await start(1)
    await using _ = await alone
    await awaitCondition("it is ready", async () => (await probe(probeAddr, "/ready")) === "200 ready" || undefined)
    expect(await second.total(["visits"])).toBe(1n)
  },
  timeoutMs
)
