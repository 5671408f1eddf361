/**
 * Checks the status against the truth, on a cluster with the default settings:
 *
 *   start ─▶ no alarm ─▶ one machine has a fault ─┬─ it hurts for 15 s ─▶ it is named, leaders have left, the rate is back ─┐
 *                                                 └─ "All is well" for 10 s ─▶ a kill, and transactions go on ──────────────┤
 *                       a kill, and transactions go on ◀─ "All is well" for 10 s ◀─ the fault ends ◀─────────────────────────┘
 */
import type { Run } from "../../Run.ts"
import type { Workload } from "../../Workload.ts"
import type { End } from "../faults.ts"
import { Steps } from "../scenarios/steps.ts"
import { Transacting } from "../scenarios/transactions/transacting.ts"
import { whyNotSettled } from "../settled.ts"
import { type MachineFault, type MachineFaultName, machineFaultNames, machineFaults } from "./faults.ts"
import { Load, regionPrefixes } from "./Load.ts"
import { drawHealthOptions, drawLayout } from "./layout.ts"
import { type Machine, Machines } from "./Machines.ts"
import { namedAfterMs, Rules, trustedAfterMs } from "./Rules.ts"
import { Status } from "./Status.ts"

const startMsMax = 60_000
/** How long an idle cluster runs before the fault. Regions hibernate after ten seconds. */
const idleMs = 12_000
const calmMs = 3_000
const clients = 2
const pauseMs = 300
const fullLoadClients = 4
const fullLoadMs = 5_000
/** How long the status is checked against a fault, from the moment when it must name the fault. */
const comparedMs = 6_000
/**
 * How long a new scheduler leader needs to collect measurements of the stores. Until then its status need not name the
 * fault, but must not be "All is well".
 */
const measuredAfterMs = 8_000
/**
 * How long to wait until the members have forgotten a dead member's clock. They use its last reading for ten seconds.
 */
const clockForgottenMs = 11_000
const flappingMs = 40_000
const longPhaseMs = 8_000
const recoveryMsMax = 20_000
/** The recovery time after a flapping fault. The status keeps reporting such a fault for up to a minute. */
const flappingRecoveryMsMax = 60_000 + recoveryMsMax

/** The plots, which the seed selects in rotation, so that a few consecutive seeds cover all faults. */
const plots = [...machineFaultNames, "fullLoad"] as const

export const health: Workload = {
  name: "health",
  what: "one machine is half broken: the status must name it, and may say that all is well only if any machine can die",
  options: drawHealthOptions,
  play: (run) => new Plot(run).play()
}

class Plot {
  private readonly run: Run
  private readonly machines: Machines
  private readonly status: Status
  private readonly load: Load
  private readonly rules: Rules

  constructor(run: Run) {
    this.run = run
    this.machines = new Machines(run.cluster, run.cluster.group!, drawLayout(run.options.seed).zones)
    this.status = new Status(run)
    this.load = new Load(run)
    this.rules = new Rules(run, this.machines, this.status, this.load)
  }

  play(): void {
    const { load, rules, run } = this
    const layout = drawLayout(run.options.seed)
    const plot = plots[run.options.seed % plots.length]!
    run.world.log(`health: ${JSON.stringify(layout)}`)
    this.start()
    if (layout.dependsOnZone) this.withWeakZone()
    else {
      const isSettled = () => whyNotSettled(run.cluster)
      rules.becomesWell("after the start", startMsMax, calmMs)
      run.until("the replicas have their places", isSettled, startMsMax)
      if (plot === "fullLoad") this.withFullLoad()
      else this.withFault(plot)
      rules.survivesKill('after "All is well"')
    }
    load.stop()
  }

  private start(): void {
    const { run } = this
    run.start()
    const steps = new Steps(run)
    const transacting = new Transacting(steps)
    for (const prefix of regionPrefixes.slice(1)) transacting.split(prefix)
    // Scatter the regions explicitly. They are too small for the balancer to move, so additional stores would stay
    // empty.
    const regionIds = run.cluster.knownRegions().map(({ id }) => id)
    steps.scheduler("the regions are scattered", (service) => service.scatterRegions({ regionIds, group: "" }))
    this.rules.goesOn("after the start")
  }

