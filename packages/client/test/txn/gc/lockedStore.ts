/** A store with locks of old transactions, beside the PD of fakePd.ts. */
import { kvrpcpb } from "@reefkv/wire"
import { Effect } from "effect"
import { toBytes, toText } from "../../../src/contract/Bytes.ts"
import { TxnRequests } from "../../../src/txn/requests/TxnRequests.ts"
import { start } from "../history/fakePd.ts"

const scansMax = 50

/** `keys` are request keys in order. Each is locked by a transaction of its own. Regions begin at `splits`. */
export const withLocks = (keys: ReadonlyArray<Uint8Array>, splits: ReadonlyArray<string> = [], codec?) => {
  const t = start(true, codec)
  const locks = new Map(
    keys.map((key, i) => {
      const lockVersion = BigInt(i + 1)
      return [lockVersion, kvrpcpb.LockInfo.create({ key, primaryLock: key, lockVersion, lockTtl: 1 })]
    })
  )
  const store = {
    locks,
    /** Replies that replace the next answers to a scan, and to a question about a transaction. */
    scanReplies: [],
    statusReplies: [],
    /** The start key of each scan. */
    scanned: [],
    onScan: () => {}
  }
  const answers = {
    scanLock: ({ endKey, limit, startKey }) => {
      if (store.scanned.push(toText(startKey)) > scansMax) throw new Error("too many scans")
      store.onScan()
      const isInside = ({ key }) =>
        Buffer.compare(key, startKey) >= 0 && (endKey.length === 0 || Buffer.compare(key, endKey) < 0)
      return store.scanReplies.shift() ?? { locks: [...locks.values()].filter(isInside).slice(0, limit) }
    },
    checkTxnStatus: () => kvrpcpb.CheckTxnStatusResponse.create(store.statusReplies.shift()),
    resolveLock: ({ startVersion }) => {
      locks.delete(startVersion)
      return {}
    }
  }
  const regions = ["", ...splits].map((first, i) => ({ start: toBytes(first), end: toBytes(splits[i] ?? "") }))
  t.routing.runner.runUntil = (command) =>
    Effect.sync(() => {
      const region = regions.findLast((one) => Buffer.compare(one.start, command.key) <= 0)
      const { case: name, value } = command.transport.request(region)
      return { region, reply: { value: answers[name](value) } }
    })
  Object.setPrototypeOf(t.parts, new TxnRequests(t.routing, { nextDoubleUnsafe: () => 0.5 }, Effect.runFork))
  return Object.assign(t, { store })
}
