/** Unicode forms of common Latin letters. The engine's tables would make a seed depend on the engine's version. */

/** Each combining mark, with the letters that it combines with and the results. */
const marks: readonly (readonly [mark: string, plain: string, accented: string])[] = [
  ['\u0300', 'aeiouAEIOU', 'àèìòùÀÈÌÒÙ'],
  ['\u0301', 'aeiouyAEIOUY', 'áéíóúýÁÉÍÓÚÝ'],
  ['\u0302', 'aeiouAEIOU', 'âêîôûÂÊÎÔÛ'],
  ['\u0303', 'anoANO', 'ãñõÃÑÕ'],
  ['\u0308', 'aeiouyAEIOU', 'äëïöüÿÄËÏÖÜ'],
  ['\u030a', 'auAU', 'åůÅŮ'],
  ['\u030c', 'cenrszCENRSZ', 'čěňřšžČĚŇŘŠŽ'],
  ['\u0327', 'csCS', 'çşÇŞ'],
]

/** Writes each accent as a combining mark, like NFD. */
export function decomposed(text: string): string {
  return text.replace(/[\u00c0-\u017f]/g, letter => {
    const row = marks.find(([, , accented]) => accented.includes(letter))
    return row === undefined ? letter : row[1].charAt(row[2].indexOf(letter)) + row[0]
  })
}

/** Writes a letter and its mark as one character, like NFC. */
export function composed(text: string): string {
  return text.replace(/([a-z])([\u0300-\u036f])/gi, (both, letter: string, found: string) => {
    const row = marks.find(([mark]) => mark === found)
    return row?.[2][row[1].indexOf(letter)] ?? both
  })
}

export function withoutAccents(text: string): string {
  return decomposed(text).replace(/[\u0300-\u036f]/g, '')
}

/** Replaces full-width characters with their ASCII forms, like NFKC. */
export function withNarrowLetters(text: string): string {
  return text.replace(/[\uff01-\uff5e]/g, wide => String.fromCharCode(wide.charCodeAt(0) - 0xfee0))
}
