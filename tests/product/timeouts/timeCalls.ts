/** Makes all calls on a simulated cluster, each through its own client, and measures them in virtual time. */
import { connect } from "../../../packages/reefkv/src/index.ts"
import { planOf } from "../../../packages/reefkv/src/simulation/Plan.ts"
import { runSeed } from "../../../packages/reefkv/src/simulation/runSeed.ts"
import { calls, prepare } from "./calls.ts"

// Fixed seed: the test silences each store in turn, so it does not matter which one leads.
const seed = 1
const hangMs = 60_000

interface Setting {
  /** "scheduler", the number of a store, or "all". */
  readonly silent: string | number | undefined
  /** True if each client has made its call before, so that it has its connections, regions and shapes. */
  readonly isWarm: boolean
  readonly timeoutMs: number
}

export const timeCalls = async ({ isWarm, silent, timeoutMs }: Setting) => {
  const ends: Array<{ name: string; ms: number; reason: string | undefined }> = []
  let hosts = []
  const main = async (admin) => {
    const clients = []
    for (const [name, call] of Object.entries(calls)) {
      const id = `${clients.length}-`
      clients.push({ name, id, call, db: await connect("127.0.0.1:2379", { timeoutMs, onEvent: () => {} }) })
    }
    await Promise.all(clients.map(({ id }) => prepare(admin, id)))
    if (isWarm) await Promise.all(clients.map(({ call, db, id, name }) => name.includes(".close") || call(db, id)))
    for (const host of hosts) host.pause()
    const startMs = performance.now()
    const { promise: hang, resolve } = Promise.withResolvers()
    const timer = setTimeout(resolve, hangMs, "no end")
    const timed = clients.map(async ({ call, db, id, name }) => {
      const ended = (async () => void (await call(db, id)))().catch((error) => error.reason ?? String(error))
      const reason = await Promise.race([ended, hang])
      ends.push({ name, reason, ms: Math.round(performance.now() - startMs) })
    })
    await Promise.all(timed)
    clearTimeout(timer)
    for (const host of hosts) host.resume()
  }
  const onCluster = ({ scheduler, stores }) => {
    const servers = [["scheduler", scheduler], ...stores.entries()]
    hosts = servers.filter(([name]) => silent === "all" || silent === name).map(([, { host }]) => host)
  }
  const { failure } = await runSeed({ ...planOf({ processes: { main }, faults: false }), onCluster }, seed)
  if (failure !== undefined) throw new Error(failure.message, { cause: failure.cause })
  return ends
}
