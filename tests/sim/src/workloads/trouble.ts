/** Runs clients, admin requests, faults and timestamp requests concurrently. The run's options set their intervals. */
import type { Run } from "../Run.ts"
import { Admin, type Permits, type SplitKey } from "./admin.ts"
import { type Acting, beginLoad } from "./load.ts"

/** Average interval of requests for timestamps. */
const timestampEveryMs = 100

export interface TroubleOptions {
  /** Creates the client with the given number. Numbers start at 1. */
  readonly acting?: (client: number) => Acting
  readonly permits?: Permits
  readonly splitKey?: SplitKey
}

/** Starts the clients, admin requests and faults. They run until `stop` is called. */
export const beginTrouble = (
  run: Run,
  { acting = (i) => run.client(`c${i}`), permits, splitKey }: TroubleOptions = {}
): { readonly stop: () => void } => {
  const { world, nemesis, options, rng } = run
  const around = (ms: number): number => ms * (0.2 + 1.6 * rng.double())
  const clients = Array.from({ length: options.clients }, (_, i) => acting(i + 1))
  const load = beginLoad(run, clients, () => around(options.thinkMs))
  let over = false
  const often = (everyMs: number, act: () => void): void =>
    world.repeat(() => (over ? undefined : around(everyMs)), act)
  const admin = new Admin(run.cluster, permits, splitKey)
  often(options.adminEveryMs, () => admin.act(options.admin))
  often(options.faultEveryMs, () => nemesis.act())
  const { groupTrouble, mergeEveryMs } = options
  if (mergeEveryMs !== undefined) often(mergeEveryMs, () => admin.merge())
  if (groupTrouble !== undefined) often(groupTrouble.everyMs, () => nemesis.actOnGroup(groupTrouble.faults))
  often(timestampEveryMs, () => admin.askTimestamp())
  return {
    stop: () => {
      over = true
      load.stop()
    }
  }
}

/** Runs the clients, admin requests and faults for `options.troubleMs`. */
export const trouble = (run: Run, options?: TroubleOptions): void => {
  const { stop } = beginTrouble(run, options)
  run.forMs(run.options.troubleMs)
  stop()
}