  /**
   * Runs a layout that cannot survive the loss of one zone, so the status must not be "All is well". If it is, each
   * zone is killed in turn to prove the status wrong.
   */
  private withWeakZone(): void {
    const { machines, rules, run, status } = this
    run.count("weakZones")
    rules.watch(2 * trustedAfterMs, () => status.wellForMs >= trustedAfterMs)
    if (status.wellForMs < trustedAfterMs) return
    for (const zone of new Set(machines.all.flatMap((one) => one.zone ?? []))) {
      rules.survivesKill('after "All is well"', [], zone)
      rules.becomesWell("after a kill", recoveryMsMax, trustedAfterMs)
    }
  }

  private withFullLoad(): void {
    const { load, rules, run } = this
    run.count("fullLoads")
    load.start(fullLoadClients, 0)
    rules.raisesNoAlarm(fullLoadMs)
    load.stop()
    rules.raisesNoAlarm(trustedAfterMs)
  }

  private withFault(name: MachineFaultName): void {
    const { load, machines, rules, run } = this
    const { rng } = run
    const isIdle = rng.chance(0.35)
    if (!isIdle) load.start(clients, pauseMs)
    const healthyRate = rules.raisesNoAlarm(isIdle ? idleMs : calmMs)
    const victim = rng.chance(0.5) ? machines.leading : rng.pick(machines.all)
    const fault: MachineFault = machineFaults[name]({ machines, victim, rng: run.world.rng("health fault") })
    const isFlapping = rng.chance(0.15)
    const text = `${victim.name} has ${fault.text}${isFlapping ? ", on and off" : ""}`
    run.world.log(`health: ${text}${isIdle ? ", while no client is active" : ""}`)
    run.count(name)
    if (isFlapping) this.flap(fault, victim, text)
    else this.hold(fault, victim, text, healthyRate)
    run.world.log("health: the fault has ended")
    rules.becomesWell(`after ${text}`, isFlapping ? flappingRecoveryMsMax : recoveryMsMax, trustedAfterMs)
    run.count("recoveries")
  }

  /**
   * Returns true if the status has been "All is well" for `trustedAfterMs` since the fault began. The time before the
   * fault does not count.
   */
  private isTrusted(faultMs: number): boolean {
    return Math.min(this.status.wellForMs, this.run.world.nowMs - faultMs) >= trustedAfterMs
  }
  /**
   * Decides whether to kill a machine as soon as the status is trusted. A kill ends the wait for the status to name the
   * fault, so half of the runs with a harmful fault keep waiting instead.
   */
  private drawKillsEarly(fault: MachineFault): boolean {
    return this.run.rng.chance(0.5) || !fault.hurts()
  }
  private killDuring(fault: MachineFault, victim: Machine, text: string): void {
    this.run.count("killsDuringFaults")
    this.rules.survivesKill(`after "All is well" while ${text}`, fault.slowsAll ? [] : [victim])
  }

  private hold(fault: MachineFault, victim: Machine, text: string, healthyRate: number): void {
    const { load, rules, run, status } = this
    const { rng, world } = run
    const faultMs = world.nowMs
    const end = fault.begin()
    // Force a failover more often for clock faults, because a scheduler reads the wall clock when it becomes the
    // leader.
    const isOfClock = fault.kinds.includes("wrong-clock")
    const failoverMs = rng.chance(isOfClock ? 0.8 : 0.3) ? faultMs + rng.below(namedAfterMs) : Number.NEGATIVE_INFINITY
    if (failoverMs >= faultMs) world.at(failoverMs, undefined, () => this.failOver(victim))
    const killsEarly = this.drawKillsEarly(fault)
    let hurtSinceMs = faultMs
    let compared: { readonly atMs: number; readonly commits: number } | undefined
    rules.watch(namedAfterMs + comparedMs, () => {
      const { nowMs } = world
      if (!fault.hurts()) hurtSinceMs = nowMs
      if (nowMs - hurtSinceMs < namedAfterMs) return killsEarly && this.isTrusted(faultMs)
      const when = `${text}: after ${Math.round(nowMs - faultMs)} ms`
      const why = status.isWell || nowMs >= failoverMs + measuredAfterMs ? rules.whyNotNamed(fault) : undefined
      this.run.assert(why === undefined, `${when}, ${why}: ${status.text}`)
      rules.leadersHaveLeft(fault, victim, when)
      compared ??= { atMs: nowMs, commits: load.commits }
    })
    if (this.isTrusted(faultMs)) this.killDuring(fault, victim, text)
    else rules.goesOn(`while ${text}`)
    if (compared !== undefined) {
      run.count("faultsNamed")
      if (fault.evicts.length > 0) run.count("evictions")
      const rate = (load.commits - compared.commits) / (world.nowMs - compared.atMs)
      if (healthyRate > 0 && !fault.slowsAll) rules.rateIsBack(rate, healthyRate, text)
      if (isOfClock) this.failOverWithOneDead(fault, victim, text)
    }
    end()
  }

