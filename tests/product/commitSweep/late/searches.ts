/** The searches over the plans of the late-request sweep. Each yields the cases that it has run. */
import { Rng } from "../../../../packages/sim/src/world/Rng.ts"
import { type Disturbance, fates, type Late, type Plan, pauses, regionChanges, rivals } from "./Plan.ts"
import { type Result, runPlan } from "./runPlan.ts"
import { ways } from "./ways.ts"

export interface Case extends Result {
  readonly plan: Plan
}

const run = async (plan: Plan): Promise<Case> => ({
  plan,
  ...(await runPlan(plan).catch((cause) => Promise.reject(new Error(`${JSON.stringify(plan)}: ${cause}`, { cause }))))
})

const withLate = (plan: Plan, one: Late): Plan => ({ ...plan, late: [...plan.late, one] })

/** Returns the plans in which one more copy arrives, no earlier than those that arrive in the given case. */
const nextArrivals = ({ plan, steps }: Case): ReadonlyArray<Plan> => {
  const arrived = plan.late.filter(({ arrival }) => arrival !== undefined)
  const waiting = plan.late.filter(({ arrival }) => arrival === undefined)
  const first = steps.indexOf(arrived.at(-1)?.arrival)
  return waiting
    .filter(({ request }) => steps.includes(request))
    .flatMap((one) =>
      steps.slice(Math.max(first, steps.indexOf(one.request) + 1)).map((arrival) => ({
        ...plan,
        late: [...arrived, { ...one, arrival }, ...waiting.filter((other) => other !== one)]
      }))
    )
}

/** Runs the plan, and then lets its copies arrive at every later step, in every order. */
export async function* everyArrival(plan: Plan): AsyncGenerator<Case> {
  const first = await run(plan)
  yield first
  for (const next of nextArrivals(first)) yield* everyArrival(next)
}

/** A copy of a read changes no lock and no version, so only drawn cases include reads. */
export const changes = (request: string): boolean => !/^(get|batchGet) /.test(request)

/** Each kind of disturbance, with what it needs to have an effect. Drawn cases have all combinations. */
const disturbances: ReadonlyArray<Omit<Disturbance, "at">> = [
  { rival: "writes" },
  { rival: "reads" },
  { pause: "expiry", rival: "writes" },
  { pause: "collection" },
  { pause: "heartbeats" },
  { pause: "timeout" },
  { regions: "split" },
  { regions: "merge", rival: "prewrites" }
]

/** Each disturbance at each request, with each request late, and its copy at each later step. */
export async function* singles(way: string): AsyncGenerator<Case> {
  const healthy = await run({ way, late: [] })
  const all = healthy.requests.filter(changes).flatMap((at) => disturbances.map((one) => ({ at, ...one })))
  for (const disturbance of [undefined, ...all]) {
    const disturbed = await run({ way, late: [], disturbance })
    yield disturbed
    for (const request of disturbed.requests.filter(changes)) {
      for (const fate of fates) yield* everyArrival(withLate(disturbed.plan, { request, fate }))
    }
  }
}

/**
 * Each pair of requests, with their copies at each pair of later steps. The second request can be the retry of the
 * first. The fate `unanswered` is left to drawn cases.
 */
export async function* pairs(way: string): AsyncGenerator<Case> {
  const lateIn = (requests: ReadonlyArray<string>): ReadonlyArray<Late> =>
    requests.filter(changes).flatMap((request) => (["delayed", "answered"] as const).map((fate) => ({ request, fate })))
  for (const first of lateIn((await run({ way, late: [] })).requests)) {
    const { plan, requests } = await run({ way, late: [first] })
    for (const second of lateIn(requests.slice(requests.indexOf(first.request) + 1))) {
      yield* everyArrival(withLate(plan, second))
    }
  }
}

/** Draws a disturbance and two late requests in any order, and then some arrivals for them. */
export async function* drawn(seed: number): AsyncGenerator<Case> {
  const rng = new Rng(`late requests ${seed}`)
  let last = await run({ way: rng.pick(Object.keys(ways)), late: [] })
  const disturbedAt = rng.pick([0, 1, 2])
  for (const turn of [0, 1, 2]) {
    const { plan, requests } = last
    const free = requests.filter((name) => plan.late.every(({ request }) => request !== name))
    if (turn === disturbedAt) {
      const parts = { regions: rng.pick(regionChanges), pause: rng.pick(pauses), rival: rng.pick(rivals) }
      last = await run({ ...plan, disturbance: { at: rng.pick(requests), ...parts } })
    } else if (free.length > 0) last = await run(withLate(plan, { request: rng.pick(free), fate: rng.pick(fates) }))
    yield last
  }
  const firsts = nextArrivals(last)
  for (let draws = 0; draws < 3 && firsts.length > 0; draws++) {
    const one = await run(rng.pick(firsts))
    yield one
    const seconds = nextArrivals(one)
    if (seconds.length > 0) yield await run(rng.pick(seconds))
  }
}

/** Runs a search up to its first broken rule, which it throws with the plan and the requests. Returns the number of cases. */
export const casesPassed = async (search: AsyncIterable<Case>): Promise<number> => {
  let count = 0
  for await (const { broken, plan, trace } of search) {
    if (broken.length > 0) throw new Error([broken.join("; "), JSON.stringify(plan), ...trace].join("\n"))
    count++
  }
  return count
}
