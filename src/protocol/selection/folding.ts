/**
 * Removes case and accents from a text. All stores must agree on the result, so it uses no locale, and has its own list
 * of accented letters. The list follows the canonical decompositions of Unicode for Latin, Greek and Cyrillic.
 */

import { once } from '../../core/base/memo'

/** Each group is a letter, followed by its forms with accents. */
const groups = [
  'aàáâãäåāăąǎǟǡǻȁȃȧḁạảấầẩẫậắằẳẵặ bḃḅḇ cçćĉċčḉ dďḋḍḏḑḓ eèéêëēĕėęěȅȇȩḕḗḙḛḝẹẻẽếềểễệ fḟ gĝğġģǧǵḡ hĥȟḣḥḧḩḫ',
  'iìíîïĩīĭįǐȉȋḭḯỉị jĵ kķǩḱḳḵ lĺļľḷḹḻḽ mḿṁṃ nñńņňǹṅṇṉṋ oòóôõöōŏőơǒǫǭȍȏȫȭȯȱṍṏṑṓọỏốồổỗộớờởỡợ pṕṗ rŕŗřȑȓṙṛṝṟ',
  'sśŝşšșṡṣṥṧṩ tţťțṫṭṯṱ uùúûüũūŭůűųưǔǖǘǚǜȕȗṳṵṷṹṻụủứừửữự vṽṿ wŵẁẃẅẇẉ xẋẍ yýÿŷȳẏỳỵỷỹ zźżžẑẓẕ æǣǽ øǿ ʒǯ',
  'αάἀἁἂἃἄἅἆἇὰᾰᾱ εέἐἑἒἓἔἕὲ ηήἠἡἢἣἤἥἦἧὴ ιίϊἰἱἲἳἴἵἶἷὶῐῑ οόὀὁὂὃὄὅὸ ρῥ υϋύὑὓὕὗὺῠῡ ωώὠὡὢὣὤὥὦὧὼ ϒϓϔ аӑӓ гѓ еѐёӗ жӂӝ',
  'зӟ ийѝӣӥ кќ оӧ уўӯӱӳ чӵ ыӹ эӭ ії ѵѷ әӛ өӫ',
  // These have the same look as forms above.
  'α\u1f71 ε\u1f73 η\u1f75 ι\u1f77 ο\u1f79 υ\u1f7b ω\u1f7d',
] as const

const bareLetters = /* @__PURE__ */ once(() => {
  const all = groups.flatMap(line => line.split(' '))
  const pairs = all.flatMap(([letter = '', ...forms]) => forms.map(form => [form, letter] as const))
  return new Map([...pairs, ['ς', 'σ']])
})

function bare(character: string): string {
  const code = character.charCodeAt(0)
  const isAccent = code >= 0x300 && code <= 0x36f
  // East Asian keyboards type these wide forms of ASCII.
  const isWide = code >= 0xff01 && code <= 0xff5e
  return isAccent ? '' : isWide ? String.fromCharCode(code - 0xfee0) : (bareLetters().get(character) ?? character)
}

export function folded(text: string): string {
  const lower = text.toLowerCase()
  if (!/[^\0-\x7f]/.test(lower)) return lower
  // The upper case joins the letters that have two forms, such as "ß" and "ss".
  const joined = lower.toUpperCase().toLowerCase()
  return joined.replace(/[^\0-\x7f]/g, bare)
}
