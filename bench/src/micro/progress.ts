/** Says what is being measured. A terminal gets one line that is overwritten, and a pipe gets a plain line for each step. */

export interface Progress extends Disposable {
  readonly show: (text: string) => void
}

type Output = Pick<NodeJS.WriteStream, "columns" | "isTTY"> & { readonly write: (text: string) => unknown }

const clearLine = "\r\x1b[K"

export const progressOn = (output: Output): Progress => {
  if (!output.isTTY) return { show: (text) => output.write(`  ${text}\n`), [Symbol.dispose]: () => {} }
  return {
    // Only the last row of a wrapped line could be cleared. A terminal without a size reports 0 columns.
    show: (text) => output.write(clearLine + text.slice(0, (output.columns || 80) - 1)),
    [Symbol.dispose]: () => output.write(clearLine)
  }
}
