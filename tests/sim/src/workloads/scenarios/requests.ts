/**
 * The part of `Steps` that sends requests. A request goes either through a client, which finds the leader and retries,
 * or directly to one store, which may refuse it. Every write is added to the history that is checked at the end of the
 * run.
 */
import type { AdminDone, AdminRequest, RegionError, WriteCommand, WriteDone } from "@reefkv/core"
import type { SimStore } from "@reefkv/sim"
import { epochOf, type metapb } from "@reefkv/wire"
import type { Run } from "../../Run.ts"
import type { KvClient, Outcome } from "../KvClient.ts"
import { type Acting, beginLoad, type Load } from "../load.ts"
import { bytesOf, decodeUtf8, type Led, Stage, show } from "./stage.ts"

export type Command = AdminRequest["command"]

const gone: RegionError = { _tag: "UndeterminedResult", message: "the store went down" }

/** A pending request to one store. The scenario continues while the request runs, and reads the result later. */
export class Asked<Done extends { readonly _tag: string }> {
  readonly what: string
  /** When it was answered, in virtual milliseconds. */
  answeredMs = 0
  private answer: Done | RegionError | undefined
  private readonly store: SimStore
  private readonly generation: number

  constructor(what: string, store: SimStore) {
    this.what = what
    this.store = store
    this.generation = store.host.generation
  }
  /** Undefined until the store answers; UndeterminedResult when it goes down without an answer. */
  get result(): Done | RegionError | undefined {
    return this.answer ?? (this.store.host.generation === this.generation ? undefined : gone)
  }
  settle(answer: Done | RegionError, nowMs: number): void {
    this.answer = answer
    this.answeredMs = nowMs
  }
}
export interface Read {
  readonly _tag: "Read"
  readonly value: string | undefined
}
export type AskedWrite = Asked<WriteDone>

interface RequestOptions {
  /** The deadline on the store's monotonic clock. With 0, the store applies its own timeout. */
  readonly deadlineMs?: number
}

export class Requests extends Stage {
  private readonly client: KvClient
  private clients = 0
  /**
   * One callback per direct write. At the end of the plot, each callback adds its write to the history if the outcome
   * is still unknown.
   */
  private readonly unknownWrites: Array<() => void> = []

  constructor(run: Run) {
    super(run)
    this.client = run.client("main")
  }

  // ---- clients

  newClient(): KvClient {
    return this.run.client(`c${++this.clients}`)
  }
  /**
   * Starts clients that run one operation after another. The operations are random unless `act` defines them. `stop`
   * waits until the last operations have ended.
   */
  load(
    clients: number,
    {
      thinkMs = this.cluster.options.thinkMs,
      act = (client: KvClient): Acting => client
    }: { readonly thinkMs?: number; readonly act?: (client: KvClient) => Acting } = {}
  ): Pick<Load, "stop"> {
    const actors = Array.from({ length: clients }, () => act(this.newClient()))
    const load = beginLoad(this.run, actors, () => this.rng.double() * thinkMs)
    return {
      stop: () => {
        load.stop()
        this.until("the clients' last operations end", () => load.busy === 0)
      }
    }
  }
  /** Writes the key, and retries until the write is acknowledged. */
  put(key: string, value: string): void {
    this.insist(`put ${key}`, () => this.tryPut(key, value).type === "done")
  }
  tryPut(key: string, value: string): Outcome {
    return this.run.wait<Outcome>(`put ${key}`, (done) => this.client.put(key, done, value))
  }
  /** Deletes the key, and retries until the delete is acknowledged. */
  delete(key: string): void {
    const what = `delete ${key}`
    this.insist(what, () => this.run.wait<Outcome>(what, (done) => this.client.delete(key, done)).type === "done")
  }
  get(key: string): string | undefined {
    return this.read(`get ${key}`, (done) => this.client.get(key, done))
  }
  /** A replica read of the peer on that store. */
  getAt(store: SimStore, key: string): string | undefined {
    return this.read(`get ${key} from ${store.host.name}`, (done) => this.client.getAt(store.storeId, key, done))
  }
  /** Like `getAt`, but does not wait. The outcome is undefined until the read ends. */
  beginGetAt(store: SimStore, key: string): { readonly outcome: Outcome | undefined } {
    const read: { outcome: Outcome | undefined } = { outcome: undefined }
    this.newClient().getAt(store.storeId, key, (outcome) => {
      read.outcome = outcome
    })
    return read
  }
  mustGet(key: string, value: string | undefined): void {
    const found = this.get(key)
    this.assert(found === value, `${key} must be ${value}, is ${found}`)
  }
  private read(what: string, begin: (done: (outcome: Outcome) => void) => void): string | undefined {
    let found: string | undefined
    this.insist(what, () => {
      const outcome = this.run.wait<Outcome>(what, begin)
      if (outcome.type === "found") found = outcome.value
      return outcome.type === "found"
    })
    return found
  }

