/** The gate before a term's handlers, with a member whose lease and read index the test controls. */
import { expect, test } from "bun:test"
import type { Binding, Call } from "@reefkv/rpc"
import type { Term } from "@reefkv/scheduler"
import { services } from "@reefkv/wire"
import { Effect } from "effect"
import type { MemberPort, Served } from "../../src/group/Dispatch.ts"
import type { Peers } from "../../src/group/Peers.ts"
import { termBindings } from "../../src/group/termBindings.ts"

const { AllocID, Tso } = services.PD.methods

const setUp = (port = {}) => {
  const seen: Array<string> = []
  const checks: Array<(isLeader: boolean) => void> = []
  const listeners = new Set<() => void>()
  const lease = { isValid: true }
  const cancelled = () => void seen.push("cancelled")
  const handlers: ReadonlyArray<Binding> = [
    {
      kind: "bidi",
      path: Tso.path,
      start: () => ({ message: ([n]) => seen.push(`request ${n}`), halfClosed: () => seen.push("end"), cancelled })
    },
    {
      kind: "unary",
      path: AllocID.path,
      start: () => {
        seen.push("unary")
        return { cancelled }
      }
    }
  ]
  const term = {
    served: { bindings: new Map(handlers.map((one) => [one.path, one])) },
    onEnd: (listener: () => void) => {
      listeners.add(listener)
      return () => listeners.delete(listener)
    }
  } as unknown as Term<Served>
  const member = {
    now: () => (lease.isValid ? term : undefined),
    confirmed: Effect.callback((resume) => {
      checks.push((isLeader) => resume(Effect.succeed(isLeader ? term : undefined)))
    })
  }
  const bindings = termBindings({ member, run: Effect.runFork, ...port } as unknown as MemberPort, {} as Peers)
  const fail = (code: number, message: string) => void seen.push(`${code} ${message}`)
  const call = { metadata: () => undefined } as unknown as Call
  const flow = { pause: () => seen.push("pause"), resume: () => seen.push("resume") }
  const of = <Kind>(path: string) => bindings.find((one) => one.path === path) as Extract<Binding, { kind: Kind }>
  return {
    seen,
    lease,
    listeners,
    answerCheck: (isLeader: boolean) => checks.shift()!(isLeader),
    stream: () => of<"bidi">(Tso.path).start({ write: () => true, end: () => {}, fail }, flow, call),
    unary: () => of<"unary">(AllocID.path).start(new Uint8Array(), { send: () => {}, fail }, call)
  }
}

test("without the lease, each request of an open stream waits for a read index that began after it", () => {
  const { answerCheck, lease, seen, stream } = setUp()
  const inbound = stream()
  inbound.message(Uint8Array.of(1))
  lease.isValid = false
  inbound.message(Uint8Array.of(2))
  inbound.message(Uint8Array.of(3))
  inbound.halfClosed()
  expect(seen.splice(0)).toEqual(["request 1", "pause"])
  answerCheck(true)
  expect(seen.splice(0)).toEqual(["request 2"])
  answerCheck(true)
  expect(seen).toEqual(["request 3", "end", "resume"])
})

test("with leases off, the requests of a stream share a read index, and only a long queue pauses the stream", () => {
  const { answerCheck, lease, seen, stream } = setUp({ isLeaseOff: true })
  const inbound = stream()
  lease.isValid = false
  for (const n of [1, 2, 3]) inbound.message(Uint8Array.of(n))
  expect(seen).toEqual([])
  answerCheck(true)
  expect(seen.splice(0)).toEqual(["request 1"])
  inbound.message(new Uint8Array(256 * 1024).fill(4))
  expect(seen.splice(0)).toEqual(["pause"])
  answerCheck(true)
  expect(seen.splice(0)).toEqual(["request 2", "request 3"])
  answerCheck(true)
  expect(seen).toEqual(["request 4", "resume"])
})

test("a deposed leader serves no request of an open stream, and no new call", () => {
  const { answerCheck, lease, listeners, seen, stream, unary } = setUp()
  const inbound = stream()
  lease.isValid = false
  inbound.message(Uint8Array.of(1))
  answerCheck(false)
  unary()
  answerCheck(false)
  expect(seen).toEqual(["pause", "14 etcdserver: leader changed", "cancelled", "14 not leader"])
  expect(listeners.size).toBe(0)
})

test("an idle stream ends with its term", () => {
  const { listeners, seen, stream } = setUp()
  stream()
  for (const listener of [...listeners]) listener()
  expect(seen).toEqual(["14 etcdserver: leader changed", "cancelled"])
})

test("a client that leaves does not interrupt a unary handler", () => {
  const { seen, unary } = setUp()
  unary()?.cancelled?.()
  expect(seen).toEqual(["unary"])
})
