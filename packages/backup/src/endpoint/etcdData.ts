/**
 * Backs up and restores the keys that programs keep in the scheduler through etcd's API, including resource groups.
 *
 * - The scheduler's own keys describe its cluster, so a backup leaves them out.
 * - A key with a lease is saved with the lease's expiry time, and is restored with a new lease that expires at that
 *   time. A key with a TTL thus survives, but the lock of a program that is gone does not last forever.
 * - Revisions belong to one cluster, and are not restored.
 */
import { isUnimplemented, KvError, type PdClient, pdRecordsPrefix } from "@reefkv/client"
import { codeOfText, etcdserverpb, type Item, type mvccpb, nextKey, pdpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import type { Pages } from "../common/pages.ts"
import { withRetries } from "../common/withRetries.ts"
import type { KindData } from "./clusterData.ts"
import { answerDeadline, callEtcd } from "./schedulerCalls.ts"

const { KV, Lease } = services
const { LeaseGrantRequest, LeaseTimeToLiveRequest, PutRequest, RangeRequest } = etcdserverpb

/** A single zero byte. In etcd's API it means the first key as the start of a range, and no upper bound as its end. */
const zero = Uint8Array.of(0)
/**
 * The number of keys in the first page. etcd can limit a page only by its number of keys, so that number starts small
 * and then adapts to the size of the values.
 */
const pageKeysFirst = 16
const pageKeysMax = 4_096
const pageBytesWanted = 2 * 1024 * 1024
const callsMax = 64

/**
 * True for a key that describes the cluster itself and is not backed up. Source: pd `pkg/utils/keypath`; client-go
 * `tikv/safepoint.go`.
 */
const isOwnKey = (key: Uint8Array, clusterId: bigint): boolean => {
  const name = Buffer.from(key).toString("latin1")
  return (
    name === "/pd/cluster_id" ||
    [pdRecordsPrefix, `/pd/${clusterId}/`, `/ms/${clusterId}/`].some((prefix) => name.startsWith(prefix)) ||
    /^(\/keyspaces\/tidb\/\d+)?\/tidb\/store\/gcworker\/saved_safe_point$/.test(name)
  )
}

const readKeys = (pd: PdClient, request: Partial<etcdserverpb.RangeRequest>) =>
  withRetries(callEtcd(pd, KV.methods.Range, RangeRequest.create(request))).pipe(
    // Treat a scheduler that does not implement etcd's API as having no keys.
    Effect.catchIf(isUnimplemented, () => Effect.succeed(etcdserverpb.RangeResponse.create()))
  )

/**
 * Asks the scheduler to verify its records. Fails if its disk has lost a write, because the keys that it has returned
 * may then be outdated or incomplete.
 */
const verifyRecords = Effect.fnUntraced(
  function* (pd: PdClient) {
    const request = pdpb.UpdateBackupStateRequest.create({ verifiesRecords: true })
    const { header } = yield* pd.call(services.PD.methods.UpdateBackupState, request, yield* answerDeadline)
    const message = header?.error?.message ?? ""
    if (message !== "") return yield* new KvError({ reason: "refused", code: codeOfText(message), message })
  },
  // Skip the check on TiKV's PD, which lacks this method and keeps no digests to verify.
  Effect.catchIf(isUnimplemented, () => Effect.void),
  (call) => withRetries(call)
)

/** True if any etcd key begins with `prefix`, which must be ASCII. */
export const hasEtcdKeys = (pd: PdClient, prefix: string): Effect.Effect<boolean, KvError> =>
  Effect.map(
    readKeys(pd, { key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix}\x7f`), limit: 1, keysOnly: true }),
    ({ kvs }) => kvs.length > 0
  )

export const etcdData = (pd: PdClient, nowSeconds: () => number): KindData<"etcd"> => {
  const itemsOf = Effect.fnUntraced(function* (found: ReadonlyArray<mvccpb.KeyValue>) {
    const secondsLeft = new Map<bigint, number>()
    yield* Effect.forEach(
      new Set(found.flatMap(({ lease }) => (lease === 0n ? [] : [lease]))),
      (id) =>
        Effect.map(
          withRetries(callEtcd(pd, Lease.methods.LeaseTimeToLive, LeaseTimeToLiveRequest.create({ id }))),
          ({ ttl }) => secondsLeft.set(id, Number(ttl))
        ),
      { concurrency: callsMax, discard: true }
    )
    return found.flatMap(({ key, lease, value }): Array<Item> => {
      const left = secondsLeft.get(lease)
      if (left === undefined) return [{ key, value, expiresAt: 0 }]
      // etcd answers -1 for a lease that has ended.
      return left < 0 ? [] : [{ key, value, expiresAt: nowSeconds() + left }]
    })
  })

  /** Reads a range of etcd keys. All pages are read at the revision of the first page. */
  const pages: KindData["pages"] = ({ end, start }): Pages<KvError> => {
    let key: Uint8Array | undefined = start.length === 0 ? zero : start
    let limit = pageKeysFirst
    let revision = 0
    return Effect.gen(function* () {
      if (key === undefined) return undefined
      const request = { key, rangeEnd: end.length === 0 ? zero : end, revision }
      const { header, kvs, more } = yield* readKeys(pd, { ...request, limit }).pipe(
        // Retry a refused page with a single key, because large values after small values can exceed the maximum
        // message size.
        Effect.catchIf(
          ({ reason }) => reason === "refused" && limit > 1,
          () => readKeys(pd, { ...request, limit: 1 })
        )
      )
      revision ||= header?.revision ?? 0
      const last = kvs.at(-1)
      key = more && last !== undefined ? nextKey(last.key) : undefined
      if (key === undefined) yield* verifyRecords(pd)
      const bytes = kvs.reduce((sum, one) => sum + one.key.length + one.value.length, 1)
      limit = Math.min(pageKeysMax, 4 * kvs.length, Math.ceil((kvs.length * pageBytesWanted) / bytes))
      return yield* itemsOf(kvs.filter((one) => !isOwnKey(one.key, pd.clusterId)))
    })
  }

  /**
   * Restores etcd keys. A key that exists already keeps its value, because other programs may already use the
   * scheduler.
   */
  const write: KindData["write"] = Effect.fnUntraced(function* (items) {
    const live = items.filter(({ expiresAt }) => expiresAt === 0 || expiresAt > nowSeconds())
    const leases = new Map([[0, 0n]])
    for (const { expiresAt } of live) {
      if (leases.has(expiresAt)) continue
      const request = LeaseGrantRequest.create({ ttl: BigInt(Math.max(1, expiresAt - nowSeconds())) })
      leases.set(expiresAt, (yield* withRetries(callEtcd(pd, Lease.methods.LeaseGrant, request))).id)
    }
    const put = Effect.fnUntraced(function* ({ expiresAt, key, value }: Item) {
      if (value === undefined) return false
      const [present] = (yield* readKeys(pd, { key })).kvs
      if (present !== undefined) return Buffer.compare(present.value, value) === 0
      const request = PutRequest.create({ key, value, lease: leases.get(expiresAt) ?? 0n })
      return yield* Effect.as(withRetries(callEtcd(pd, KV.methods.Put, request)), true)
    })
    return (yield* Effect.filter(live, put, { concurrency: callsMax })).length
  })

  return { kind: "etcd", pages, write }
}
