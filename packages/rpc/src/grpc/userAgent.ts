/**
 * The user agent of a channel: `reefkv/0.14.0`, to which grpc-js appends its own name. It announces the client's release.
 * HTTP/2 sends a repeated header as an index of one byte.
 *
 * On Deno the user agent begins with `Deno`. That is a workaround for Deno 2.9, whose process can crash when its HTTP/2
 * client reads a GOAWAY frame (denoland/deno#36788). A stopping server closes such a connection without sending GOAWAY.
 */
import { RELEASE } from "@reefkv/wire"
import type { HeaderList } from "./http2/HpackDecoder.ts"

const denoPrefix = "Deno "

export const userAgent = `${"Deno" in globalThis ? denoPrefix : ""}reefkv/${RELEASE}`

export const isOfDeno = (headers: HeaderList): boolean =>
  headers.some(([name, value]) => name === "user-agent" && value.startsWith(denoPrefix))
