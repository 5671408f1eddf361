/**
 * A workaround for Deno 2.9, whose process can crash when its HTTP/2 client reads a GOAWAY frame (denoland/deno#36788).
 * A channel on Deno names Deno in its user agent, and a stopping server closes such a connection without sending
 * GOAWAY.
 */
import type { HeaderList } from "./http2/HpackDecoder.ts"

const agent = "Deno"

export const agentOptions = "Deno" in globalThis ? { "grpc.primary_user_agent": agent } : {}

export const isOfDeno = (headers: HeaderList): boolean =>
  headers.some(([name, value]) => name === "user-agent" && value.startsWith(`${agent} `))
