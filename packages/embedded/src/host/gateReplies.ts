/** The replies that the write gate sends instead of passing a request to the store. */
import type { Command, CommandRequest } from "@reefkv/storage"
import { errorpb } from "@reefkv/wire"

export interface Obstacle {
  /** True if the request fails at once, false if its client should retry. */
  readonly isFinal: boolean
  readonly message: string
}

export type Reply = <Request extends CommandRequest, Response>(command: Command<Request, Response>) => Response

export const regionError =
  (fields: Partial<errorpb.Error>): Reply =>
  (command) =>
    command.regionError(errorpb.Error.create(fields))

export const replyTo = ({ isFinal, message }: Obstacle): Reply =>
  isFinal
    ? (command) => command.refused(message)
    : regionError({ message, recoveryInProgress: errorpb.RecoveryInProgress.create() })
