/**
 * Checks the guarantees of the status (docs/guide/monitoring.md): it must report real faults, and must raise no false
 * alarm. A violation fails the run.
 */
import type { Run } from "../../Run.ts"
import type { MachineFault } from "./faults.ts"
import type { Load } from "./Load.ts"
import { type Machine, type Machines, namesOf } from "./Machines.ts"
import type { Status } from "./Status.ts"

/** Once the status has been "All is well" for this long, the cluster must survive the loss of any machine or zone. */
export const trustedAfterMs = 10_000
/**
 * Once a fault has been harmful for this long, the status must name it, and the cluster must have moved its leaders
 * away.
 */
export const namedAfterMs = 15_000
const commitMsMax = 10_000
const rateShareMin = 0.7
const lookEveryMs = 250

export class Rules {
  private readonly run: Run
  private readonly machines: Machines
  private readonly status: Status
  private readonly load: Load

  constructor(run: Run, machines: Machines, status: Status, load: Load) {
    this.run = run
    this.machines = machines
    this.status = status
    this.load = load
  }

  /** Calls `look` at short intervals, for `ms` or until it returns true. */
  watch(ms: number, look: () => boolean | undefined): void {
    const { run } = this
    const endMs = run.world.nowMs + ms
    do run.forMs(lookEveryMs)
    while (look() !== true && run.world.nowMs < endMs)
  }

  /** Kills one machine that is not `spared`, or its zone, and starts it again after a transaction has committed. */
  survivesKill(when: string, spared: ReadonlyArray<Machine> = [], zone?: string): void {
    const { load, machines, run } = this
    const { rng } = run
    const others = machines.all.filter((one) => !spared.includes(one))
    const chosen = rng.chance(0.4) && others.includes(machines.leading) ? machines.leading : rng.pick(others)
    const lostZone = zone ?? (rng.chance(0.6) ? chosen.zone : undefined)
    const killed = lostZone === undefined ? [chosen] : machines.all.filter((one) => one.zone === lostZone)
    const power = rng.chance(0.5)
    run.world.log(`health: ${namesOf(killed)} killed${power ? " by a power loss" : ""}`)
    run.count(lostZone === undefined ? "machinesKilled" : "zonesKilled")
    for (const machine of killed) machines.kill(machine, power)
    load.mustCommit(`without ${namesOf(killed)}, killed ${when}`, commitMsMax)
    for (const machine of killed) machines.start(machine)
  }

  goesOn(when: string): void {
    this.load.mustCommit(when, commitMsMax)
  }

  /**
   * Returns undefined if the status blames the faulty machine for the right kind of fault, and reports nothing else.
   * Otherwise describes what is wrong.
   */
  whyNotNamed({ kinds, sick }: MachineFault): string | undefined {
    const { machines } = this
    const { lines } = this.status
    if (lines === undefined) return "no scheduler answers"
    if (!lines.some((line) => kinds.includes(line.kind) && machines.namedBy(line).length > 0)) {
      return `the status has no line of the kind ${kinds.join(" or ")}`
    }
    const healthy = lines.flatMap((line) => machines.namedBy(line)).find((one) => !sick.includes(one))
    if (healthy !== undefined) return `the status blames ${healthy.name}, which is healthy`
    return lines.length > sick.length ? `the status has ${lines.length} lines` : undefined
  }

  leadersHaveLeft({ evicts }: MachineFault, victim: Machine, when: string): void {
    const { machines } = this
    if (evicts.includes("regions")) {
      const led = machines.regionsLedBy(victim)
      this.run.assert(led === 0, `${when}, it still leads ${led} regions`)
    }
    if (evicts.includes("schedulers"))
      this.run.assert(machines.leading !== victim, `${when}, it still leads the schedulers`)
  }

  /**
   * Checks that the commit rate has recovered. The clients pause between transactions, so a dead machine does not slow
   * them down once its leaders are replaced.
   */
  rateIsBack(rate: number, healthyRate: number, when: string): void {
    const [now, before] = [rate, healthyRate].map((perMs) => (1_000 * perMs).toFixed(1))
    this.run.assert(
      rate >= rateShareMin * healthyRate,
      `${when}, ${now} transactions commit in a second, and not ${before}`
    )
    this.run.count("ratesCompared")
  }

  /** Checks that the status stays healthy for `ms`. Returns the commits per millisecond during that time. */
  raisesNoAlarm(ms: number): number {
    const { load, run, status } = this
    const { commits } = load
    this.watch(ms, () => void run.assert(status.isWell, `the status of a healthy cluster is: ${status.text}`))
    return (load.commits - commits) / ms
  }

  /** Waits until the status has been healthy for `forMs`. That healthy period must begin within `boundMs`. */
  becomesWell(when: string, boundMs: number, forMs: number): void {
    const { run, status } = this
    const sinceMs = run.world.nowMs
    const why = () => (Math.min(status.wellForMs, run.world.nowMs - sinceMs) >= forMs ? undefined : status.text)
    run.until(`the status is well for ${forMs} ms ${when}`, why, boundMs + forMs, lookEveryMs)
  }
}
