/** The setting `server.initial-cluster`: the members of a group of schedulers, and which of them this process is. */

import type { MemberServerOptions } from "@reefkv/server"
import { ConfigProblems } from "@reefkv/server"
import { Effect } from "effect"
import { addressOf, parseAddress } from "./address.ts"

const key = "server.initial-cluster"
const membersMax = 7
const wildcards: ReadonlyArray<string> = ["0.0.0.0", "::"]

const problem = (text: string) => new ConfigProblems({ problems: [`${key}: ${text}`] })

/**
 * Parses one member: `name=host:port`, or `host:port`, which then also serves as the name. As in PD, the address may be
 * a URL.
 */
const parseSeat = Effect.fnUntraced(function* (entry: string) {
  const at = entry.indexOf("=")
  const written = entry.slice(at + 1).replace(/^https?:\/\//, "")
  const { host, port } = yield* parseAddress(key, written.replace(/\/$/, ""))
  if (port === 0 || wildcards.includes(host)) return yield* problem(`other members cannot connect to "${entry}"`)
  const address = addressOf(host, port)
  const name = at < 0 ? address : entry.slice(0, at)
  if (!/^[\w.:[\]-]{1,128}$/.test(name)) {
    return yield* problem(`a name can contain only letters, digits, ".", "_" and "-", got "${name}"`)
  }
  return { name, address }
})

export const parseInitialCluster = Effect.fnUntraced(function* (server: {
  readonly addr: string
  readonly advertiseAddr: string
  readonly name: string
  readonly initialCluster: ReadonlyArray<string>
}): Effect.fn.Return<Pick<MemberServerOptions, "seat" | "initialMembers">, ConfigProblems> {
  const initialMembers = yield* Effect.forEach(server.initialCluster, parseSeat)
  if (initialMembers.length > membersMax) return yield* problem(`a group can have at most ${membersMax} members`)
  for (const field of ["name", "address"] as const) {
    const all = initialMembers.map((one) => one[field])
    const twice = all.find((one, index) => all.indexOf(one) !== index)
    if (twice !== undefined) return yield* problem(`two members have the ${field} ${twice}`)
  }
  const { host } = yield* parseAddress("server.addr", server.addr)
  const own = server.advertiseAddr || server.addr
  const isByName = server.advertiseAddr === "" && wildcards.includes(host)
  const seat = initialMembers.find(({ address, name }) => (isByName ? name === server.name : address === own))
  if (seat !== undefined) return { seat, initialMembers }
  return yield* problem(
    isByName
      ? `no member has this scheduler's name, ${server.name}: set server.name or server.advertise-addr`
      : `no member has this scheduler's address, ${own}: add it, or set server.addr or server.advertise-addr`
  )
})
