export interface Span {
  readonly text: string
  readonly isCode: boolean
}

/** Splits a text at each pair of backticks, which marks a command or a setting. An unpaired backtick stays as text. */
export const codeSpans = (text: string): ReadonlyArray<Span> =>
  text.split(/`([^`]+)`/).flatMap((part, at) => (part === "" ? [] : [{ text: part, isCode: at % 2 === 1 }]))
