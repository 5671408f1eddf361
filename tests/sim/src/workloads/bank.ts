/**
 * Transactions move money between accounts while the cluster has faults, regions split and leaders move. A transfer
 * does not change the total, so every read of all accounts must find the same total. A different total shows that a
 * transfer was not atomic, or that the read was not a consistent snapshot.
 *
 * The workload uses the client of packages/client. The client's timeout is shorter than many faults, so some
 * transactions are abandoned halfway, and other transactions have to resolve their locks.
 */
import type { KvError, Snapshot, Transaction, TxnClientService } from "@reefkv/client"
import { Host, makeSimTxnClient, Rng } from "@reefkv/sim"
import { encodeMemcomparable } from "@reefkv/wire"
import { Effect, Exit, Fiber, Result, Scope, Stream } from "effect"
import type { Run } from "../Run.ts"
import type { Workload } from "../Workload.ts"
import { timeoutsOf } from "./clientSettings.ts"
import { doClientsCollect, drawCollecting } from "./collecting.ts"
import type { Acting } from "./load.ts"
import { drawOptions, type RunOptions } from "./options.ts"
import { trouble } from "./trouble.ts"

const settings = { timeoutMs: 2_000, attemptTimeoutMs: 400 }
const startBalance = 100
const lastAuditMaxMs = 30_000
/**
 * `audits` is the share of operations that read all accounts. `replicaAudits` is the share of audits that read from
 * replicas.
 */
const audits = 0.3
const replicaAudits = 0.5
/** Share of audits that are repeated at an earlier timestamp. */
const staleAudits = 0.3
/**
 * The share of transfers that lock the accounts first (pessimistic). The remaining transfers detect conflicts at commit
 * time.
 */
const lockedTransfers = 0.4
/**
 * `collections` is the share of operations that garbage-collect versions older than `historyMs`. Some transactions take
 * longer than that, and fail.
 */
const collections = 0.03
const historyMs = 1_500

const draw = (seed: number): RunOptions => {
  const drawn = drawOptions(seed)
  const rng = new Rng(`bank options ${seed}`)
  return {
    ...drawn,
    scheduler: { ...drawn.scheduler, ...drawCollecting(seed) },
    clients: rng.pick([2, 4]),
    keys: rng.pick([3, 6, 12]),
    troubleMs: rng.pick([4_000, 8_000]),
    thinkMs: rng.pick([5, 20, 60]),
    adminEveryMs: rng.pick([200, 500]),
    faultEveryMs: rng.pick([200, 500]),
    // Leave out admin splits, because they use raw keys, which are not valid boundaries for transactional keys. The
    // stores still split regions by size.
    admin: drawn.admin.filter(([name]) => name !== "split" && name !== "splitAtStore"),
    apiVersion: "V1"
  }
}

export const bank: Workload = {
  name: "bank",
  what: "transactions that keep the total of some accounts, and others that add it up",
  options: draw,
  play: (run) => {
    run.start()
    const clerk = new Clerk(run, "opening")
    run.wait("the accounts are open", (done: (opened: boolean) => void) => clerk.open(done))
    const clerks = Array.from({ length: run.options.clients }, (_, i) => new Clerk(run, `b${i + 1}`))
    trouble(run, {
      acting: (i) => clerks[i - 1]!,
      splitKey: (rng) => encodedKey(accountOf(rng.below(run.options.keys)))
    })
    run.nemesis.calm()
    // Let all transactions end before the run's final checks. Those checks write raw keys, and transactions fail in a
    // region that is split at a raw key.
    const busy = () => (clerks.some(({ isBusy }) => isBusy) ? "an operation has not ended" : undefined)
    run.until("all clerks are idle", busy, lastAuditMaxMs)
    run.wait("the last audit", (done: (audited: boolean) => void) => clerk.auditUntilDone(done), lastAuditMaxMs)
  }
}

const accountOf = (number: number): string => `account/${String(number).padStart(3, "0")}`
const encodedKey = (key: string): Uint8Array => encodeMemcomparable(new TextEncoder().encode(key))

class Clerk implements Acting {
  isBusy = false
  private readonly run: Run
  private readonly name: string
  private readonly host: Host
  private readonly rng: Rng
  private readonly accounts: ReadonlyArray<string>
  /** The timestamp of an audit that has ended. */
  private audited: bigint | undefined
  private client: Fiber.Fiber<TxnClientService, KvError> | undefined

  constructor(run: Run, name: string) {
    this.run = run
    this.name = name
    // A pause of the shared host would stop the clerk's rivals too.
    this.host = run.options.hasLateRequests === true ? new Host(run.world, `clerk ${name}`) : run.cluster.clients
    this.host.phase = "up"
    this.rng = run.world.rng(`bank ${name}`)
    this.accounts = Array.from({ length: run.options.keys }, (_, i) => accountOf(i))
  }

  act(next: () => void): void {
    this.isBusy = true
    this.host.receive(() => this.begin(next))
  }