  // ---- one store

  /** Sends an admin request to a store, with the epoch of `region`. */
  ask(store: SimStore, region: metapb.Region, command: Command, options?: RequestOptions): Asked<AdminDone> {
    return this.send(`${store.host.name} ${command.type}`, store, (answer) =>
      store.running!.router.admin({ header: headerOf(region, options), command }, answer)
    )
  }
  /** Sends a write to a store, with the epoch of `region`. */
  askWrite(
    store: SimStore,
    region: metapb.Region,
    key: string,
    value: string,
    options: RequestOptions & { readonly cf?: WriteCommand["cf"] } = {}
  ): AskedWrite {
    const { history } = this.cluster
    const cf = options.cf ?? "default"
    const named = cf === "default" ? "" : cf
    const called = history.now()
    const record = (returned: number): void =>
      history.add(key, { client: `at ${store.host.name}`, called, returned, operation: { type: "put", value } }, named)
    history.mention(named, key)
    const commands = [{ type: "put", cf, key: bytesOf(key), value: bytesOf(value) } as const]
    const asked = this.send<WriteDone>(`${store.host.name} write ${key}`, store, (answer) =>
      store.running!.router.write({ header: headerOf(region, options), commands }, (result) => {
        if (result._tag === "Written") record(history.now())
        answer(result)
      })
    )
    this.unknownWrites.push(() => {
      // After any other error the write was certainly not applied.
      if (asked.result === undefined || asked.result._tag === "UndeterminedResult") record(Number.POSITIVE_INFINITY)
    })
    return asked
  }
  /** Sends a read to a store, with the epoch of `region`. */
  askRead(store: SimStore, region: metapb.Region, key: string, { replica = false } = {}): Asked<Read> {
    return this.send<Read>(`${store.host.name} read ${key}`, store, (answer) =>
      store.running!.router.read({ header: headerOf(region), keys: [bytesOf(key)], replicaRead: replica }, (result) => {
        if (result._tag !== "Readable") return answer(result)
        const value = result.view.get("default", bytesOf(key))
        answer({ _tag: "Read", value: value === undefined ? undefined : decodeUtf8(value) })
      })
    )
  }
  /** Waits for the answer. */
  answerOf<Done extends { readonly _tag: string }>(asked: Asked<Done>, boundMs?: number): Done | RegionError {
    this.until(`${asked.what} is answered`, () => asked.result !== undefined, boundMs)
    return asked.result!
  }
  admin(store: SimStore, region: metapb.Region, command: Command): AdminDone | RegionError {
    return this.answerOf(this.ask(store, region, command))
  }
  /** Repeatedly sends `command` to the leader of the key's region, until `holds` returns true for the region. */
  mustAdmin(
    what: string,
    key: string,
    command: (led: Led) => Command,
    holds: (region: metapb.Region) => boolean
  ): metapb.Region {
    this.insist(what, () => {
      const led = this.leader(key)
      if (holds(led.region)) return true
      this.admin(led.store, led.region, command(led))
      return holds(this.region(key))
    })
    return this.region(key)
  }
  /** Writes `count` values through the leader. The keys are `prefix` followed by 00, 01 and so on. */
  fill(prefix: string, count: number, bytes: number, cf?: WriteCommand["cf"]): void {
    const { store, region } = this.leader(`${prefix}00`)
    const options = cf === undefined ? {} : { cf }
    const writes = Array.from({ length: count }, (_, i) =>
      this.askWrite(store, region, `${prefix}${String(i).padStart(2, "0")}`, "x".repeat(bytes), options)
    )
    for (const one of writes) {
      const result = this.answerOf(one)
      this.assert(result._tag === "Written", `${one.what} ended as ${show(result)}`)
    }
  }

  /** Called at the end of the plot, when no store can apply an earlier write any more. */
  protected recordUnknownWrites(): void {
    for (const record of this.unknownWrites) record()
  }

  private send<Done extends { readonly _tag: string }>(
    what: string,
    store: SimStore,
    begin: (answer: (result: Done | RegionError) => void) => void
  ): Asked<Done> {
    const asked = new Asked<Done>(what, store)
    const answer = (result: Done | RegionError): void => {
      this.world.log(`${what}: ${result._tag} ${"message" in result ? result.message : ""}`)
      asked.settle(result, this.world.nowMs)
    }
    this.world.after(0, store.host, () => (store.running === undefined ? answer(gone) : begin(answer)))
    return asked
  }
}

const headerOf = (region: metapb.Region, options: RequestOptions = {}) => ({
  regionId: region.id,
  epoch: epochOf(region),
  peer: undefined,
  term: 0,
  deadlineMs: options.deadlineMs ?? 0
})
