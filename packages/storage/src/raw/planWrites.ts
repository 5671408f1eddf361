/**
 * Builds the plan and the reply of a raw write. The responses of RawPut, RawBatchPut, RawDelete and RawBatchDelete all
 * have the same two fields.
 */
import type { errorpb } from "@reefkv/wire"
import type { Plan } from "../command/Command.ts"
import type { EntryWrite } from "./entries.ts"

export interface WriteResponse {
  regionError: errorpb.Error | undefined
  error: string
}

export const written: WriteResponse = { regionError: undefined, error: "" }
export const writeRefused = (error: string): WriteResponse => ({ regionError: undefined, error })
export const refusedWrite = (error: string): Plan<WriteResponse> => ({ type: "answer", reply: writeRefused(error) })
export const writeRegionError = (regionError: errorpb.Error): WriteResponse => ({ regionError, error: "" })

/**
 * Plans raw writes. With `forCas`, they are serialized with compare-and-swaps of the same keys. Without it, a put can
 * be applied between a swap's read and its write, and the swap then overwrites a value that it never compared.
 */
export const planWrites = (writes: ReadonlyArray<EntryWrite>, forCas: boolean): Plan<WriteResponse> => {
  if (writes.length === 0) return { type: "answer", reply: written }
  if (!forCas) return { type: "write", writes, reply: written }
  return { type: "atomic", keys: writes.map(({ key }) => key), run: () => ({ writes, reply: written }) }
}