  /**
   * Checks that a new scheduler leader has the right time even if one member is dead, so that the wrong clock is one of
   * only two remaining clocks.
   */
  private failOverWithOneDead(fault: MachineFault, victim: Machine, text: string): void {
    const { machines, rules, run } = this
    const dead = run.rng.pick(machines.all.filter((one) => one !== victim && machines.seatOf(one) !== undefined))
    machines.kill(dead, true)
    run.forMs(clockForgottenMs)
    this.failOver(victim)
    run.forMs(measuredAfterMs)
    const when = `without ${dead.name} while ${text}`
    const why = rules.whyNotNamed({ ...fault, sick: [victim, dead] })
    this.run.assert(why === undefined, `${when}, ${why}: ${this.status.text}`)
    rules.goesOn(when)
    machines.start(dead)
  }

  /**
   * Transfers the scheduler group's leadership like `ctl member transfer-leader`, often to the faulty machine. The
   * group may refuse.
   */
  private failOver(victim: Machine): void {
    const { machines, run } = this
    const heirs = machines.all.filter(
      (one) => one !== machines.leading && one.host.isUp && machines.seatOf(one) !== undefined
    )
    const heir = heirs.includes(victim) && run.rng.chance(0.5) ? victim : run.rng.pick(heirs)
    const id = machines.seatOf(heir)
    run.world.log(`health: ${heir.name} is told to lead the schedulers`)
    run.count("failoversOrdered")
    machines.group.leader.run((member) => member.transferLeader(id))
  }

  /**
   * Turns the fault on and off repeatedly. The status must name a network cut, or any fault that stays on for
   * `longPhaseMs` at a time, before it has been harmful for 15 s in total.
   */
  private flap(fault: MachineFault, victim: Machine, text: string): void {
    const { rules, run, status } = this
    const { rng, world } = run
    const faultMs = world.nowMs
    const [onMs, offMs] = [rng.pick([2_000, 4_000, longPhaseMs]), rng.pick([1_000, 3_000, 6_000])]
    world.log(`health: on for ${onMs} ms, off for ${offMs} ms`)
    run.count("flappings")
    let end: End | undefined
    let isOver = false
    const toggle = (): void => {
      if (isOver) return
      if (end === undefined) end = fault.begin()
      else {
        end()
        end = undefined
      }
      world.after(end === undefined ? offMs : onMs, undefined, toggle)
    }
    toggle()
    const killsEarly = this.drawKillsEarly(fault)
    const isOwed = onMs === longPhaseMs || fault.losesProbes === true
    const kinds = fault.losesProbes === true ? ([...fault.kinds, "bad-network"] as const) : fault.kinds
    let hurtMs = 0
    let lookedMs = faultMs
    let isNamed = false
    rules.watch(flappingMs, () => {
      if (isOwed && end !== undefined && fault.hurts()) hurtMs += world.nowMs - lookedMs
      lookedMs = world.nowMs
      isNamed ||= rules.whyNotNamed({ ...fault, kinds }) === undefined
      this.run.assert(
        isNamed || hurtMs < namedAfterMs,
        `${text}: it has hurt for ${hurtMs} ms, and was never named: ${status.text}`
      )
      return killsEarly && this.isTrusted(faultMs)
    })
    if (this.isTrusted(faultMs)) this.killDuring(fault, victim, text)
    isOver = true
    end?.()
  }
}
