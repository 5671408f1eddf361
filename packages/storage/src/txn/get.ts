/** KvGet: the value at a timestamp. */
import { EMPTY, kvrpcpb, services } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { orKeyError } from "../mvcc/KeyFailure.ts"
import { mvccKey } from "../mvcc/MvccKey.ts"
import { MvccReader } from "../mvcc/MvccReader.ts"
import { readKey, readOf } from "../mvcc/read.ts"
import { refusalOfRead } from "./checks.ts"

const { GetResponse } = kvrpcpb

export const kvGet: Command<kvrpcpb.GetRequest, kvrpcpb.GetResponse> = {
  method: services.Tikv.methods.KvGet,
  needs: ({ key }) => ({ right: "read", keys: [key] }),
  regionError: (regionError) => GetResponse.create({ regionError }),
  refused: (abort) => GetResponse.create({ error: kvrpcpb.KeyError.create({ abort }) }),
  plan: ({ context, key: user, needCommitTs, version }, env, reservation) => {
    const refusal = refusalOfRead(env, context, [user], version)
    if (refusal !== undefined) return { type: "answer", reply: GetResponse.create({ error: refusal }) }
    const key = mvccKey(user)
    return {
      type: "read",
      readTs: version,
      keys: [key.stored],
      reply: (view) =>
        orKeyError(
          () => {
            const found = readKey(new MvccReader(view), key, readOf(context, version, needCommitTs))
            reservation?.take(found?.value.length ?? 0)
            return GetResponse.create({
              value: found?.value ?? EMPTY,
              notFound: found === undefined,
              commitTs: needCommitTs && found !== undefined ? found.commitTs : 0n
            })
          },
          (error) => GetResponse.create({ error })
        )
    }
  }
}
