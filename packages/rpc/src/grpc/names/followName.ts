/**
 * Detects that a host name no longer resolves to the IP address of an open connection. The connection itself does not
 * show this: a machine that is gone never closes it, and its address may belong to another node by now. A name that
 * does not resolve at all does not count as moved.
 */
import type { ClientRequest } from "node:http"
import { isIP, type Socket } from "node:net"
import { lookUp } from "./lookUp.ts"

const roundMs = 1_000
/**
 * A new connection is checked in each of its first rounds, up to this number, because its address may have come from an
 * outdated DNS cache.
 */
const youngRounds = 60
/** An older connection that is receiving data is checked only once in this many rounds. */
const busyRounds = 10
/**
 * A move counts only if this many lookups in a row show it, because name servers with separate caches disagree for a
 * while.
 */
const answersNeeded = 8
const confirmMs = 25

interface Follower {
  readonly socket: Socket
  readonly addresses: () => ReadonlyArray<string>
  readonly onMoved: () => void
  rounds: number
  bytesRead: number
}

const followers = new Map<string, Set<Follower>>()

/**
 * Calls `onMoved` in each round in which `host` resolves to none of the `addresses`. Stops when the socket closes, or
 * when the returned function is called.
 */
export const followName = (
  host: string,
  socket: Socket,
  addresses: () => ReadonlyArray<string>,
  onMoved: () => void
): (() => void) => {
  if (isIP(host) !== 0 || host === "localhost") return () => {}
  const follower = { socket, addresses, onMoved, rounds: 0, bytesRead: 0 }
  const known = followers.get(host)
  const all = (known ?? new Set()).add(follower)
  followers.set(host, all)
  if (known === undefined) void follow(host, all)
  const stop = (): void => void all.delete(follower)
  socket.once("close", stop)
  return () => {
    socket.off("close", stop)
    stop()
  }
}

/** Fails an HTTP request if its host name moves to another address, even while the request is still connecting. */
export const followRequest = (request: ClientRequest): ClientRequest =>
  request.once("socket", (socket) => {
    const { host } = request
    const tried: Array<string> = []
    if (socket.connecting) socket.on("lookup", (error, address) => error || tried.push(address))
    const addresses = () => (socket.connecting || socket.remoteAddress === undefined ? tried : [socket.remoteAddress])
    request.once(
      "close",
      followName(host, socket, addresses, () => request.destroy(new Error(`${host} has another address now`)))
    )
  })

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms).unref())

const follow = async (host: string, all: Set<Follower>): Promise<void> => {
  do {
    await sleep(roundMs)
    let left = [...all].filter(needsLookup)
    for (let answers = 0; answers < answersNeeded && left.length > 0; answers++) {
      const found = await lookUp(host)
      left = found instanceof Error ? [] : left.filter((one) => hasLeft(one.addresses(), found))
      if (left.length > 0) await sleep(confirmMs)
      left = left.filter((one) => all.has(one))
    }
    for (const { onMoved } of left) onMoved()
  } while (all.size > 0)
  followers.delete(host)
}

const hasLeft = (used: ReadonlyArray<string>, found: ReadonlyArray<string>): boolean =>
  used.length > 0 && !used.some((address) => found.includes(address))

const needsLookup = (follower: Follower): boolean => {
  const isQuiet = follower.bytesRead === follower.socket.bytesRead
  follower.bytesRead = follower.socket.bytesRead
  return ++follower.rounds <= youngRounds || isQuiet || follower.rounds % busyRounds === 0
}
