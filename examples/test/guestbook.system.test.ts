import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { freeAddresses } from "@reefkv/node/testing"
import { startServer } from "./program.ts"

test("guestbook: one server is killed and comes back, then another one is killed, and no entry is lost", async () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-guestbook-"))
  const hosts = freeAddresses(3)
  const start = (i: number) =>
    startServer("guestbook.ts", [join(directory, `${i}`)], { NODE_HOST: hosts[i], PEERS: hosts.join() })
  const servers = await Promise.all([0, 1, 2].map(start))
  try {
    const signed = []
    const sign = async (i: number) => {
      const entry = { guest: `guest${signed.length}`, number: signed.length + 1, text: `at server ${i}` }
      const response = await fetch(`${servers[i].url}/${entry.guest}`, { method: "PUT", body: entry.text })
      expect(await response.json()).toEqual({ number: entry.number, text: entry.text })
      signed.push(entry)
    }
    const read = async (i: number) => (await fetch(servers[i].url)).json()
    const { schedulers } = await (await fetch(`http://${hosts[0]}/status`)).json()
    const leader = hosts.indexOf(schedulers.find(({ role }) => role === "leader").address)
    for (const dead of [leader, (leader + 1) % 3]) {
      await sign(dead)
      await servers[dead].stop("SIGKILL")
      await sign((dead + 1) % 3)
      expect(await read((dead + 2) % 3)).toEqual(signed)
      if (dead === leader) servers[dead] = await start(dead)
    }
    expect(await servers[leader].stop()).toBe(0)
  } finally {
    await Promise.all(servers.map(({ stop }) => stop("SIGKILL")))
    rmSync(directory, { recursive: true })
  }
}, 180_000)
