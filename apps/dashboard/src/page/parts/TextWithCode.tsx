import { codeSpans } from "./codeSpans.ts"

/** Shows a text of the server with its spans in backticks as code. Every span is rendered as text, never as HTML. */
export const TextWithCode = ({ text }: { readonly text: string }) =>
  codeSpans(text).map((span, at) =>
    // biome-ignore lint/suspicious/noArrayIndexKey: spans may repeat, and have no state.
    span.isCode ? <code key={at}>{span.text}</code> : span.text
  )
