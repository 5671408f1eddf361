/**
 * Sees everything that happens in a simulated cluster and makes frames of it: the messages that a real scheduler sends to the
 * dashboard, and what only a simulator can see, such as the messages between stores.
 *
 * It must not change the run. So it draws no random numbers, schedules no events, and reads the scheduler only by effects that end
 * at once.
 */
import type { StoreEvent } from "@reefkv/core"
import type { SchedulerEvent, SchedulerServiceShape } from "@reefkv/scheduler"
import type { EventRow, LiveMessage } from "@reefkv/server"
import {
  eventRow,
  makeFirstReport,
  operatorRow,
  type ProcessEvent,
  Snapshot,
  schedulerRow,
  storeRow
} from "@reefkv/server"
import { type Checker, type Cluster, epochUnixMs, type SimStore } from "@reefkv/sim"
import type { TransactionStep } from "@reefkv/storage"
import { eraftpb, type raft_serverpb } from "@reefkv/wire"
import { Effect } from "effect"

type Host = SimStore["host"]

import type { Flight, FlightKind, Frame, Line, Stage, StageStore } from "./protocol.ts"

/** Events of a run that are kept for the region panel. */
const eventsMax = 4_000

const { MessageType } = eraftpb
const kinds: Readonly<Record<number, FlightKind>> = {
  [MessageType.MsgRequestVote]: "vote",
  [MessageType.MsgRequestVoteResponse]: "vote",
  [MessageType.MsgRequestPreVote]: "vote",
  [MessageType.MsgRequestPreVoteResponse]: "vote",
  [MessageType.MsgTimeoutNow]: "vote",
  [MessageType.MsgHeartbeat]: "heartbeat",
  [MessageType.MsgHeartbeatResponse]: "heartbeat",
  [MessageType.MsgSnapshot]: "snapshot"
}
const kindOf = ({ message }: raft_serverpb.RaftMessage): FlightKind => kinds[message?.msgType ?? -1] ?? "append"

/** The dashboard shows local time, and the cluster begins at midnight wherever the page is open. */
const localShiftMs = new Date(epochUnixMs).getTimezoneOffset() * 60_000
const shownEpochMs = epochUnixMs + localShiftMs

/** What the simulator did to a store. */
export type Trouble = Pick<StageStore, "isCut" | "isSlow">
const none: Trouble = { isCut: false, isSlow: false }

export class Observer implements Checker {
  readonly events: Array<EventRow> = []
  /** Called at once, while the event happens. */
  onEvent: ((type: string) => void) | undefined
  private readonly cluster: Cluster
  private readonly troubleOf: (store: SimStore) => Trouble
  private readonly snapshot = new Snapshot()
  private readonly isFirstReport = makeFirstReport()
  private service: SchedulerServiceShape | undefined
  private waiting: Array<EventRow> = []
  private lines: Array<Line> = []
  private flights = new Map<string, Flight>()
  private lastEventId = 0
  private hasState = false
  private stage = ""

  constructor(cluster: Cluster, troubleOf: (store: SimStore) => Trouble = () => none) {
    this.cluster = cluster
    this.troubleOf = troubleOf
    cluster.checkers.push(this)
    cluster.wires.lose((message, from, to) => {
      this.fly(from.host, to.host, kindOf(message))
      return false
    })
  }

  onStoreEvent(event: StoreEvent): void {
    this.add(event)
  }
  onSchedulerEvent(event: SchedulerEvent): void {
    this.add(event)
  }
  onTransactionStep(step: TransactionStep): void {
    this.add(step)
  }

  fly(from: Host, to: Host, kind: FlightKind): void {
    const link = `${from.name} ${to.name} ${kind}`
    if (this.flights.has(link)) return
    this.flights.set(link, { from: from.name, to: to.name, kind, isLost: this.cluster.network.isCut(from, to) })
  }
  say(kind: Line["kind"], text: string): void {
    this.lines.push({ atMs: this.cluster.world.nowMs, kind, text })
  }

  /** The events with the times of the cluster's own clock, which do not depend on the page's time zone. */
  eventsInClusterTime(): ReadonlyArray<EventRow> {
    return this.events.map((event) => ({ ...event, atMs: event.atMs - localShiftMs }))
  }

  /** What has changed since the last call. */
  frame(): Frame {
    const flights: ReadonlyArray<Flight> = [...this.flights.values()]
    const { lines } = this
    this.flights = new Map()
    this.lines = []
    const live = this.liveMessage()
    return { atMs: this.cluster.world.nowMs, live, stage: this.changedStage(), flights, lines }
  }

  private add(event: ProcessEvent): void {
    const { nowMs } = this.cluster.world
    const row = eventRow({ id: ++this.lastEventId, atMs: shownEpochMs + nowMs, event })
    this.onEvent?.(event.type)
    if (!this.isFirstReport(row.change)) return
    this.waiting.push(row)
    this.events.push(row)
    if (this.events.length > eventsMax) this.events.splice(0, eventsMax / 2)
  }

  private liveMessage(): LiveMessage | undefined {
    const { service } = this.cluster.scheduler
    const nowMs = shownEpochMs + this.cluster.world.nowMs
    const events = this.waiting
    this.waiting = []
    if (service === undefined) {
      if (!this.hasState) return undefined
      return { type: "change", change: { nowMs, events } }
    }
    if (service !== this.service) this.follow(service)
    const lists = {
      stores: Effect.runSync(service.stores)
        .map(storeRow)
        .map((row) => ({ ...row, lastHeartbeatMs: row.lastHeartbeatMs + localShiftMs })),
      operators: Effect.runSync(service.operators)
        .map(operatorRow)
        .map((row) => ({ ...row, startedMs: row.startedMs + localShiftMs })),
      schedulers: Effect.runSync(service.schedulers).map(schedulerRow),
      problems: Effect.runSync(service.problems)
    }
    const change = this.snapshot.change(nowMs, lists, events)
    if (this.hasState) return { type: "change", change: change === undefined ? { nowMs } : JSON.parse(change) }
    this.hasState = true
    const head = {
      clusterId: String(service.clusterId),
      version: "simulated",
      nowMs,
      replicas: Effect.runSync(service.config).maxReplicas
    }
    const text = this.snapshot.state(head, Effect.runSync(service.regions), events)
    return { type: "state", state: JSON.parse(text) }
  }

  /** After each start of the scheduler, which then knows only what it has written down. */
  private follow(service: SchedulerServiceShape): void {
    this.service = service
    for (const region of Effect.runSync(service.regions)) this.snapshot.onRegion(region, [])
    service.observeRegions((region, replaced) => this.snapshot.onRegion(region, replaced))
  }

  private changedStage(): Stage | undefined {
    const stage: Stage = {
      schedulerIsUp: this.cluster.scheduler.service !== undefined,
      stores: this.cluster.stores.map((store) => ({
        name: store.host.name,
        id: store.storeId,
        phase: store.wanted || store.host.phase !== "down" ? store.host.phase : "absent",
        isPaused: store.host.paused,
        ...this.troubleOf(store),
        peers:
          store.running?.router
            .regions()
            .map(({ region, role, term }) => ({ regionId: region.id, role, term }))
            .sort((a, b) => a.regionId - b.regionId) ?? []
      }))
    }
    const text = JSON.stringify(stage)
    if (text === this.stage) return undefined
    this.stage = text
    return stage
  }
}
