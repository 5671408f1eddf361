/**
 * The commands of the scripts in testdata/mvcc. Each one runs an action of `src/mvcc` on one store and writes its result.
 * A timestamp is a millisecond, with a counter if it is not 0: `100` or `100.1`. Keys have one letter.
 *
 *     prewrite 10 a=1 -b           puts a and deletes b; primary=, ttl=, min=, mode=async|once, secondaries=
 *     commit 10 20 a b             rollback 10 a          lock 10 a for=15
 *     status 10 a now=5000         the end of transaction 10, by its primary key; caller=, unknown=rollback
 *     secondaries 10 a b           get 30 a               gc 100            dump
 */
import { MemoryDisk, makeMemoryEngine } from "@reefkv/engine-memory"
import {
  composeTimestamp,
  decodeMemcomparable,
  hex,
  keyOfVersioned,
  kvrpcpb,
  TIMESTAMP_MAX,
  timestampOf
} from "@reefkv/wire"
import type { Command } from "../../../core/test/raft/support/script.ts"
import { commitKey } from "../../src/mvcc/commit.ts"
import { KeyFailure } from "../../src/mvcc/KeyFailure.ts"
import { decodeLock } from "../../src/mvcc/LockRecord.ts"
import { mvccKey } from "../../src/mvcc/MvccKey.ts"
import { MvccReader } from "../../src/mvcc/MvccReader.ts"
import { MvccTxn } from "../../src/mvcc/MvccTxn.ts"
import { lockPessimistically } from "../../src/mvcc/pessimisticLock.ts"
import { prewrite } from "../../src/mvcc/prewrite.ts"
import { readKey, readOf } from "../../src/mvcc/read.ts"
import { rollbackKey } from "../../src/mvcc/rollback.ts"
import { TxnMemory } from "../../src/mvcc/TxnMemory.ts"
import { checkSecondaryLocks, checkTxnStatus } from "../../src/mvcc/txnStatus.ts"
import { decodeWrite, isProtectedRollback } from "../../src/mvcc/WriteRecord.ts"
import { MemoryRouter } from "../../src/testing/MemoryRouter.ts"
import { garbageOf } from "./garbage.ts"
import { bytes, text, wholeRegion } from "./world.ts"

const logicalBits = 18n
const tsOf = (word: string | undefined): bigint => {
  const [ms, logical = "0"] = (word ?? "0").split(".")
  return composeTimestamp(Number(ms), Number(logical))
}
const shown = (ts: bigint): string => {
  const logical = ts & ((1n << logicalBits) - 1n)
  return `${ts >> logicalBits}${logical === 0n ? "" : `.${logical}`}`
}
const valueOf = (value: Uint8Array | undefined): string => (value === undefined ? "" : ` "${text(value)}"`)

export class MvccStage {
  private readonly engine = makeMemoryEngine({ disk: new MemoryDisk() })
  private readonly router = new MemoryRouter(this.engine, [wholeRegion()], { storeId: 1 })
  private readonly memory = new TxnMemory()

  run(command: Command): ReadonlyArray<string> {
    try {
      return this.act(command)
    } catch (error) {
      if (!(error instanceof KeyFailure)) throw error
      throw new Error(error.message.replace(/\d{6,}/g, (ts) => shown(BigInt(ts))))
    }
  }

  private act({ name, options, words }: Command): ReadonlyArray<string> {
    const [first = "", ...rest] = words
    const ts = tsOf(first)
    const option = (wanted: string): bigint => tsOf(options.get(wanted))
    const keys = rest.map((word) => mvccKey(bytes(word)))
    switch (name) {
      case "prewrite":
        return this.prewrite(ts, rest, options)
      case "commit":
        return this.writing(ts, (txn) => {
          for (const key of keys.slice(1)) commitKey(txn, key, tsOf(rest[0]))
          return []
        })
      case "rollback":
        return this.writing(ts, (txn) => {
          for (const key of keys) rollbackKey(txn, key, { isProtected: false })
          return []
        })
      case "lock":
        return this.writing(ts, (txn) => {
          const request = kvrpcpb.PessimisticLockRequest.create({
            primaryLock: bytes(rest[0] ?? ""),
            startVersion: ts,
            forUpdateTs: options.has("for") ? option("for") : ts,
            lockTtl: 3_000,
            returnValues: true
          })
          return rest.map((key) => {
            const mutation = kvrpcpb.Mutation.create({ op: kvrpcpb.Op.PessimisticLock, key: bytes(key) })
            return `${key} locked, value${valueOf(lockPessimistically(txn, request, mutation, this.memory).value) || " none"}`
          })
        })
      case "status":
        return this.writing(ts, (txn) => {
          const request = kvrpcpb.CheckTxnStatusRequest.create({
            primaryKey: bytes(rest[0] ?? ""),
            lockTs: ts,
            callerStartTs: option("caller"),
            currentTs: option("now"),
            rollbackIfNotExist: options.get("unknown") === "rollback"
          })
          const status = checkTxnStatus(txn, request)
          if (status.type === "committed") return [`committed at ${shown(status.commitTs)}`]
          if (status.type !== "locked") return [status.type]
          return [
            `locked, commits from ${shown(status.lock.minCommitTs)} on${status.isPushed ? ", the reader may pass" : ""}`
          ]
        })
      case "secondaries":
        return this.writing(ts, (txn) => {
          const { commitTs, locks } = checkSecondaryLocks(
            txn,
            rest.map((key) => bytes(key))
          )
          if (locks.length > 0) return [`all locked: ${locks.map(({ minCommitTs }) => shown(minCommitTs)).join(" ")}`]
          return [commitTs === 0n ? "rolled back" : `committed at ${shown(commitTs)}`]
        })
      case "get": {
        this.memory.onRead(ts)
        const reader = new MvccReader(this.engine.latest)
        return keys.map(
          (key) => `${text(key.user)}${valueOf(readKey(reader, key, readOf(undefined, ts))?.value) || " none"}`
        )
      }
      case "gc": {
        const { keys: dirty, writes } = garbageOf(this.engine.latest, ts)
        this.write(writes)
        return [`${dirty.length} keys`]
      }
      case "dump":
        return this.dump()
      default:
        throw new Error(`unknown command ${name}`)
    }
  }

