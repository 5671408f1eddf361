/** Transactions of one store, with timestamps that the test chooses. */
import { kvrpcpb, services } from "@reefkv/wire"
import type { StorageConfig } from "../../src/command/StorageConfig.ts"
import { commandOf } from "../../src/runner/commands.ts"
import { bytes, makeWorld, text, type World } from "./world.ts"

const methods = services.Tikv.methods

export interface TxnWorld extends World {
  /** Undefined deletes the key. Returns the errors. */
  readonly prewrite: (
    startTs: number,
    changes: Readonly<Record<string, string | undefined>>,
    part?: Partial<kvrpcpb.PrewriteRequest>
  ) => Promise<kvrpcpb.PrewriteResponse>
  readonly commit: (startTs: number, commitTs: number, keys: ReadonlyArray<string>) => Promise<kvrpcpb.CommitResponse>
  readonly lock: (
    startTs: number,
    key: string,
    part?: Partial<kvrpcpb.PessimisticLockRequest>
  ) => Promise<kvrpcpb.PessimisticLockResponse>
  readonly rollback: (startTs: number, keys: ReadonlyArray<string>) => Promise<kvrpcpb.BatchRollbackResponse>
  readonly get: (key: string, ts: number, part?: Partial<kvrpcpb.GetRequest>) => Promise<string | undefined>
  /** `key=value`, or `error` for a pair with an error, such as a lock. */
  readonly scan: (ts: number, part?: Partial<kvrpcpb.ScanRequest>) => Promise<ReadonlyArray<string>>
}

export const makeTxnWorld = async (
  config: Partial<StorageConfig> = {},
  options?: Parameters<typeof makeWorld>[1]
): Promise<TxnWorld> => {
  const world = await makeWorld({ apiVersion: "V1", ...config }, options)
  const call = <Request extends { readonly context: kvrpcpb.Context | undefined }, Response>(
    method: Parameters<typeof commandOf<Request, Response>>[0],
    part: Partial<Request>
  ): Promise<Response> => {
    const command = commandOf(method)
    if (command === undefined) throw new Error(`${method.name} is not served`)
    return world.call(command, method.request.create({ context: world.context(), ...part }))
  }
  return {
    ...world,
    prewrite: (startTs, changes, part) =>
      call(methods.KvPrewrite, {
        startVersion: BigInt(startTs),
        primaryLock: bytes(Object.keys(changes)[0] ?? ""),
        lockTtl: 3_000,
        mutations: Object.entries(changes).map(([key, value]) =>
          kvrpcpb.Mutation.create({
            op: value === undefined ? kvrpcpb.Op.Del : kvrpcpb.Op.Put,
            key: bytes(key),
            value: bytes(value ?? "")
          })
        ),
        ...part
      }),
    commit: (startTs, commitTs, keys) =>
      call(methods.KvCommit, {
        startVersion: BigInt(startTs),
        commitVersion: BigInt(commitTs),
        keys: keys.map(bytes)
      }),
    lock: (startTs, key, part) =>
      call(methods.KvPessimisticLock, {
        startVersion: BigInt(startTs),
        forUpdateTs: BigInt(startTs),
        primaryLock: bytes(key),
        lockTtl: 3_000,
        mutations: [kvrpcpb.Mutation.create({ op: kvrpcpb.Op.PessimisticLock, key: bytes(key) })],
        ...part
      }),
    rollback: (startTs, keys) =>
      call(methods.KvBatchRollback, { startVersion: BigInt(startTs), keys: keys.map(bytes) }),
    get: async (key, ts, part) => {
      const { error, notFound, value } = await call(methods.KvGet, { key: bytes(key), version: BigInt(ts), ...part })
      if (error !== undefined)
        throw new Error(JSON.stringify(error, (_, part) => (typeof part === "bigint" ? String(part) : part)))
      return notFound ? undefined : text(value)
    },
    scan: async (ts, part) => {
      const { pairs } = await call(methods.KvScan, { version: BigInt(ts), limit: 1_000, ...part })
      return pairs.map(({ error, key, value }) => (error === undefined ? `${text(key)}=${text(value)}` : "error"))
    }
  }
}
