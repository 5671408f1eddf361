/**
 * The labels of a store come from its own settings and from an administrator's requests. Requested labels are kept in a
 * record, so that they survive the store's restart. If both sources set a key, the value that was set last wins, as in
 * PD.
 */
import { decode, encode, metapb, pdpb, type StoreId } from "@reefkv/wire"
import { Effect } from "effect"
import { isSameKey } from "../cluster/locations.ts"
import { isTombstone } from "../cluster/StoreInfo.ts"
import { schedulerError } from "../common/SchedulerError.ts"
import { whyNotLabelKey } from "../config/SchedulerConfig.ts"
import { checkBootstrapped, type Parts } from "../state/Parts.ts"

type Labels = ReadonlyArray<metapb.StoreLabel>

const labelsMax = 64
const valueForm = /^[\w./-]{0,253}$/

const recordKey = (storeId: StoreId): string => `store-labels/${storeId}`

/** Applies `changes` to `labels`. A change with an empty value removes the label. */
const changed = (labels: Labels, changes: Labels): Array<metapb.StoreLabel> => [
  ...labels.filter(({ key }) => !changes.some((change) => isSameKey(change.key, key))),
  ...changes.filter(({ value }) => value !== "")
]

const requestedLabels = ({ log }: Parts, storeId: StoreId) =>
  Effect.map(log.record(recordKey(storeId)), (record): Labels => (record ? decode(metapb.Store, record).labels : []))

/**
 * Returns the labels of a store that registers: the labels that were requested for it, overridden by its own labels.
 */
export const labelsAtStart = (parts: Parts, store: metapb.Store) =>
  Effect.map(requestedLabels(parts, store.id), (requested) =>
    requested.length === 0 ? store.labels : changed(requested, store.labels)
  )

const whyNotLabel = ({ key, value }: metapb.StoreLabel, at: number, all: Labels): string | undefined => {
  if (all.findIndex((other) => isSameKey(other.key, key)) !== at)
    return `the label ${JSON.stringify(key)} is given twice`
  if (valueForm.test(value)) return whyNotLabelKey(key)
  return `a label value can contain at most 253 letters, digits and "-_./", got ${JSON.stringify(value)}`
}

export const setStoreLabels = Effect.fnUntraced(function* (
  parts: Parts,
  storeId: StoreId,
  changes: Labels,
  options: { readonly replace: boolean }
) {
  const { cluster, log } = parts
  yield* checkBootstrapped(parts)
  const store = cluster.store(storeId)
  if (store === undefined) return yield* schedulerError("notFound", `store ${storeId} is not known`)
  if (isTombstone(store)) {
    return yield* schedulerError("refused", `store ${storeId} is a tombstone`, pdpb.ErrorType.STORE_TOMBSTONE)
  }
  // Do not validate the removal of an existing label. A store may have given itself a label of any form, and a request
  // must be able to remove it.
  const isRemoval = ({ key, value }: metapb.StoreLabel) =>
    value === "" && store.meta.labels.some((own) => own.key === key)
  const malformed = changes
    .filter((change) => !isRemoval(change))
    .map(whyNotLabel)
    .find((why) => why !== undefined)
  if (malformed !== undefined) return yield* schedulerError("refused", malformed)
  const meta = { ...store.meta, labels: changed(options.replace ? [] : store.meta.labels, changes) }
  if (meta.labels.length > labelsMax) return yield* schedulerError("refused", `a store has at most ${labelsMax} labels`)
  const requested = changed(options.replace ? [] : yield* requestedLabels(parts, storeId), changes)
  const value = encode(metapb.Store, metapb.Store.create({ id: storeId, labels: requested }))
  yield* log.write(
    [
      { type: "store", store: meta },
      { type: "record", key: recordKey(storeId), value }
    ],
    { sync: true }
  )
  // A heartbeat may have updated the store during the write.
  cluster.putStore({ ...(cluster.store(storeId) ?? store), meta })
  parts.wake()
})
