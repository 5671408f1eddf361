/**
 * Compiles a reader for a shape that occurs very often. It compares the names without a loop, and reads short texts and
 * small integers itself. These rules hold:
 *
 * 1. The code consists of the fixed pieces below and of integers. It never contains stored text.
 * 2. A reader returns exactly what decodePlain.ts would. It leaves all other items to that decoder, and at the first name
 *    that differs, the rest of the object too. So no byte is decoded twice.
 * 3. A reader compares each position with `end`, because the decoder's buffer still holds earlier values there.
 */
import type { ShapeField, ShapeReader } from "./ShapeField.ts"

/** What a reader needs of the decoder. */
export interface DecoderParts {
  readonly bytes: Uint8Array
  readonly view: DataView
  readonly notPlain: symbol
  position(): number
  moveTo(at: number): void
  item(depth: number): unknown
  textAt(start: number, end: number): unknown
  /** Reads the fields after `matched`. `values` has the `count` values so far. */
  fieldsAfter(matched: ShapeField, values: Array<unknown>, count: number, depth: number): unknown
}

const nameDiffers = ({ lastMask, length, words }: ShapeField): string =>
  words.reduce(
    (code, word, i) => `${code}||(view.getInt32(at+${4 * i},true)&${i === length >> 2 ? lastMask : -1})!==${word}`,
    `${length}>end-at`
  )

/** The initial bytes 96 to 119 hold the length of a text, and after 120 the next byte does. */
const shortText = `if(n>=96&&n<=120){n=n<120?n-96:bytes[++at];at+=1+n;if(at>end)return notPlain;v=textAt(at-n,at)}else`
/** An integer below 24 is its initial byte. One byte follows after 24, and two after 25. */
const smallInteger = `if(n<24){v=n;at++}else if(n<26){v=n<25?bytes[at+1]:view.getUint16(at+1);at+=n-22}else`
const anyItem = `{moveTo(at);v=item(depth);at=position()}if(at>end||typeof v==="symbol")return notPlain;`

/** `sample` has the values of one object, whose types choose the fast paths. Throws where generating code is forbidden. */
export const compileReader = (
  decoder: DecoderParts,
  fields: ReadonlyArray<ShapeField>,
  sample: ReadonlyArray<unknown>
): ShapeReader => {
  const values = fields.map((_, i) => `v${i}`).join()
  const steps = fields.map((field, i) => {
    const check = i === 0 ? "" : `count=${i};if(${nameDiffers(field)})break known;`
    const fastPath = typeof sample[i] === "string" ? shortText : typeof sample[i] === "number" ? smallInteger : ""
    return `${check}at+=${field.length};n=bytes[at];${fastPath}${anyItem}v${i}=v;`
  })
  const code = `const{bytes,view,notPlain,position,moveTo,item,textAt,fieldsAfter}=decoder,{create}=fields.at(-1)
return(at,end,depth)=>{let n,v,count,${values}
known:{${steps.join("")}moveTo(at);return create([${values}])}
moveTo(at);return fieldsAfter(fields[count-1],[${values}],count,depth)}`
  return new Function("decoder", "fields", code)(decoder, fields) as ShapeReader
}
