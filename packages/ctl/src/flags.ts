/** Flags and arguments that several commands have. */
import { Argument, Flag } from "effect/cli"
import { bytesArgument, bytesFlag } from "./keys.ts"

export const switchFlag = (name: string, description: string) =>
  Flag.Boolean(name).pipe(Flag.withDescription(description), Flag.withDefault(false))

export const keyArgument = bytesArgument("key").pipe(
  Argument.withDescription("The key as text, as escaped text, or in hex after 0x")
)

export const rangeFlags = {
  start: bytesFlag("start").pipe(Flag.withDescription("Begin with this key"), Flag.optional),
  end: bytesFlag("end").pipe(Flag.withDescription("Stop before this key"), Flag.optional),
  prefix: bytesFlag("prefix").pipe(
    Flag.withDescription("Read only the keys with this prefix. Not allowed with --start or --end"),
    Flag.optional
  )
}

/** A flag for a whole number within bounds. Any other number is an invalid argument, before any request is sent. */
export const countFlag = (name: string, least: number, most?: number) =>
  Flag.Int(name).pipe(
    Flag.filter(
      (count) => count >= least && count <= (most ?? count),
      (count) => `expected ${most === undefined ? `at least ${least}` : `${least} to ${most}`}, got ${count}`
    )
  )
