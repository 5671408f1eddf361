/** Runs the raw client of packages/client in scenarios. */
import type { KvError, RawClientService } from "@reefkv/client"
import { Host, makeSimClient } from "@reefkv/sim"
import { type Effect, Exit } from "effect"
import { start, wiresOf } from "../backup/Writers.ts"
import type { Steps } from "./steps.ts"

export type Use<A> = (raw: RawClientService) => Effect.Effect<A, KvError>

/** Starts a client on its own machine. The result begins a call, and returns a function that waits for the call's end. */
export const clientOn = (s: Steps, name: string) => {
  const host = new Host(s.world, name)
  const making = makeSimClient(wiresOf(s.run, host), { timeoutMs: 10_000, attemptTimeoutMs: 300 })
  const raw = s.run.wait<RawClientService>(`${name} starts`, (done) => start(host, making, (made) => done(made.raw)))
  return <A>(use: Use<A>): (() => A) => {
    let end: Exit.Exit<A, KvError> | undefined
    s.world.after(0, host, () =>
      host.fork(use(raw)).addObserver((exit) => {
        end = exit
      })
    )
    return () => {
      s.until(`the call of ${name} ends`, () => end !== undefined, 20_000)
      if (end === undefined || Exit.isFailure(end)) throw s.world.fail(`the call of ${name} failed: ${end}`)
      return end.value
    }
  }
}
