/**
 * Checks that the parents of new or changed rows exist. The commit depends only on the existence of each parent, so a
 * concurrent update of a parent causes no conflict.
 */
import type { StoreTransaction } from "@reefkv/client"
import { CollectionError, explainMissingRight } from "../../errors/errors.ts"
import { type KeyPart, problemOf, unpackKey } from "../../format/key.ts"
import { describeKey, shown } from "../../format/shown.ts"
import { type Reader, read, smallReadMax } from "../../store/read.ts"
import { TimeSlices } from "../../time/TimeSlices.ts"
import { errorFieldOf, shownFields, shownReference } from "../definitions/references.ts"
import type { Target } from "../shapes/Target.ts"
import { canBeParent, type ParentLink } from "./parentLinks.ts"
import { refusalBetween } from "./selfRefusals.ts"

type Links = ReadonlyArray<ParentLink>

/** Rejects with the error of the first link that has no parent. */
export const checkParents = async (txn: StoreTransaction, target: Target, links: Links): Promise<void> => {
  const slices = links.length > smallReadMax ? new TimeSlices() : undefined
  if (slices !== undefined) txn.allowTimeFor(2 * links.length, 0)
  const view = txn.unrecordedView()
  try {
    for (let at = 0; at < links.length; at += smallReadMax) {
      const page = links.slice(at, at + smallReadMax)
      if (slices !== undefined) await slices.before(page.length)
      const parents = await readParents(view, target, page)
      for (const [i, link] of page.entries()) {
        if (canBeParent(parents[i])) txn.relyOnPresence(link.key)
        else {
          // Record the read, because a serializable transaction may catch the error and act on it.
          txn.recordRead(link.key, parents[i])
          const fault = parents[i] === undefined ? "does not exist" : "has a ttl"
          throw refusalBetween(link.reference.parent, missingParent(target, link, fault))
        }
      }
    }
  } finally {
    view.release()
  }
}

const readParents = async (
  view: Reader,
  { collection }: Target,
  links: Links
): Promise<ReadonlyArray<Uint8Array | undefined>> => {
  const keys = links.map(({ key }) => key)
  const [first] = keys
  try {
    return first !== undefined && keys.length === 1 ? [await read(view, first)] : await read(view, keys)
  } catch (error) {
    const what = [...new Set(links.map(({ reference }) => shownReference(reference)))].join(" and ")
    throw explainMissingRight(error, collection, `checking ${what} needs the right to read the parent`)
  }
}

const missingParent = (target: Target, { packed, parts, reference }: ParentLink, fault: string): CollectionError => {
  const isKey = parts.every((part) => problemOf(part) === undefined)
  const key = isKey ? describeKey(parts as ReadonlyArray<KeyPart>) : `[${parts.map((part) => shown(part)).join(", ")}]`
  const problem = `${shownFields(reference.fields)} refers to ${reference.parent}${key}, which ${fault}`
  return new CollectionError("missing-parent", problem, {
    collection: target.collection,
    key: unpackKey(packed, target.keyTypes),
    field: errorFieldOf(reference)
  })
}
