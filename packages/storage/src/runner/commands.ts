/**
 * The table of all commands. To add a command, add a line here. The unary gRPC methods, the cases of BatchCommands, the
 * embedded store and the simulator are all derived from this table.
 */
import type { Method } from "@reefkv/wire"
import { splitRegion } from "../admin/splitRegion.ts"
import { unsafeDestroyRange } from "../admin/unsafeDestroyRange.ts"
import { readBlock } from "../backup/readBlock.ts"
import { type BatchMember, batchMember } from "../command/batchMember.ts"
import type { Command, CommandRequest } from "../command/Command.ts"
import { rawBatchDelete } from "../raw/batchDelete.ts"
import { rawBatchGet } from "../raw/batchGet.ts"
import { rawBatchPut } from "../raw/batchPut.ts"
import { rawChecksum } from "../raw/checksum.ts"
import { rawCompareAndSwap } from "../raw/compareAndSwap.ts"
import { rawDelete } from "../raw/delete.ts"
import { rawDeleteRange } from "../raw/deleteRange.ts"
import { rawGet } from "../raw/get.ts"
import { rawGetKeyTtl } from "../raw/getKeyTtl.ts"
import { rawPut } from "../raw/put.ts"
import { rawBatchScan, rawScan } from "../raw/scan.ts"
import { kvBatchGet } from "../txn/batchGet.ts"
import { kvBufferBatchGet } from "../txn/bufferBatchGet.ts"
import { kvCommit } from "../txn/commit.ts"
import { kvDeleteRange } from "../txn/deleteRange.ts"
import { kvFlush } from "../txn/flush.ts"
import { kvGet } from "../txn/get.ts"
import { getLockWaitInfo } from "../txn/lockWaitInfo.ts"
import { mvccGetByKey } from "../txn/mvccGetByKey.ts"
import { mvccGetByStartTs } from "../txn/mvccGetByStartTs.ts"
import { kvPessimisticLock } from "../txn/pessimisticLock.ts"
import { kvPessimisticRollback } from "../txn/pessimisticRollback.ts"
import { kvPrewrite } from "../txn/prewrite.ts"
import { kvRead } from "../txn/read.ts"
import { kvResolveLock } from "../txn/resolveLock.ts"
import { kvBatchRollback, kvCleanup } from "../txn/rollback.ts"
import { kvScan } from "../txn/scan.ts"
import { kvScanLock } from "../txn/scanLock.ts"
import { kvTxnHeartBeat } from "../txn/txnHeartBeat.ts"
import { kvCheckSecondaryLocks, kvCheckTxnStatus } from "../txn/txnStatus.ts"

export type UseCommand<A> = <Request extends CommandRequest, Response>(
  command: Command<Request, Response>,
  /** The command's case in BatchCommands, if it can be batched. */
  batch?: BatchMember<Request, Response>
) => A

/**
 * Calls `use` for each command. A generic callback preserves each command's request and response types, which an array
 * would lose.
 */
export const everyCommand = <A>(use: UseCommand<A>): ReadonlyArray<A> => [
  use(rawGet, batchMember("rawGet")),
  use(rawBatchGet, batchMember("rawBatchGet")),
  use(rawPut, batchMember("rawPut")),
  use(rawBatchPut, batchMember("rawBatchPut")),
  use(rawDelete, batchMember("rawDelete")),
  use(rawBatchDelete, batchMember("rawBatchDelete")),
  use(rawDeleteRange, batchMember("rawDeleteRange")),
  use(rawScan, batchMember("rawScan")),
  use(rawBatchScan, batchMember("rawBatchScan")),
  use(rawGetKeyTtl),
  use(rawCompareAndSwap),
  use(rawChecksum),
  use(kvGet, batchMember("get")),
  use(kvBatchGet, batchMember("batchGet")),
  use(kvScan, batchMember("scan")),
  use(kvRead, batchMember("read")),
  use(kvPrewrite, batchMember("prewrite")),
  use(kvCommit, batchMember("commit")),
  use(kvBatchRollback, batchMember("batchRollback")),
  use(kvCleanup, batchMember("cleanup")),
  use(kvCheckTxnStatus, batchMember("checkTxnStatus")),
  use(kvCheckSecondaryLocks, batchMember("checkSecondaryLocks")),
  use(kvTxnHeartBeat, batchMember("txnHeartBeat")),
  use(kvPessimisticLock, batchMember("pessimisticLock")),
  use(kvPessimisticRollback, batchMember("pessimisticRollback")),
  use(kvResolveLock, batchMember("resolveLock")),
  use(kvScanLock, batchMember("scanLock")),
  use(kvDeleteRange, batchMember("deleteRange")),
  use(kvFlush, batchMember("flush")),
  use(kvBufferBatchGet, batchMember("bufferBatchGet")),
  use(getLockWaitInfo),
  use(mvccGetByKey),
  use(mvccGetByStartTs),
  use(readBlock),
  use(splitRegion),
  use(unsafeDestroyRange)
]

const byMethod = new Map(everyCommand<readonly [string, unknown]>((command) => [command.method.path, command]))

/** The command that serves a method; undefined when none does. */
export const commandOf = <Request extends CommandRequest, Response>(
  method: Method<Request, Response>
): Command<Request, Response> | undefined =>
  // The cast is safe, because a path identifies one method, and a command has the types of its method.
  byMethod.get(method.path) as Command<Request, Response> | undefined
