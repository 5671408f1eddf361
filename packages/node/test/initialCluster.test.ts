/** What a member of a group of schedulers takes from its settings: its seat, and which clients are its peers. */
import { expect, test } from "bun:test"
import type { Tls } from "@reefkv/rpc"
import { loadIssuer } from "@reefkv/rpc"
import { Effect } from "effect"
import { ownNameOnly } from "../src/security/rights.ts"
import { parseInitialCluster } from "../src/settings/initialCluster.ts"

const parse = (list: string, server: object = {}) =>
  parseInitialCluster({
    addr: "h1:2379",
    advertiseAddr: "",
    name: "b",
    initialCluster: list.split(","),
    ...server
  }).pipe(
    Effect.match({
      onSuccess: ({ seat }) => `${seat.name} at ${seat.address}`,
      onFailure: ({ problems }) => problems.join()
    }),
    Effect.runSync
  )

test("a member finds itself by its address, and by its name if it listens on all addresses", () => {
  const list = "a=http://h1:2379/,b=h2:2379,[::1]:2379"
  expect(parse(list)).toBe("a at h1:2379")
  expect(parse(list, { addr: "0.0.0.0:2379" })).toBe("b at h2:2379")
  expect(parse(list, { addr: "0.0.0.0:2379", advertiseAddr: "[::1]:2379" })).toBe("[::1]:2379 at [::1]:2379")
})

test.each([
  ["a=h2:2379", "no member has this scheduler's address, h1:2379"],
  ["a=h1:2379,a=h2:2379", "two members have the name a"],
  ["a=h1:2379,b=h1:2379", "two members have the address h1:2379"],
  ["a=h1", 'expected host:port, got "h1"'],
  ["a=0.0.0.0:2379", "other members cannot connect"],
  ["=h1:2379", "a name can contain only letters"]
])("%s is refused", (list, text) => expect(parse(list)).toContain(text))

test("without a file of rights, only a certificate with the process's own name is a server", async () => {
  const { issue, makeAuthority } = await loadIssuer()
  const { cert } = await issue(await makeAuthority("ours", 1), { name: "server", hosts: ["h1"], days: 1 })
  const peers = Effect.runSync(ownNameOnly({ current: () => ({ cert }) } as Tls))
  const of = (certificateName?: string) => peers.of({ certificateName, metadata: () => undefined })
  expect(of("server")).toMatchObject({ level: "server" })
  expect(of("shop")).toContain("is not accepted")
  expect(of()).toContain("is not accepted")
})
