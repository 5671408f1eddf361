/** The common part of the commands that change given keys for one transaction. */
import { type errorpb, kvrpcpb } from "@reefkv/wire"
import type { Command, CommandRequest, Environment, Outcome, UnconfirmedCommit } from "../command/Command.ts"
import type { Needs } from "../command/Needs.ts"
import type { StorageConfig } from "../command/StorageConfig.ts"
import { errorText, type TransactionStepName, type TxnResponse } from "../command/TransactionSteps.ts"
import { orKeyError } from "../mvcc/KeyFailure.ts"
import { type MvccKey, mvccKey } from "../mvcc/MvccKey.ts"
import { MvccReader } from "../mvcc/MvccReader.ts"
import { MvccTxn } from "../mvcc/MvccTxn.ts"
import { refusalOf } from "./checks.ts"

export interface TxnCommand<Request extends CommandRequest, Response extends TxnResponse> {
  readonly method: Command<Request, Response>["method"]
  readonly keysOf: (request: Request) => ReadonlyArray<Uint8Array>
  readonly startTsOf: (request: Request) => bigint
  /** Returns `AtomicPlan.readTs`, if the request has a later timestamp than its start. */
  readonly readTsOf?: (request: Request) => bigint | undefined
  /** Validates the parts of the request other than the keys from `keysOf`, which are always validated. */
  readonly refusalOf?: (request: Request, config: StorageConfig) => kvrpcpb.KeyError | undefined
  /** Returns the access rights that the request needs. The default is write access to the keys from `keysOf`. */
  readonly needs?: (request: Request) => Needs
  readonly regionError: (error: errorpb.Error) => Response
  readonly failed: (error: kvrpcpb.KeyError) => Response
  /** The command's name in step events. Without it, the command emits no events. */
  readonly step?: TransactionStepName
  readonly primaryOf?: (request: Request) => Uint8Array
  readonly isOnePhase?: (response: Response) => boolean
  /** Holds back the writes of `run` if their timestamp may be far in the future. See farWrites.ts. */
  readonly far?: (
    txn: MvccTxn,
    env: Environment,
    failed: (error: kvrpcpb.KeyError) => Response,
    request: Request,
    keys: ReadonlyArray<MvccKey>
  ) => UnconfirmedCommit<Response> | undefined
  /** Returns the lock whose removal the request awaits before it runs again. It is asked only if nothing is written. */
  readonly waitOf?: (request: Request, reply: Response) => Outcome<Response>["wait"]
  /** Returns the mutations of a command that can write values. On a full disk, a request with values is refused. */
  readonly mutationsOf?: (request: Request) => ReadonlyArray<kvrpcpb.Mutation>
  /**
   * Adds writes to `txn`, and returns the reply. If it throws KeyFailure, nothing is written. `keys` are the keys from
   * `keysOf`.
   */
  readonly run: (
    txn: MvccTxn,
    request: Request,
    env: Environment,
    keys: ReadonlyArray<MvccKey>,
    ignoresPending: boolean
  ) => Response
}

const hasValue = ({ op }: kvrpcpb.Mutation): boolean => op === kvrpcpb.Op.Put || op === kvrpcpb.Op.Insert

const readInFuture = (aheadMs: number): kvrpcpb.KeyError =>
  kvrpcpb.KeyError.create({
    abort:
      `this store has served a read at a timestamp that is ${aheadMs} ms in the future, so an async or one-phase ` +
      "commit would be invisible until then. This request wrote nothing. Retry after that time, or commit in two phases"
  })

export const txnCommand = <Request extends CommandRequest, Response extends TxnResponse>(
  command: TxnCommand<Request, Response>
): Command<Request, Response> => ({
  method: command.method,
  needs: command.needs ?? ((request) => ({ right: "write", keys: command.keysOf(request) })),
  ...(command.step === undefined
    ? {}
    : {
        shape: {
          step: command.step,
          startTsOf: command.startTsOf,
          keysOf: command.keysOf,
          ...(command.primaryOf === undefined ? {} : { primaryOf: command.primaryOf }),
          ...(command.isOnePhase === undefined ? {} : { isOnePhase: command.isOnePhase }),
          errorOf: errorText
        }
      }),
  regionError: command.regionError,
  refused: (abort) => command.failed(kvrpcpb.KeyError.create({ abort })),
  plan: (request, env) => {
    const keys = command.keysOf(request)
    const refusal = refusalOf(env.config, request.context, keys) ?? command.refusalOf?.(request, env.config)
    if (refusal !== undefined) return { type: "answer", reply: command.failed(refusal) }
    const mvccKeys = keys.map(mvccKey)
    return {
      type: "atomic",
      keys: mvccKeys.map((key) => key.stored),
      readTs: command.readTsOf?.(request) ?? command.startTsOf(request),
      isAllowedOnFullDisk: command.mutationsOf?.(request).some(hasValue) !== true,
      run: (view, bounds, ignoresPending = false) => {
        const txn = new MvccTxn(new MvccReader(view), command.startTsOf(request), [], bounds)
        return orKeyError<Outcome<Response>>(
          () => {
            const reply = command.run(txn, request, env, mvccKeys, ignoresPending)
            const { isCommitTsCalculated, isPartial, startTs, unconfirmedTs: ts, writes } = txn
            return {
              reply,
              writes,
              isPartial,
              wait: writes.length === 0 ? command.waitOf?.(request, reply) : undefined,
              commitsAfterTs: isCommitTsCalculated ? startTs : undefined,
              unconfirmed:
                ts === undefined
                  ? command.far?.(txn, env, command.failed, request, mvccKeys)
                  : {
                      ts,
                      isPending: !ignoresPending && ts === env.txnMemory.pendingTs,
                      onFuture: (aheadMs) => command.failed(readInFuture(aheadMs))
                    }
            }
          },
          (error) => ({ reply: command.failed(error), writes: [] })
        )
      }
    }
  }
})