  private prewrite(
    ts: bigint,
    words: ReadonlyArray<string>,
    options: ReadonlyMap<string, string>
  ): ReadonlyArray<string> {
    const deletes = words.map((word) => kvrpcpb.Mutation.create({ op: kvrpcpb.Op.Del, key: bytes(word.slice(1)) }))
    const puts = [...options]
      .filter(([key]) => key.length === 1)
      .map(([key, value]) => kvrpcpb.Mutation.create({ op: kvrpcpb.Op.Put, key: bytes(key), value: bytes(value) }))
    const mutations = [...puts, ...deletes]
    const mode = options.get("mode")
    const request = kvrpcpb.PrewriteRequest.create({
      mutations,
      startVersion: ts,
      primaryLock: options.has("primary") ? bytes(options.get("primary") ?? "") : (mutations[0]?.key ?? bytes("")),
      lockTtl: Number(options.get("ttl") ?? 3_000),
      minCommitTs: tsOf(options.get("min")),
      useAsyncCommit: mode === "async",
      tryOnePc: mode === "once",
      secondaries: [...(options.get("secondaries") ?? "")].map(bytes)
    })
    return this.writing(ts, (txn) => {
      const { errors, minCommitTs, onePcCommitTs } = prewrite(txn, request, {
        memory: this.memory,
        commitTsMax: TIMESTAMP_MAX
      })
      const [error] = errors
      if (error !== undefined) throw new Error(say(error))
      if (onePcCommitTs !== 0n) return [`committed at ${shown(onePcCommitTs)}`]
      return minCommitTs === 0n ? [] : [`commits from ${shown(minCommitTs)} on`]
    })
  }

  private writing(startTs: bigint, act: (txn: MvccTxn) => ReadonlyArray<string>): ReadonlyArray<string> {
    const txn = new MvccTxn(new MvccReader(this.engine.latest), startTs)
    const said = act(txn)
    this.write(txn.writes)
    return said
  }

  private write(commands: MvccTxn["writes"]): void {
    const header = { regionId: 1, epoch: { confVer: 1, version: 1 }, peer: undefined, term: 0, deadlineMs: 0 }
    if (commands.length > 0) this.router.write({ header, commands }, () => {})
  }

  /** Every record with its bytes. */
  private dump(): ReadonlyArray<string> {
    const lines: Array<string> = []
    const { latest } = this.engine
    const all = { ...everything, limit: Number.MAX_SAFE_INTEGER }
    latest.scan("lock", all, (stored, value) => {
      const lock = decodeLock(value)
      const parts = [
        `lock    ${text(decodeMemcomparable(stored))}`,
        `${lock.type}${valueOf(lock.shortValue)} of ${shown(lock.startTs)}`,
        `primary ${text(lock.primary)}`,
        ...(lock.minCommitTs === 0n ? [] : [`commits from ${shown(lock.minCommitTs)} on`]),
        ...(lock.secondaries === undefined ? [] : [`async [${lock.secondaries.map(text).join(" ")}]`]),
        ...(lock.rollbacks ?? []).map((rollback) => `also rolled back: ${shown(rollback)}`)
      ]
      lines.push(`${parts.join(", ")}  ${hex(value)}`)
      return true
    })
    latest.scan("write", all, (versioned, value) => {
      const write = decodeWrite(value)
      const kind = isProtectedRollback(write) ? "protected rollback" : `${write.type}${valueOf(write.shortValue)}`
      const overlapped = write.hasOverlappedRollback ? ", also a rollback" : ""
      const key = text(decodeMemcomparable(keyOfVersioned(versioned)))
      lines.push(
        `write   ${key}@${shown(timestampOf(versioned))} ${kind} of ${shown(write.startTs)}${overlapped}  ${hex(value)}`
      )
      return true
    })
    return lines.length === 0 ? ["nothing"] : lines
  }
}

const everything = { start: new Uint8Array(), end: new Uint8Array() }

const say = ({ abort, alreadyExist, conflict, locked, retryable }: kvrpcpb.KeyError): string => {
  if (locked !== undefined) return `${text(locked.key)} is locked by ${shown(locked.lockVersion)}`
  if (conflict !== undefined)
    return `conflict: ${text(conflict.key)} has a version of ${shown(conflict.conflictCommitTs)}`
  if (alreadyExist !== undefined) return `${text(alreadyExist.key)} exists`
  return abort || retryable
}
