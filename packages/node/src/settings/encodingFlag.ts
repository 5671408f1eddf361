/** The flag of the commands that read users' data files. */

import { TextDecoder } from "node:util"
import { Flag } from "effect/cli"
import { textFlag } from "./textFlag.ts"

/** Its value is the standard name of the encoding. */
export const encodingFlag: Flag.Flag<string> = textFlag("encoding").pipe(
  Flag.withDescription("The encoding of the file, such as utf-16le or windows-1252. The default is utf-8"),
  Flag.mapTryCatch(
    (label) => new TextDecoder(label).encoding,
    () => "the name of an encoding, such as utf-8, utf-16le, utf-16be or windows-1252"
  ),
  Flag.withDefault("utf-8")
)