  private begin(next: () => void): void {
    const done = (): void => {
      this.isBusy = false
      next()
    }
    if (this.rng.chance(collections) && doClientsCollect(this.run.options)) {
      this.perform("garbage collection", (client) => client.collectGarbage({ historyMs }), done, done)
    } else if (this.rng.chance(audits)) this.audit(() => done())
    else this.transfer(() => done())
  }

  open(done: (succeeded: boolean) => void): void {
    this.transact(
      "open the accounts",
      (txn) =>
        Effect.sync(() => {
          for (const account of this.accounts) txn.put(account, String(startBalance))
        }),
      () => done(true),
      () => this.open(done)
    )
  }

  private transfer(done: () => void): void {
    const [from, to] = this.rng.shuffle([...this.accounts]) as [string, string]
    const amount = this.rng.between(1, 10)
    const isLocked = this.rng.chance(lockedTransfers)
    this.transact(
      `transfer ${amount} from ${from} to ${to}`,
      (txn) =>
        Effect.gen(function* () {
          const read = (account: string) =>
            isLocked ? Effect.map(txn.getForUpdate(account), numberOf) : balance(txn, account)
          const source = yield* read(from)
          const target = yield* read(to)
          txn.put(from, String(source - amount))
          txn.put(to, String(target + amount))
        }),
      done,
      done
    )
  }

  private audit(done: (succeeded: boolean) => void): void {
    const fromReplicas = this.rng.chance(replicaAudits)
    const how = this.rng.pick(["byOne", "together", "scanned"] as const)
    const reverse = this.rng.chance(0.5)
    // Sometimes read at the timestamp of an earlier audit. The total must still be right, even from a replica that has
    // no leader.
    const timestamp = this.rng.chance(staleAudits) ? this.audited : undefined
    this.perform(
      `audit ${how}${fromReplicas ? " by replicas" : ""}${timestamp === undefined ? "" : ` at ${timestamp}`}`,
      (client) => {
        const snapshot = client.snapshot({ fromReplicas, ...(timestamp === undefined ? {} : { timestamp }) })
        const byOne = Effect.forEach(this.accounts, (account) => balance(snapshot, account))
        const together = Effect.map(snapshot.batchGet(this.accounts), (values) => values.map(numberOf))
        const scanned = Effect.map(Stream.runCollect(snapshot.scan({ prefix: "account/", reverse })), (entries) =>
          entries.map(([, value]) => numberOf(value))
        )
        return Effect.tap({ byOne, together, scanned }[how], () => this.remember(snapshot))
      },
      (balances) => {
        const total = balances.reduce((sum, one) => sum + one, 0)
        const expected = startBalance * this.accounts.length
        if (total !== expected) {
          this.run.world.fail(`${this.name}: the accounts hold ${total} instead of ${expected}: ${balances.join(" ")}`)
        }
        done(true)
      },
      () => done(false)
    )
  }

  private remember({ timestamp }: Snapshot): Effect.Effect<void, KvError> {
    return Effect.map(timestamp, (ts) => {
      this.audited = ts
    })
  }

  auditUntilDone(done: (succeeded: boolean) => void): void {
    this.audit((succeeded) => (succeeded ? done(true) : this.auditUntilDone(done)))
  }

  private transact<A>(
    what: string,
    body: (txn: Transaction) => Effect.Effect<A, KvError>,
    committed: (value: A) => void,
    failed: () => void
  ): void {
    this.perform(what, (client) => client.transaction(body), committed, failed)
  }

  private perform<A>(
    what: string,
    use: (client: TxnClientService) => Effect.Effect<A, KvError>,
    succeeded: (value: A) => void,
    failed: () => void
  ): void {
    const { host } = this
    const { rpc, scheduler, world } = this.run.cluster
    const timeouts = timeoutsOf(this.run.options, settings)
    const hostOf = (storeId: number) => this.run.cluster.storeOf(storeId)?.host
    this.client ??= host.fork(
      Scope.provide(makeSimTxnClient({ host, scheduler, rpc, hostOf }, timeouts), Scope.makeUnsafe())
    )
    const operation = Effect.flatMap(Fiber.join(this.client), use)
    host.fork(Effect.result(operation)).addObserver((exit) => {
      if (Exit.isFailure(exit)) throw world.fail(`${this.name}: ${what}: ${exit.cause}`)
      if (Result.isSuccess(exit.value)) return succeeded(exit.value.success)
      const { code, message, reason } = exit.value.failure
      world.log(`${this.name}: ${what}: ${message}`)
      const isTooOld = code === "history-collected"
      if ((reason === "refused" && !isTooOld) || reason === "invalid-argument")
        world.fail(`${this.name}: ${what} failed: ${message}`)
      failed()
    })
  }
}

const balance = (txn: Snapshot, account: string): Effect.Effect<number, KvError> =>
  Effect.map(txn.get(account), numberOf)

const numberOf = (value: Uint8Array | undefined): number => {
  if (value === undefined) throw new Error("an account does not exist")
  return Number(new TextDecoder().decode(value))
}
